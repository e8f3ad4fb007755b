import { PatchFailure } from '../../../admission/patch.ts'
import { readTargets } from '../../../admission/patch-reads.ts'
import { patchInvalid } from '../../../admission/pointer.ts'
import type { Faulted } from '../../../cel/fault.ts'
import { CelError, type CelValue } from '../../../cel/values.ts'
import { AdmissionError } from '../../../errors.ts'
import type { JsonObject } from '../../../json.ts'
import { CEL_POLICY_COST } from '../../../limits/cel.ts'
import { atomicPaths, mergeMembers } from '../../../schema/merge.ts'
import { schemaMismatch } from '../../../schema/mismatch.ts'
import { DecodeError } from '../../../schema/types.ts'
import type { ServedKind } from '../catalog.ts'
import type { ChainContext, ClusterState } from '../context.ts'
import { toEncoded } from '../encode.ts'
import { createActivation, type ExpressionInput } from '../expressions/activation.ts'
import type { Evaluator } from '../expressions/evaluate.ts'
import { findMinorWithField, NotModelled } from '../kinds/newer.ts'
import { decodePatched, withinBounds, withOperations } from '../patched.ts'
import { internalError } from '../status.ts'
import type { PolicyMutation } from './compile.ts'
import { withoutKind } from './namespace.ts'
import { readOperations, toApplyConfiguration, UnconvertibleValue } from './patch-value.ts'

interface Patched {
  object: JsonObject
  /** What the trace says beyond the API server's own words. */
  note?: string
}

/** What the expressions of a mutating policy read. Its patches apply to the input itself. */
export function shownInput(input: ExpressionInput, context: ChainContext): ExpressionInput {
  return { ...input, request: context.shown?.(input.request) ?? input.request }
}

/**
 * Returns the object after one mutation, with its defaults, or an error for the failure policy.
 * Throws `StatusError` if the result cannot be decoded; the failure policy does not apply to that.
 */
export function mutate(
  mutation: PolicyMutation,
  input: ExpressionInput,
  evaluator: Evaluator,
  context: ChainContext,
): Patched | (Faulted & { error: string; note?: string }) {
  const { cluster } = context
  const budget = { limit: CEL_POLICY_COST, spent: 0 }
  const shown = shownInput(input, context)
  const results = evaluator.group([mutation], createActivation(shown, true), budget)
  const value = results instanceof CelError ? results : (results[0] ?? null)
  if (value instanceof CelError) return { error: value.message, fault: value.fault }
  try {
    const patched =
      mutation.patchType === 'JSONPatch'
        ? withJsonPatch(value, input, shown.request.object, cluster)
        : withConfiguration(value, input)
    const error = conversionError(input, cluster)
    if (error) return { error }
    if (patched.object === input.request.object) return patched
    const object = input.matched.kind.withDefaults(patched.object, { staysVersioned: true })
    return { ...patched, object }
  } catch (thrown) {
    // Variables can nest a value more deeply than any one expression.
    if (thrown instanceof RangeError) throw internalError('exceeded max depth')
    if (!(thrown instanceof AdmissionError)) throw thrown
    return {
      error: thrown.message,
      ...(thrown instanceof UnconvertibleValue && { note: thrown.advice }),
    }
  }
}

/** The API server converts a patched built-in object straight to the request's version, and cannot. */
function conversionError(
  { matched, request }: ExpressionInput,
  { catalog }: ClusterState,
): string | undefined {
  if (matched.subresource === 'scale' && catalog.resource(matched.gvr)?.kind.custom) {
    return 'request to convert CR to an invalid group/version: autoscaling/v1'
  }
  if (matched.kind.custom || matched.kind === request.resource.kind) return undefined
  const named = ({ gvk }: ServedKind) => `(${gvk.version}.${gvk.kind})`
  return `converting ${named(matched.kind)} to ${named(request.resource.kind)}: unknown conversion`
}

function withJsonPatch(
  value: CelValue,
  input: ExpressionInput,
  shown: JsonObject | null,
  cluster: ClusterState,
): Patched {
  const live = input.request.object ?? {}
  const operations = readOperations(value, input, cluster.minor)
  if (shown !== input.request.object) for (const each of operations) readTargets(each, shown)
  try {
    const patched = withOperations(live, operations)
    const { object, unknownFields } = decodePatched(patched, input.matched.kind, cluster.catalog)
    if (unknownFields.length === 0) return { object }
    for (const path of unknownFields) {
      const minor = findMinorWithField(path, input.matched.kind, cluster)
      if (minor !== undefined) throw new NotModelled(`the field ${path}`, minor)
    }
    // Unlike a webhook, a policy may not add an unknown field to a built-in kind.
    const unknown = unknownFields.toSorted().map((path) => `unknown field "${path}"`)
    throw internalError(`strict decoding error: ${unknown.join(', ')}`)
  } catch (thrown) {
    if (thrown instanceof DecodeError) throw internalError(thrown.message)
    if (!(thrown instanceof AdmissionError)) throw thrown
    const { message } = thrown
    const kind = thrown instanceof PatchFailure ? thrown.kind : undefined
    if (kind === 'test-failed') {
      return { object: live, note: `the patch was dropped, because ${message}` }
    }
    // The API server notices this only when it decodes the result.
    if (kind === 'not-an-object') throw internalError(message)
    throw patchInvalid(`JSON Patch: ${message}`, thrown)
  }
}

function withConfiguration(value: CelValue, input: ExpressionInput): Patched {
  const { kind } = input.matched
  const live = input.request.object ?? {}
  const applied = withoutKind(toApplyConfiguration(value, input))
  const cause = whyUnmergeable(live, applied, kind)
  if (cause) throw patchInvalid(`error applying patch: ${cause}`)
  const merged = withinBounds(() => mergeMembers(live, applied, kind.schema))
  try {
    return { object: kind.custom ? merged : kind.decode(toEncoded(merged)).object }
  } catch (thrown) {
    if (!(thrown instanceof DecodeError)) throw thrown
    const { gvk } = kind
    const target = `${gvk.group}/${gvk.version}, Kind=${gvk.kind}`
    throw patchInvalid(
      `unable to convert unstructured object to ${target}: ${thrown.message}`,
      thrown,
    )
  }
}

function whyUnmergeable(
  live: JsonObject,
  applied: JsonObject,
  { schema, custom }: ServedKind,
): string | undefined {
  const mismatch = schemaMismatch(applied, schema)
  if (mismatch) return `failed to convert patch object to typed object: ${mismatch}`
  const atomic = atomicPaths(applied, schema).join(', ')
  if (atomic)
    return `invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: ${atomic}`
  // A custom resource has not been validated yet, nor pruned since an earlier patch.
  const invalid = custom && schemaMismatch(live, schema)
  return invalid && `failed to convert original object to typed object: ${invalid}`
}
