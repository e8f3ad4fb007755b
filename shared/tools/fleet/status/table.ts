import { counted, numberText } from '../../../numbers.ts'
import { differsIn } from '../inspect/functions/compare.ts'
import { formatVersion } from '../inspect/functions/version.ts'
import { PROBLEM_TYPES } from '../inspect/problem-types.ts'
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
  'Images covered',
  'Certificate',
] as const

/** The word in the column `Status`. It tells apart clusters that have the same `status` in JSON. */
export type StatusLabel =
  ClusterStatus['status'] | 'audit-only' | 'covers-nothing' | 'differs' | 'fails-closed'

export function getStatusLabel({
  status,
  enforcement,
  failsClosed,
  problems,
}: ClusterStatus): StatusLabel {
  if (failsClosed) return 'fails-closed'
  if (status === 'protected' && enforcement === 'audits') return 'audit-only'
  if (status === 'protected' && enforcement === 'covers-nothing') return 'covers-nothing'
  const onlyDiffers = problems.every(
    ({ level, type }) =>
      level === 'note' || (level === 'fail' && PROBLEM_TYPES[type].role === 'difference'),
  )
  return status === 'not-protected' && enforcement === 'denies' && onlyDiffers ? 'differs' : status
}

/** Each label's wording in the summary, and whether it is printed even with a count of zero. */
const SUMMARY: readonly [StatusLabel, string, isAlwaysShown?: true][] = [
  ['protected', 'protected and up to date', true],
  ['differs', 'enforcing but different from your files'],
  ['audit-only', 'only auditing'],
  ['covers-nothing', 'with no image covered'],
  ['fails-closed', 'denying what cannot be verified'],
  ['not-protected', 'not protected', true],
  ['unknown', 'unknown', true],
]

export function summarizeStatus(clusters: readonly ClusterStatus[]): string {
  const labels = clusters.map(getStatusLabel)
  const parts = SUMMARY.flatMap(([label, text, isAlwaysShown]) => {
    const { length } = labels.filter((each) => each === label)
    return length > 0 || isAlwaysShown ? `${length} ${text}` : []
  })
  return `${counted(clusters.length, 'cluster')}: ${parts.join(', ')}`
}

/** Lists the columns of the status table, for a terminal and for the audit's page. */
export function listStatusColumns(clusters: readonly ClusterStatus[]): readonly string[] {
  return clusters.some(({ replacements }) => replacements)
    ? [...COLUMNS, 'Come back', 'Listed']
    : COLUMNS
}

/** Lists one cluster's cells for all columns that a table can have. An unknown value is a dash. */
export function listStatusCells(cluster: ClusterStatus): string[] {
  const { name, webhooks, dryRun, functions, files, certificates } = cluster
  const distinct = (texts: readonly string[]) => [...new Set(texts)].join(',') || '-'
  const wanted = { cluster: name, policySet: files.policySet, mode: files.mode }
  const isCurrent =
    functions.length > 0 && !functions.some((each) => differsIn(each, wanted, 'policy-set', 'mode'))
  const sets = functions.map(
    (each) => each.policySet + (differsIn(each, wanted, 'policy-set') ? ' (other)' : ''),
  )
  // Only the files say whether a policy denies, so policies that differ from the files cannot be
  // counted.
  const counts = [files.deny, files.audit].map(({ length }) => (isCurrent ? `${length}` : '-'))
  const [ends = '-'] = certificates.map(({ expiresAt }) => expiresAt.slice(0, 10)).sort()
  return [
    name,
    getStatusLabel(cluster),
    webhooks,
    dryRun,
    distinct(functions.map(formatVersion)),
    distinct(sets),
    ...counts,
    describeCoverage(cluster),
    ends,
    describeForecast(cluster),
    describeList(cluster),
  ]
}

function describeCoverage({ coverage }: ClusterStatus): string {
  if (coverage === undefined) return '-'
  const { images, denying, partly, auditing, isSample } = coverage
  const all = `of ${numberText(images)}${isSample ? ' sampled' : ''}`
  if (auditing > 0 && denying + partly === 0) return `${numberText(auditing)} ${all} on trial`
  const others = Object.entries({ partly, 'on trial': auditing }).flatMap(([label, count]) =>
    count > 0 ? `${numberText(count)} ${label}` : [],
  )
  return `${numberText(denying)} ${all}${others.length > 0 ? ` (${others.join(', ')})` : ''}`
}

function describeForecast({ replacements }: ClusterStatus): string {
  if (replacements?.forecast === undefined) return '-'
  const { comeBack, workloads, time, isUpperBound } = replacements.forecast
  const bound = isUpperBound && comeBack > 0 ? 'up to ' : ''
  return `${bound}${numberText(comeBack)} of ${numberText(workloads)} at ${time.replace(/:\d\dZ$/, 'Z')}`
}

function describeList({ replacements: list }: ClusterStatus): string {
  if (list?.state !== 'in-force') return list?.state ?? '-'
  const blocked = list.obstacles.length > 0 ? ' (blocked)' : ''
  return `${list.entries} until ${list.until?.replace(':00Z', 'Z')}${blocked}`
}
