import type { WrittenValue } from '../../apiserver/input/documents.ts'
import { toInputObject } from '../../apiserver/input/objects.ts'
import { eachObject, eachObjectOfKinds } from '../../apiserver/input/stream.ts'
import type { InputError } from '../../apiserver/source.ts'
import type { ScanFile, ScanManifest } from '../input.ts'
import { findDirectives, findFieldRegion, getTemplate } from './regions.ts'

/**
 * The objects and errors of a file, one at a time. With `kinds`, only the objects of those kinds,
 * which is much cheaper. Never throws.
 */
export function* readManifests(
  { name, text }: ScanFile,
  kinds?: ReadonlySet<string>,
): Iterable<ScanManifest | InputError> {
  let around: readonly WrittenValue[] = []
  let shared: ScanManifest['directives'] = []
  let template: string | undefined
  for (const each of kinds ? eachObjectOfKinds(name, text, kinds) : eachObject(name, text)) {
    if ('message' in each) {
      yield each
      continue
    }
    // The comments of a List are read once for all its items.
    if (each.around !== around) {
      shared = each.around.flatMap((part) => findDirectives(name, part))
      template = each.around.map(getTemplate).findLast(Boolean)
    }
    around = each.around
    const own = findDirectives(name, each)
    yield {
      object: each.value,
      input: toInputObject(name, each),
      locate: (path) => findFieldRegion(name, each, path),
      template: getTemplate(each) ?? template,
      directives: own.length === 0 ? shared : [...shared, ...own],
    }
  }
}
