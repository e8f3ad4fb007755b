import { applyPatch, PatchFailure } from '../../admission/patch.ts'
import { readTargets } from '../../admission/patch-reads.ts'
import { patchInvalid } from '../../admission/pointer.ts'
import { withIntegers } from '../../cel/integers.ts'
import { CelError, type CelValue, getElements } from '../../cel/values.ts'
import { AdmissionError } from '../../errors.ts'
import { objectAt, objectsAt } from '../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../json.ts'
import { checkConfiguration, checkedOperation, getJson } from '../../schema/literals.ts'
import { atomicPaths, mergeMembers } from '../../schema/merge.ts'
import { schemaMismatch } from '../../schema/mismatch.ts'
import type { TypeSchema } from '../../schema/types.ts'

// Applies the value of one mutation to plain JSON: unlike the API server, Kyverno neither decodes
// nor defaults the object between two mutations. Both functions throw `PATCH_INVALID`.

/** What is known about the kind that is mutated. */
export interface KindSchema {
  schema: TypeSchema
  /** Set if the schema describes only `metadata`. It says why, and what to do. */
  whyPartial?: string
  /** The error that has kept the whole schema from being read. */
  error?: AdmissionError | undefined
}

/** A list whose merge depends on a CRD that is not at hand. */
export class UnknownListError extends AdmissionError {}

/** `shown` is the object as expressions see it, which a scan watches. */
export function withJsonPatch(object: JsonObject, value: CelValue, shown = object): JsonObject {
  const operations = objectsAt(getWritten(value))
  for (const item of getElements(value) ?? [value]) checkedOperation(item)
  if (shown !== object) for (const each of operations) readTargets(each, shown)
  try {
    return applyPatch(object, operations)
  } catch (thrown) {
    // A failed `test` is how a patch says that it does not apply.
    if (thrown instanceof PatchFailure && thrown.kind === 'test-failed') return object
    throw thrown
  }
}

/** Only the configuration is checked against the schema, since the cluster may have newer fields. */
export function withConfiguration(
  object: JsonObject,
  value: CelValue,
  { schema, whyPartial }: KindSchema,
  replacesAtomic = false,
): JsonObject {
  const { apiVersion: _, kind: __, ...applied } = objectAt(withoutNulls(getWritten(value)))
  checkConfiguration(value)
  const [list] = whyPartial === undefined ? [] : listPaths({ ...applied, metadata: null })
  if (list !== undefined)
    throw new UnknownListError('PATCH_INVALID', `cannot merge the list ${list}: ${whyPartial}`)
  const mismatch = schemaMismatch(applied, schema)
  if (mismatch) throw patchInvalid(`invalid ApplyConfiguration: ${mismatch}`)
  const atomic = replacesAtomic ? '' : atomicPaths(applied, schema).join(', ')
  if (atomic) {
    throw patchInvalid(
      `invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: ${atomic}; to replace them, set evaluation.useServerSideApply, or use a JSONPatch`,
    )
  }
  return mergeMembers(object, applied, schema)
}

/** The API server cannot read `8080.0` into a port, and it tells list items apart by such keys. */
function getWritten(value: CelValue): JsonValue {
  const json = withIntegers(getJson(value))
  if (json instanceof CelError) throw patchInvalid(json.message)
  return json
}

/** An apply configuration removes nothing, so null and `optional.none()` leave a field as it is. */
function withoutNulls(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(withoutNulls)
  if (!isJsonObject(value)) return value
  const entries = Object.entries(value).filter(([, each]) => each !== null)
  return Object.fromEntries(entries.map(([key, each]) => [key, withoutNulls(each)]))
}

function listPaths(value: JsonValue, path = ''): string[] {
  if (Array.isArray(value)) return [path]
  return Object.entries(objectAt(value)).flatMap(([key, each]) => listPaths(each, `${path}.${key}`))
}
