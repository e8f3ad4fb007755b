import { fieldAt, stringAt, textAt, withFields } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject } from '#shared/json.ts'
import { NO_PLACE } from '#shared/policy/document/places.ts'
import { type SourceDocument, toPlainValue } from '#shared/policy/document/read.ts'
import { eachValue, type ListedValue } from '#shared/tools/apiserver/input/stream.ts'
import { reduceDefinition } from '#shared/tools/migrate/kyverno/validate/targets.ts'
import { type MigrationNote, Origin } from '#shared/tools/migrate/notes.ts'

/** The objects of a file, with Lists read item by item, and a note for what is no object. */
export function* eachOrigin(file: string, text: string): Generator<Origin | MigrationNote> {
  const omitted = { level: 'omitted', file, path: '' } as const
  for (const each of eachValue(file, text)) {
    if ('message' in each) {
      const { line, column } = each.place ?? NO_PLACE
      yield { ...omitted, line, column, message: each.message }
      continue
    }
    const { value, source, getRoot } = each
    if (isPatchOfOtherKind(value)) continue
    const message = findProblem(each)
    if (message !== undefined) yield { ...omitted, ...source.placeOf(getRoot(), []), message }
    else if (isJsonObject(value)) yield toOrigin(file, each, value)
  }
}

const POLICY_FIELD =
  /FailureAction|\b(failureAction|validate|verifyImages|match|exclude|preconditions|exceptions|authorities)\b|"\/spec\/(mode|images|background|failurePolicy|rules(\/(\d+|-))?")/

/** True for a JSON patch that touches no field of a policy, such as a patch for a Deployment. */
function isPatchOfOtherKind(value: unknown): boolean {
  const isOperation = (each: unknown) => textAt(each, 'op') && textAt(each, 'path')
  if (!Array.isArray(value) || value.length === 0 || !value.every(isOperation)) return false
  return !POLICY_FIELD.test(JSON.stringify(toPlainValue(value)))
}

function findProblem({ value, path }: ListedValue): string | undefined {
  if (!isJsonObject(value))
    return `${path.length > 0 ? 'an item' : 'a document'} must be an object with apiVersion and kind`
  if (value.kind === 'List') return 'Required value: a List has items'
  // kubectl writes the kind of a List after its items.
  const isCutOff = Array.isArray(value.items) && stringAt(value, 'apiVersion') !== ''
  return isCutOff && fieldAt(value, 'kind') === undefined
    ? 'this List has no kind, so it was probably cut off: export it again'
    : undefined
}

function toOrigin(file: string, read: ListedValue, written: JsonObject): Origin {
  const { path } = read
  if (written.kind === 'CustomResourceDefinition') {
    const value = reduceDefinition(written)
    return new Origin(file, { value, path, document: locateStart(value, read) })
  }
  // `status` is dropped, because a policy's status repeats its rules for each kind of controller.
  const kept = stringAt(written, 'kind') ? withFields(written, { status: undefined }) : written
  const value = toPlainValue(kept) as Record<string, unknown>
  return new Origin(file, { value, path, document: locateFields(value, read) })
}

/**
 * Locates fields in the source. Their paths start at the document, but the parsed nodes start at
 * the List's item, so the item's own path is cut off.
 */
function locateFields(value: unknown, { source, getRoot, path }: ListedValue): SourceDocument {
  return {
    value,
    place: (steps, at) => source.placeOf(getRoot(), steps.slice(path.length), at),
    placeInText: (steps, offset) => source.placeInText(getRoot(), steps.slice(path.length), offset),
  }
}

/**
 * Locates every field of a CRD at its start. No note points into a CRD, so its parsed nodes need
 * not stay in memory.
 */
function locateStart(value: unknown, { source }: ListedValue): SourceDocument {
  const start = source.place(0)
  return { value, place: () => start, placeInText: () => start }
}
