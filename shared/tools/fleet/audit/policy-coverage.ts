import { counted, numberText } from '../../../numbers.ts'
import { matchesPodCreation } from '../../../policy/match.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import type { PodVerdict } from './evaluate-pod.ts'
import { getRunningReference } from './pod.ts'
import { whySkipped } from './policies.ts'
import type { PolicyUse } from './policy-use.ts'
import type { ClusterAudit, ImageCoverage, RunningImage, UnusedPolicy } from './report.ts'

// These functions count what the policies cover, so that an audit in which they matched nothing
// does not look clean.

/** Counts distinct images. An image counts as covered only if it is covered in all of its Pods. */
export function countCoverage(
  pods: readonly { images: readonly RunningImage[]; verdict: PodVerdict }[],
  denies: (policy: string) => boolean,
): ImageCoverage {
  const [all, notDenied, notEvaluated] = [new Set<string>(), new Set<string>(), new Set<string>()]
  for (const { images, verdict } of pods) {
    for (const image of images.map(getRunningReference)) {
      const uses = verdict.uses?.filter((each) => each.images.includes(image)) ?? []
      all.add(image)
      if (uses.length === 0) notEvaluated.add(image)
      if (!uses.some(({ policy }) => denies(policy))) notDenied.add(image)
    }
  }
  return {
    images: all.size,
    denying: all.size - notDenied.size,
    auditing: notDenied.size - notEvaluated.size,
  }
}

/** Lists the audited policies that evaluated nothing. The list is empty for an empty cluster. */
export function listUnusedPolicies(
  policies: readonly CompiledPolicy[],
  verdicts: readonly PodVerdict[],
  unlisted: ClusterAudit['unlisted'] = [],
): UnusedPolicy[] {
  const distinct = [...new Set(verdicts)]
  // If an object could not be evaluated, any policy might match it, so none is reported as unused.
  const isUnread = ({ findings }: PodVerdict) =>
    findings.some(({ type, policy }) => type === 'unknown' && policy === undefined)
  if (distinct.length === 0 || distinct.some(isUnread)) return []
  const uses = new Set<PolicyUse>()
  for (const verdict of distinct) for (const use of verdict.uses ?? []) uses.add(use)
  const byPolicy = grouped([...uses], ({ kind, policy }) => `${kind} ${policy}`)
  return policies.flatMap((policy) => {
    const { kind, matchConstraints } = policy
    const key = policyKey(policy)
    const own = byPolicy.get(`${kind} ${key}`) ?? []
    const isUnlisted =
      !matchesPodCreation(matchConstraints) && unlisted.some((each) => each.policies.includes(key))
    if (whySkipped(policy) || isUnlisted || own.some(({ hasEvaluated }) => hasEvaluated)) return []
    const isExempt = own.some(({ hasExceptions }) => hasExceptions)
    return { key, kind, message: explainUnused(policy, isExempt) }
  })
}

function explainUnused(policy: CompiledPolicy, isExempt: boolean): string {
  if (isExempt) return 'exceptions exempt everything that it matches'
  return isImagePolicy(policy)
    ? 'it matches no image of a Pod or workload that the webhooks cover; check its matchImageReferences, matchConstraints and matchConditions'
    : 'it matches no audited object that the webhooks cover; check its matchConstraints and matchConditions'
}

/** Returns a sentence for each policy that covers nothing in a cluster. */
export function describeUnused({ unusedPolicies = [] }: ClusterAudit): string[] {
  return unusedPolicies.map(({ key, message }) => `policy ${key} covers nothing: ${message}`)
}

/** The sentence on how many running images are covered. There is none without an image policy. */
export function describeCoverage({ coverage }: ClusterAudit): string[] {
  if (coverage === undefined) return []
  const { images, denying, auditing, isPartial } = coverage
  return [
    [
      `${counted(images, 'running image')}: ${numberText(denying)} covered by a policy that denies`,
      auditing > 0 ? `, ${numberText(auditing)} only by a policy that audits or warns` : '',
      isPartial ? ' (policies that the audit skips are not counted)' : '',
    ].join(''),
  ]
}
