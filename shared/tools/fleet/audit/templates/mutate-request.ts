import { applyPatch } from '../../../../admission/patch.ts'
import type { AdmissionRequest } from '../../../../admission/types.ts'
import { createInstanceState } from '../../../../engine/instance.ts'
import { applyMutatingPolicies } from '../../../../engine/mutating/request.ts'
import type { AppliedPolicy } from '../../../../engine/types.ts'
import { AdmissionError } from '../../../../errors.ts'
import type { JsonObject } from '../../../../json.ts'
import { SEAL_TTL_MS } from '../../../../limits/seal.ts'
import { outsideNeeds } from '../../../../policy/outside.ts'
import { everyExpression } from '../../../../policy/prepare.ts'
import { type CompiledPolicy, POLICY_SCOPES } from '../../../../policy/types.ts'
import type { EvaluationPorts } from '../evaluate-pod.ts'
import { listSkips } from '../exceptions.ts'
import type { VariantPlan } from '../objects/plan.ts'
import type { AuditPlan } from '../policies.ts'
import type { PodFinding } from '../report.ts'
import { AUDIT_SCOPE } from '../tags.ts'

export interface MutationPorts extends Omit<EvaluationPorts, 'live'> {
  /** Without it, a policy that reads from a registry ends in an error. */
  live?: EvaluationPorts['live']
}

/**
 * Returns the function that runs the MutatingPolicies on an object, in the request that `toRequest`
 * makes of it. An unchanged object is returned as the same reference. `images` are the policies that
 * a rewrite must not escape.
 */
export function createRequestMutator(
  plan: VariantPlan,
  images: readonly CompiledPolicy[],
  { live, context, now }: MutationPorts,
) {
  const { variants, exceptions, signerSetting } = plan
  const scopes = (['mpol', 'nmpol'] as const).filter((scope) =>
    variants.some(({ kind }) => POLICY_SCOPES[kind] === scope),
  )
  const instance = createInstanceState({
    policies: [...variants, ...images.filter(({ admission }) => admission !== false)],
    live: async () =>
      live ?? Promise.reject(new AdmissionError('REGISTRY_UNREACHABLE', 'no registry is called')),
    context: async () => context,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
    now,
  })
  const common = { cluster: AUDIT_SCOPE, policies: [], ...signerSetting }
  return async (
    sent: JsonObject,
    toRequest: (object: JsonObject) => AdmissionRequest,
    signal: AbortSignal,
  ) => {
    let object = sent
    const findings: PodFinding[] = []
    for (const scope of scopes) {
      const call = { ...common, scope, signal, ...(exceptions && { exceptions }) }
      const { applied, status, warnings, patch } = await applyMutatingPolicies(
        toRequest(object),
        call,
        instance,
      )
      if (applied === undefined)
        throw new AdmissionError('INTERNAL', status?.message ?? warnings.join('; '))
      findings.push(...applied().flatMap((each) => toFindings(each, plan)))
      if (patch.length > 0)
        object = applyPatch(
          object,
          patch.map((each) => ({ ...each })),
        )
    }
    return { object, findings }
  }
}

function toFindings(result: AppliedPolicy, { policies }: AuditPlan): PodFinding[] {
  const { policy, kind: policyKind, status, message, unverified } = result
  if (unverified) return [{ type: 'unknown', message: unverified, images: [], reasons: [] }]
  // A MutatingPolicy fails if its rewrite lets an image escape verification.
  if (status === 'fail')
    return [{ type: 'fail', policy, policyKind, message, images: [], reasons: [] }]
  const compiled = policies.get(policy)?.policy
  if (status !== 'error' || compiled === undefined)
    return listSkips(result, []).map((skip) => ({ ...skip, policyKind }))
  if (compiled.failurePolicy === 'Ignore') return []
  // A lookup that fails here may work for the functions.
  const mayDiffer =
    outsideNeeds(compiled).length > 0 ||
    everyExpression(compiled).some(({ needs }) => needs.some((need) => need !== 'regex'))
  return [
    { type: mayDiffer ? 'unknown' : 'fail', policy, policyKind, message, images: [], reasons: [] },
  ]
}
