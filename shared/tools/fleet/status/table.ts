import { differsIn } from '../inspect/functions/compare.ts'
import { formatVersion } from '../inspect/functions/version.ts'
import type { ClusterStatus } from './report.ts'

const COLUMNS = [
  'Cluster',
  'Status',
  'Webhooks',
  'Dry run',
  'Version',
  'Policies',
  'Deny',
  'Audit',
  'Certificate',
] as const

/** The columns of the status table, in a terminal and on the audit's page. */
export function listStatusColumns(clusters: readonly ClusterStatus[]): readonly string[] {
  return clusters.some(({ replacements }) => replacements) ? [...COLUMNS, 'Listed'] : COLUMNS
}

/** One cluster's cells, for all columns that a table can have. What is not known is a dash. */
export function listStatusCells(cluster: ClusterStatus): string[] {
  const { name, status, webhooks, dryRun, functions, files, certificates } = cluster
  const distinct = (texts: readonly string[]) => [...new Set(texts)].join(',') || '-'
  const wanted = { cluster: name, policySet: files.policySet, mode: files.mode }
  const isCurrent =
    functions.length > 0 && !functions.some((each) => differsIn(each, wanted, 'policy-set', 'mode'))
  const sets = functions.map(
    (each) => each.policySet + (differsIn(each, wanted, 'policy-set') ? ' (other)' : ''),
  )
  // Only the files say what a policy does, so other policies cannot be counted.
  const counts = [files.deny, files.audit].map(({ length }) => (isCurrent ? `${length}` : '-'))
  const [ends = '-'] = certificates.map(({ expiresAt }) => expiresAt.slice(0, 10)).sort()
  return [
    name,
    status,
    webhooks,
    dryRun,
    distinct(functions.map(formatVersion)),
    distinct(sets),
    ...counts,
    ends,
    describeList(cluster),
  ]
}

function describeList({ replacements: list }: ClusterStatus): string {
  if (list?.state !== 'in-force') return list?.state ?? '-'
  const blocked = list.obstacles.length > 0 ? ' (blocked)' : ''
  return `${list.entries} until ${list.until?.replace(':00Z', 'Z')}${blocked}`
}
