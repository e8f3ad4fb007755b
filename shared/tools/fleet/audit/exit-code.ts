import type { AuditFinding, AuditReport, ClusterAudit } from './report.ts'

/**
 * True for a finding that somebody has to act on. Every cluster has namespaces that are excluded on
 * purpose, and a what-if counts only the findings that the proposed policies add.
 */
export function needsAction({ type, isNew, isBreakGlass, passesByTag }: AuditFinding): boolean {
  if (type === 'unknown') return !(passesByTag && isNew === false)
  if (type === 'skip') return false
  return isNew !== false && (type !== 'not-covered' || isBreakGlass === true)
}

export function getExitCode(clusters: readonly ClusterAudit[]): AuditReport['exitCode'] {
  const has = (test: (finding: AuditFinding) => boolean) =>
    clusters.some(({ workloads }) => workloads.some(({ findings }) => findings.some(test)))
  const isIncomplete = ({ error, unlisted = [] }: ClusterAudit) =>
    error !== undefined || unlisted.some(({ type }) => type === 'unknown')
  if (clusters.some(isIncomplete) || has((each) => each.type === 'unknown' && needsAction(each)))
    return 2
  return has(needsAction) ? 1 : 0
}
