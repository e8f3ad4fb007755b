import { stringAt } from '../../chain/fields.ts'
import { readObjects } from '../../chain/input/objects.ts'
import type { InputFault } from '../../chain/source.ts'
import type { ScanFile, ScanManifest } from '../input.ts'
import type { FieldSteps, ScanRegion } from '../report.ts'

/** The objects and faults of a file. With `kinds`, only the objects of those kinds. Never throws. */
export function* readManifests(
  file: ScanFile,
  kinds?: ReadonlySet<string>,
): Iterable<ScanManifest | InputFault> {
  const { objects, faults } = readObjects(file.name, file.text)
  const lines = file.text.replace(/^\ufeff/, '').split(/\r\n?|\n/)
  if (kinds === undefined) yield* faults
  for (const input of objects) {
    if (kinds?.has(stringAt(input.object, 'kind')) === false) continue
    const locate = (path: FieldSteps): ScanRegion => {
      const line = input.locate?.(path.map((step) => `[${step}]`).join('') || 'kind').line ?? 1
      const text = lines[line - 1] ?? ''
      const endColumn = text.replace(/:?(?: #.*)?$/, '').length + 1
      return { file: file.name, line, column: text.search(/[^ -]|$/) + 1, endColumn }
    }
    yield { object: input.object, input, locate, directives: [] }
  }
}
