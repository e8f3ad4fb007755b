import { denies } from '../../../policy/decide.ts'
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
  'tags that move and exceptions that expire later',
]

/**
 * A what-if asks what admission would deny, so it includes policies that disable background scans.
 */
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

/** True for a proposed policy that would deny, and is new or changed. */
export function isNewOrChangedDeny(
  proposed: CompiledPolicy,
  current: readonly CompiledPolicy[],
): boolean {
  const isSame = (each: CompiledPolicy) =>
    each.kind === proposed.kind &&
    policyKey(each) === policyKey(proposed) &&
    each.hash === proposed.hash
  return proposed.mode !== 'JSON' && denies(proposed) && !current.some(isSame)
}

/** A Pod's verdict under one set of policies. */
export interface PlanVerdict {
  plan: AuditPlan
  verdict: PodVerdict
}

/**
 * Marks as new the findings that the current policies do not have. A finding is new too if it would
 * now cause a denial, and did not before because its policy or cluster only audited.
 */
export function markNew(proposed: PlanVerdict, current: PlanVerdict): PodVerdict {
  // A Pod may run what both fail, while only the proposed policies would stop its replacement.
  const stopsNext = ({ policy = '' }: PodFinding) =>
    proposed.verdict.deniesNext?.includes(policy) && !current.verdict.deniesNext?.includes(policy)
  const isKnown = (finding: PodFinding) =>
    finding.type === 'skip' ||
    finding.passesByTag === true ||
    (((!current.plan.isAuditOnly && isDenied(current, finding)) || !isDenied(proposed, finding)) &&
      !stopsNext(finding) &&
      current.verdict.findings.some((old) => covers(old, finding)))
  const findings = proposed.verdict.findings.map((each) => ({ ...each, isNew: !isKnown(each) }))
  return { ...proposed.verdict, findings }
}

function isDenied({ plan }: PlanVerdict, { policy = '' }: PodFinding): boolean {
  const planned = plan.policies.get(policy)
  return planned !== undefined && denies(planned.policy)
}

function covers(old: PodFinding, { type, policy, images }: PodFinding): boolean {
  return (
    old.type === type &&
    old.policy === policy &&
    images.every(({ image }) => old.images.some((each) => each.image === image))
  )
}
