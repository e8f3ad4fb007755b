import { applyPatch } from '../../admission/patch.ts'
import { patchInvalid } from '../../admission/pointer.ts'
import { CelError, type CelValue } from '../../cel/values.ts'
import { AdmissionError } from '../../errors.ts'
import type { JsonObject } from '../../json.ts'
import { CEL_POLICY_COST } from '../../limits/cel.ts'
import { DecodeError, type ServedKind, type ServedResource } from '../catalog.ts'
import type { ClusterState } from '../context.ts'
import { activationOf, type ExpressionInput } from '../expressions/activation.ts'
import type { Evaluator } from '../expressions/evaluate.ts'
import { withFields } from '../fields.ts'
import { atomicPaths, mergeMembers } from '../merge/structured.ts'
import { schemaMismatch } from '../merge/typed.ts'
import { internalError } from '../status.ts'
import type { PolicyMutation } from './compile-mutations.ts'
import { configurationOf, operationsOf } from './patch-value.ts'

interface Patched {
  object: JsonObject
  /** Why a patch that is not empty was dropped without an error. */
  note?: string
}

/**
 * The object after one mutation, with its defaults, or an error for the failure policy to judge.
 * Throws the `StatusError` of a result that cannot be decoded, which no failure policy forgives.
 */
export function mutate(
  mutation: PolicyMutation,
  input: ExpressionInput,
  evaluator: Evaluator,
  cluster: ClusterState,
): Patched | { error: string } {
  const budget = { limit: CEL_POLICY_COST, spent: 0 }
  const results = evaluator.group([mutation], activationOf(input, true), budget)
  const value = results instanceof CelError ? results : (results[0] ?? null)
  if (value instanceof CelError) return { error: value.message }
  const { matched, request } = input
  const patch = mutation.patchType === 'JSONPatch' ? withJsonPatch : withConfiguration
  try {
    const patched = patch(request.object ?? {}, value, matched.kind)
    if (isCustomScale(matched, cluster)) {
      return { error: 'request to convert CR to an invalid group/version: autoscaling/v1' }
    }
    return { ...patched, object: matched.kind.withDefaults(patched.object) }
  } catch (thrown) {
    if (thrown instanceof AdmissionError || thrown instanceof DecodeError)
      return { error: thrown.message }
    throw thrown
  }
}

/** The API server hands the patched Scale to the converter of the CRD, which does not know it. */
function isCustomScale({ gvr, subresource }: ServedResource, { catalog }: ClusterState): boolean {
  return subresource === 'scale' && catalog.resource(gvr)?.kind.custom !== undefined
}

function withJsonPatch(object: JsonObject, value: CelValue, kind: ServedKind): Patched {
  const operations = operationsOf(value)
  try {
    return { object: strictlyDecoded(applyPatch(object, operations), kind) }
  } catch (thrown) {
    if (thrown instanceof DecodeError) throw internalError(thrown.message)
    if (!(thrown instanceof AdmissionError)) throw thrown
    if (/^testing value .*: test failed$/s.test(thrown.message))
      return { object, note: thrown.message }
    throw patchInvalid(`JSON Patch: ${thrown.message}`, thrown)
  }
}

/** Unlike a webhook, a policy may not add an unknown field to a built-in kind. */
function strictlyDecoded(patched: JsonObject, kind: ServedKind): JsonObject {
  if (kind.custom) return patched
  const { object, unknownFields } = kind.decode(patched)
  if (unknownFields.length === 0) return object
  const unknown = unknownFields.map((path) => `unknown field "${path}"`)
  throw new DecodeError(`strict decoding error: ${unknown.join(', ')}`)
}

function withConfiguration(live: JsonObject, value: CelValue, kind: ServedKind): Patched {
  const applied = withFields(configurationOf(value), { apiVersion: undefined, kind: undefined })
  const refused = (cause: string) => patchInvalid(`error applying patch: ${cause}`)
  const mismatch = schemaMismatch(applied, kind.schema)
  if (mismatch) throw refused(`failed to convert patch object to typed object: ${mismatch}`)
  const atomic = atomicPaths(applied, kind.schema).join(', ')
  if (atomic) {
    throw refused(
      `invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: ${atomic}`,
    )
  }
  const merged = mergeMembers(live, applied, kind.schema)
  return { object: kind.custom ? merged : kind.decode(merged).object }
}
