import { toHostFault } from '../../cel/fault.ts'
import type { Budget, Host } from '../../cel/types.ts'
import type { CelValue } from '../../cel/values.ts'
import { AdmissionError } from '../../errors.ts'
import type { JsonObject } from '../../json.ts'
import { CEL_POLICY_COST } from '../../limits/cel.ts'
import { evaluateAnnotations } from '../audit-annotations.ts'
import { activationOf, failure } from '../evaluate.ts'
import type { PartialExemption } from '../exemption.ts'
import type { PreparedPolicy } from '../prepare.ts'
import type { RequestView } from '../request-view.ts'
import type { EvaluationError, PatchType } from '../types.ts'
import { type KindSchema, UnknownListError, withConfiguration, withJsonPatch } from './apply.ts'

export type MutationResult =
  | { status: 'pending' }
  /** `needsDefinition`: with the kind's CRD, the policy would have got further. */
  | (EvaluationError & { needsDefinition?: boolean })
  | { status: 'pass'; object: JsonObject; auditAnnotations: Record<string, string> }

export interface MutationOptions {
  host: Host
  exemption: PartialExemption | undefined
  /** Only apply configurations need it. */
  kind: KindSchema | undefined
  /** Gives the variable `object` for the result of a mutation. */
  toVariable(object: JsonObject): RequestView['activation'][string]
}

/**
 * Runs the mutations of a policy whose match conditions hold, once. Each sees the result of the one
 * before it. Variables see the object as the policy got it, as in Kyverno 1.19.
 */
export function evaluateMutations(
  prepared: PreparedPolicy,
  view: RequestView,
  { host, exemption, kind, toVariable }: MutationOptions,
): MutationResult {
  let activation = activationOf(prepared, view, {}, exemption)
  let object = view.request.object ?? {}
  let needsDefinition = false
  const budget: Budget = { limit: CEL_POLICY_COST, spent: 0 }

  /** Returns why the value cannot be applied, if it cannot. */
  function apply(patchType: PatchType, value: CelValue): string | undefined {
    try {
      if (patchType === 'JSONPatch')
        object = withJsonPatch(object, value, Object(activation.object))
      else if (kind === undefined) throw new TypeError('an apply configuration needs a schema')
      else object = withConfiguration(object, value, kind, prepared.policy.replacesAtomic)
      return undefined
    } catch (thrown) {
      if (!(thrown instanceof AdmissionError)) throw thrown
      needsDefinition = thrown instanceof UnknownListError
      return thrown.message
    }
  }

  for (const { patchType, program } of prepared.mutations) {
    // The error of a patch may quote its values, so it passes the filter as the expression's own.
    const mutation = prepared.withholdSecrets({
      checked: program.checked,
      evaluate(...call) {
        const result = program.evaluate(...call)
        const message = result.kind === 'value' ? apply(patchType, result.value) : undefined
        return message === undefined
          ? result
          : { kind: 'error', code: 'evaluation', message, cost: result.cost }
      },
    })
    const result = mutation.evaluate(activation, { host, budget })
    if (result.kind === 'error') {
      if (result.code === 'pending') return { status: 'pending' }
      const fault = needsDefinition && kind?.error ? toHostFault(kind.error) : result.fault
      return { ...failure({ ...result, fault }), needsDefinition }
    }
    activation = { ...activation, object: toVariable(object) }
  }
  const annotations = evaluateAnnotations(
    prepared,
    (program, options) => program.evaluate(activation, options),
    host,
  )
  if (annotations.status === 'done')
    return { status: 'pass', object, auditAnnotations: annotations.values }
  return annotations.status === 'error' ? failure(annotations) : annotations
}
