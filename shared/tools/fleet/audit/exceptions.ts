import type { AppliedPolicy } from '../../../engine/types.ts'
import { counted } from '../../../numbers.ts'
import { withRemarks } from '../../../policy/denial-message.ts'
import { isExpired } from '../../../policy/exemption.ts'
import { type CompiledPolicy, compareTexts, policyKey } from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import type { Container } from './pod.ts'
import type { AuditedCluster } from './policies.ts'
import { selectContainers, toRunningImages } from './replay.ts'
import type { AuditedException, AuditReport, ClusterAudit, PodFinding } from './report.ts'

/** Returns a `skip` finding if exceptions applied to this result and the policy did not fail. */
export function listSkips(
  { policy, status, exceptions, isExempt, exempted }: AppliedPolicy,
  containers: readonly Container[],
): PodFinding[] {
  if (exceptions.length === 0 || (status !== 'pass' && status !== 'skip')) return []
  const exempt = exempted?.size ? selectContainers(containers, [...exempted.keys()]) : containers
  return [
    {
      type: 'skip',
      policy,
      message: describeSkip(exceptions),
      images: toRunningImages(exempt),
      reasons: [],
      exceptions,
      ...(isExempt && status === 'pass' && { reportResult: 'pass' }),
    },
  ]
}

export function describeSkip(exceptions: readonly string[]): string {
  return `skipped due to policy exception: ${exceptions.join(', ')}`
}

/** Adds to each finding the expired exceptions that would otherwise have applied. */
export function markEnded(findings: PodFinding[], result: AppliedPolicy | undefined): PodFinding[] {
  const { endedExceptions } = result ?? {}
  if (endedExceptions === undefined) return findings
  const remarks = endedExceptions.map((name) => `exception ${name} has expired`)
  return findings.map((each) => ({
    ...each,
    message: withRemarks(each.message, remarks),
    endedExceptions,
  }))
}

/**
 * The exceptions that any of the clusters enables for these policies, and what depends on each. An
 * expired exception is listed as long as a workload fails without it.
 */
export function listExceptions(
  policies: readonly CompiledPolicy[],
  configs: readonly AuditedCluster[],
  clusters: readonly ClusterAudit[],
  now: number,
): AuditedException[] {
  const uses = clusters.flatMap(({ name: cluster, workloads }) =>
    workloads.flatMap(({ namespace, kind, name, findings }) =>
      [...new Set(findings.flatMap((each) => each.exceptions ?? each.endedExceptions ?? []))].map(
        (exception) => ({
          exception,
          workload: { cluster, namespace, kind, name },
        }),
      ),
    ),
  )
  const usesByName = grouped(uses, ({ exception }) => exception)
  const enabled = policies
    .flatMap((policy) => policy.exceptions.map((exception) => ({ policy, exception })))
    .filter(({ exception }) => !isExpired(exception, now) || usesByName.has(exception.name))
    .filter(({ exception }) =>
      configs.some(({ exceptions }) => exceptions?.includes(exception.name) ?? true),
    )
  return [...grouped(enabled, ({ exception }) => exception.name)]
    .sort(([a], [b]) => compareTexts(a, b))
    .map(([name, same]) => {
      const [{ exception }] = same
      const { matchConditions, images, allowedValues, expiresAt } = exception
      return {
        name,
        policies: [...new Set(same.map(({ policy }) => policyKey(policy)))].sort(),
        conditions: matchConditions.map(({ expression }) => expression.source),
        ...(images && { images }),
        ...(allowedValues && { allowedValues }),
        ...(expiresAt !== undefined && { expiresAt: new Date(expiresAt).toISOString() }),
        ...(isExpired(exception, now) && { hasEnded: true as const }),
        workloads: (usesByName.get(name) ?? []).map(({ workload }) => workload),
      }
    })
}

/** What an exception exempts, in words. */
export function describeCovered({ conditions, images, allowedValues }: AuditedException): string {
  const parts = [
    images && `images ${images.join(', ')}`,
    allowedValues && `values ${allowedValues.join(', ')}`,
  ]
  const what = parts.filter(Boolean).join(' and ') || 'everything'
  const where = conditions.map((each) => each.trim().replaceAll(/\s+/g, ' ')).join(' and ')
  return where === '' ? what : `${what} where ${where}`
}

/** When an exception ends, in words. */
export function describeEnd({ expiresAt, hasEnded }: AuditedException): string {
  if (expiresAt === undefined) return 'never expires'
  return `${hasEnded ? 'expired' : 'expires'} ${expiresAt.replace('.000Z', 'Z')}`
}

/** A sentence for each exception that has ended, and that something still depends on. */
export function describeEnded({ exceptions }: Pick<AuditReport, 'exceptions'>): string[] {
  return exceptions
    .filter(({ hasEnded }) => hasEnded)
    .map(
      (each) =>
        `exception ${each.name} ${describeEnd(each)}, and is still needed by ${counted(each.workloads.length, 'workload')}`,
    )
}
