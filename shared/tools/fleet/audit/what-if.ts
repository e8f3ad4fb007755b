import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import type { PodVerdict } from './evaluate-pod.ts'
import { type AuditPlan, whySkipped } from './policies.ts'
import type { PodFinding } from './report.ts'

/** What may still make admission deny a Pod after an audit without findings. */
export const UNFORESEEN = [
  'what other webhooks and LimitRanges add to a new Pod, such as injected sidecars',
  'Pods that operators, CI runners and people create',
  'the volume claims of new replicas',
  'rollbacks and other changes to workloads',
  'tags that move and exceptions that end later',
]

/** `--policies` asks what admission would deny, so a policy cannot opt out of it. */
export function ignoreBackground({ background: _, ...policy }: CompiledPolicy): CompiledPolicy {
  return policy
}

/** True for a proposed policy that would deny, is new or changed, and cannot be audited. */
export function hasUnknownEffect(
  proposed: CompiledPolicy,
  current: readonly CompiledPolicy[],
): boolean {
  return whySkipped(proposed) !== undefined && isNewOrChangedDeny(proposed, current)
}

/** True for a proposed policy that would deny, and is not in force as it is. */
export function isNewOrChangedDeny(
  proposed: CompiledPolicy,
  current: readonly CompiledPolicy[],
): boolean {
  const isSame = (each: CompiledPolicy) =>
    each.kind === proposed.kind &&
    policyKey(each) === policyKey(proposed) &&
    each.hash === proposed.hash
  return (
    proposed.mode !== 'JSON' && proposed.validationActions.includes('Deny') && !current.some(isSame)
  )
}

/** A Pod's verdict under one set of policies. */
export interface PlanVerdict {
  plan: AuditPlan
  verdict: PodVerdict
}

/**
 * Marks the findings that the current policies do not give. A policy that only audits today and
 * would deny makes its findings new, and so does a cluster in audit mode.
 */
export function markNew(proposed: PlanVerdict, current: PlanVerdict): PodVerdict {
  const isKnown = (finding: PodFinding) =>
    finding.type === 'skip' ||
    finding.passesByTag === true ||
    (((!current.plan.isAuditOnly && denies(current, finding)) || !denies(proposed, finding)) &&
      current.verdict.findings.some((old) => covers(old, finding)))
  const findings = proposed.verdict.findings.map((each) => ({ ...each, isNew: !isKnown(each) }))
  return { ...proposed.verdict, findings }
}

function denies({ plan }: PlanVerdict, { policy = '' }: PodFinding): boolean {
  return plan.policies.get(policy)?.policy.validationActions.includes('Deny') ?? false
}

function covers(old: PodFinding, { type, policy, images }: PodFinding): boolean {
  return (
    old.type === type &&
    old.policy === policy &&
    images.every(({ image }) => old.images.some((each) => each.image === image))
  )
}
