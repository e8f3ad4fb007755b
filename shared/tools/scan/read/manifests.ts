import type { Source } from '../../../policy/document/places.ts'
import { endOfMatch } from '../../../yaml/parts.ts'
import { descend, getChild, type SourceNode } from '../../../yaml/source-node.ts'
import type { WrittenValue } from '../../apiserver/input/documents.ts'
import { toInputObject } from '../../apiserver/input/objects.ts'
import { eachObject, eachObjectOfKinds, HELM_SOURCE } from '../../apiserver/input/stream.ts'
import type { ReadError } from '../../apiserver/source.ts'
import type { ScanFile, ScanManifest } from '../input.ts'
import { placeInFile } from '../rendered.ts'
import type { FieldSteps, ScanRegion } from '../report.ts'

const BEFORE_DIRECTIVE = /#[ \t]*(?=countersign)/y
const TEMPLATE_COMMENT = new RegExp(HELM_SOURCE, 'y')

/**
 * The objects and errors of a file, one at a time. With `kinds`, only the objects of those kinds,
 * which is much cheaper. Never throws.
 */
export function* readManifests(
  { name, text, rendered, applier }: ScanFile,
  kinds?: ReadonlySet<string>,
): Iterable<ScanManifest | ReadError> {
  let around: readonly WrittenValue[] = []
  let shared: ScanManifest['directives'] = []
  let template: string | undefined
  for (const each of kinds ? eachObjectOfKinds(name, text, kinds) : eachObject(name, text)) {
    if ('message' in each) {
      yield traceError(each, rendered)
      continue
    }
    for (const { message, offset } of (!kinds && each.repeated) || []) {
      const place = { file: name, ...each.source.place(offset) }
      yield traceError({ message, place, kind: 'repeated' }, rendered)
    }
    // The comments of a List are read once for all its items.
    if (each.around !== around) {
      shared = each.around.flatMap((part) => findDirectives(name, part))
      template = each.around.map(getTemplate).findLast(Boolean)
    }
    around = each.around
    const own = findDirectives(name, each)
    const manifest: ScanManifest = {
      object: each.value,
      input: toInputObject(name, each),
      locate: (path) => findFieldRegion(name, each, path),
      template: getTemplate(each) ?? template,
      directives: own.length === 0 ? shared : [...shared, ...own],
      applier,
    }
    yield rendered
      ? { ...rendered.trace(manifest), renderedFrom: rendered.from, applier }
      : manifest
  }
}

/** Nobody can open a line of what a tool printed. */
function traceError(error: ReadError, rendered: ScanFile['rendered']): ReadError {
  if (rendered === undefined) return error
  const place = error.place && rendered.tracePlace?.(error.place)
  return { ...error, place: place ?? placeInFile(rendered.from.file) }
}

/** The objects of these files, without the errors. */
export function listManifests(
  files: readonly ScanFile[],
  kinds?: Iterable<string>,
): ScanManifest[] {
  const wanted = kinds && new Set(kinds)
  return files.flatMap((file) => [...readManifests(file, wanted)].filter((it) => 'object' in it))
}

/** Implements `ScanManifest.locate`. */
function findFieldRegion(file: string, written: WrittenValue, path: FieldSteps): ScanRegion {
  const root = written.getRoot()
  const { node } = descend(root, path)
  const shown = node === root ? ownKind(root) : node
  const start = shown.keyStart < 0 ? shown.start : shown.keyStart
  const { line, column, lineEnd } = written.source.position(start)
  const length = Math.min(getEnd(shown, lineEnd), lineEnd) - start
  return { file, line, column, endColumn: column + Math.max(length, 1) }
}

/** A kind that comes from an anchor would give two objects the same place. */
function ownKind(root: SourceNode): SourceNode {
  const kind = getChild(root, 'kind')
  return kind !== undefined && kind.keyStart >= root.start ? kind : root
}

function getEnd({ start, end, keyEnd, children }: SourceNode, lineEnd: number): number {
  if (keyEnd >= 0) return end > start && end <= lineEnd ? end : keyEnd
  if (end > start) return end
  // A list item has no key, so its first entry is used.
  const first = children?.values().next().value
  return first === undefined ? start : getEnd(first, lineEnd)
}

/** The comments that start with `countersign`. Each is placed from its `#` to its end. */
function findDirectives(file: string, written: WrittenValue): ScanManifest['directives'] {
  return written.comments.flatMap((offset) => directiveAt(file, written.source, offset) ?? [])
}

/** Helm starts each document with a comment that names its template. */
function getTemplate({ comments: [first], source }: WrittenValue): string | undefined {
  if (first === undefined) return undefined
  TEMPLATE_COMMENT.lastIndex = first
  return TEMPLATE_COMMENT.exec(source.text)?.[1]
}

function directiveAt(file: string, source: Source, offset: number) {
  const start = endOfMatch(source.text, BEFORE_DIRECTIVE, offset)
  if (start === undefined) return undefined
  const { line, column, lineEnd } = source.position(offset)
  const text = source.text.slice(start, lineEnd).trimEnd()
  return { text, place: { file, line, column, endColumn: column + start - offset + text.length } }
}
