import { groupsOf } from '../../../grouped.ts'
import {
  type ScanFinding,
  type ScannedObject,
  type VerdictCounts,
  WORST_FIRST,
} from '../../report.ts'
import { formatSuppression } from './format.ts'
import { getStatus } from './summary.ts'

/** One policy's verdict on one object: the unit of a report's `counts`. */
export interface PolicyVerdict {
  policy: string
  status: keyof VerdictCounts
  /** Empty for a pass. */
  message: string
  /** The most severe comes first. */
  findings: readonly ScanFinding[]
}

export function listVerdicts({ findings, passed, skipped }: ScannedObject): PolicyVerdict[] {
  const rank = (finding: ScanFinding) => WORST_FIRST.indexOf(getStatus(finding))
  const sorted = findings.toSorted((a, b) => rank(a) - rank(b))
  const verdicts = groupsOf(sorted, ({ policy }) => policy).map(
    (own): PolicyVerdict => ({
      policy: own[0].policy,
      status: getStatus(own[0]),
      message: [...new Set(own.map(getMessage))].join('; '),
      findings: own,
    }),
  )
  for (const policy of passed) verdicts.push({ policy, status: 'pass', message: '', findings: [] })
  for (const { policy, reason } of skipped)
    verdicts.push({ policy, status: 'skip', message: reason, findings: [] })
  return verdicts
}

function getMessage({ message, waiver }: ScanFinding): string {
  return waiver ? `${message} (${formatSuppression(waiver)})` : message
}
