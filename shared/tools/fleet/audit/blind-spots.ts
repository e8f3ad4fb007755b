import { joinPolicies } from '../../../listing.ts'
import { counted } from '../../../numbers.ts'
import { groupRepeated, groupsOf } from '../../grouped.ts'
import type { AuditReport, ClusterAudit, UnlistedResource } from './report.ts'

// These functions describe what an audit could not see. All output formats share them.

/**
 * What people read for a resource that was not listed. The webhooks may well check its objects, and
 * "not covered" is kept for what they leave out.
 */
export const UNLISTED_LABELS: Readonly<Record<UnlistedResource['type'], string>> = {
  unknown: 'unknown',
  'not-covered': 'not audited',
}

/** A sentence for each resource that could not be listed. */
export function describeUnlisted({ clusters }: AuditReport): string[] {
  return clusters.flatMap(({ name, unlisted = [] }) =>
    unlisted.map(
      ({ type, resource, policies, message }) =>
        `cluster ${name}: ${resource} are ${UNLISTED_LABELS[type]} for ${joinPolicies(policies)}: ${message}`,
    ),
  )
}

/** The policies that the audit leaves out, and why. Many with the same reason get one entry. */
export function listSkipped(
  { policies }: AuditReport,
  namesAll = false,
): { names: string; why: string }[] {
  const skipped = policies.flatMap(({ key, skipped: why }) => (why ? { key, why } : []))
  return groupRepeated(skipped, ({ why }) => (namesAll ? undefined : why)).map((same) => ({
    names: joinPolicies(same.map(({ key }) => key)),
    why: same[0].why,
  }))
}

/** Warns that a cluster's new Pods may go unchecked. Undefined if it has webhooks, or is a dump. */
export function describeWebhooks({ name, webhooks, flavour }: ClusterAudit): string | undefined {
  const status = `run \`countersign status --cluster ${name}\``
  if (flavour === 'static' && webhooks === 'unknown')
    return `the audit could not test the static webhooks, so it cannot tell whether any policy is enforced. The test needs permission to list webhooks and to create a dry-run Pod: ${status}`
  if (flavour === 'static' && webhooks === 'missing')
    return `no static webhooks answered a dry-run Pod, so new Pods are not checked: ${status}`
  if (webhooks === 'unknown')
    return `this login may not list the webhooks, so the audit cannot tell whether there are any: ${status}`
  return webhooks === 'missing'
    ? `the cluster has no Countersign webhooks, so new Pods are not checked unless the API server loads static webhooks: ${status}`
    : undefined
}

/** The most workloads that a sentence names: enough to start looking. */
const MAX_NAMED = 3

/** Sentences about the cluster's own admission policies that were not read or not decided. */
export function describeNative({ nativePolicies }: ClusterAudit): string[] {
  const { unread = [], undecided = [] } = nativePolicies ?? {}
  const ofUnread = groupsOf(unread, ({ message }) => message).map((same) => {
    const kinds = same.map(({ kind }) => kind.replace(/y$/, 'ies')).join(' and ')
    return `${kinds} were not read, and may refuse or change new Pods: ${same[0].message}`
  })
  const ofUndecided = undecided.map(({ policy, policyKind, message, workloads }) => {
    const subject = policy === undefined ? 'admission policies' : `${policyKind} ${policy}`
    const names = workloads
      .slice(0, MAX_NAMED)
      .map(({ namespace, kind, name }) => `${namespace}/${kind}/${name}`)
    if (workloads.length > MAX_NAMED) names.push('…')
    return `${subject} may refuse or change the new Pods of ${counted(workloads.length, 'workload')} (${names.join(', ')}), but the audit cannot tell: ${message}`
  })
  return [...ofUnread, ...ofUndecided]
}

/** Returns a sentence about the policies whose time may run out without a warning, if there are any. */
export function describeUnforeseenTime({ policies }: Pick<AuditReport, 'policies'>): string[] {
  const keys = listUnforeseenTime(policies)
  if (keys.length === 0) return []
  return [
    `The audit cannot tell when time will make a workload fail policy ${joinPolicies(keys)}: for a warning, use time.now() only in validations, and only add to it, subtract from it and compare it`,
  ]
}

/** Returns sentences about what the audit cannot know of Pods that do not exist yet. */
export function describeUnforeseen({ clusters, unforeseen, policies }: AuditReport): string[] {
  const lacking = clusters.flatMap(({ notInDump }) =>
    notInDump
      ? `The dump has no ${notInDump.join(', ')}, so such workloads are audited only if they have Pods`
      : [],
  )
  return [
    ...lacking,
    ...describeUnforeseenTime({ policies }),
    ...(unforeseen ? [`The audit cannot foresee: ${unforeseen.join('; ')}`] : []),
  ]
}

/** Says in one line what `describeUnforeseen` explains. There is none if that has nothing to say. */
export function summarizeUnforeseen({ clusters, unforeseen, policies }: AuditReport): string[] {
  const kinds = new Set(clusters.flatMap(({ notInDump = [] }) => notInDump)).size
  const keys = listUnforeseenTime(policies)
  const parts = [
    unforeseen && 'every new Pod',
    kinds > 0 && `the idle workloads of ${counted(kinds, 'kind')} that the dump lacks`,
    keys.length > 0 && `when time will make a workload fail policy ${joinPolicies(keys)}`,
  ].filter(Boolean)
  if (parts.length === 0) return []
  return [`The audit cannot foresee ${parts.join(', or ')} (--verbose explains)`]
}

function listUnforeseenTime(policies: AuditReport['policies']): string[] {
  return policies.filter((each) => each.hasUnforeseenTime).map(({ key }) => key)
}
