import { counted } from '../../../apiserver/display/numbers.ts'
import type { InputError } from '../../../apiserver/source.ts'
import { isFailing, type ScanFinding, type ScanReport } from '../../report.ts'
import { summarize } from './summary.ts'

/** A reason for an exit code other than 0 that is not a listed finding. */
export interface ScanProblem extends InputError {
  status: 'fail' | 'error'
}

/** True for a finding that keeps this scan from passing. */
export function isBlocking({ verdict, waiver }: ScanFinding, report: ScanReport): boolean {
  return !waiver && (verdict !== 'warn' || report.failsOnWarnings === true)
}

/** A format that shows these and the blocking findings cannot look green unless the scan passed. */
export function listProblems(report: ScanReport): ScanProblem[] {
  const { exitCode, faults: errors, notices, objects, unlisted } = report
  if (exitCode === 0) return []
  const failing = notices.filter((notice) => isFailing(notice, report))
  const problems = [
    ...errors.map((error): ScanProblem => ({ ...error, status: 'error' })),
    ...failing.map((notice): ScanProblem => ({ ...notice, status: 'fail' })),
  ]
  const isExplained =
    problems.length > 0 ||
    objects.some(({ findings }) => findings.some((each) => isBlocking(each, report)))
  if (isExplained && unlisted === 0) return problems
  const rest = unlisted > 0 ? ` Not listed: ${counted(unlisted, 'object')}.` : ''
  return [
    ...problems,
    { status: exitCode === 1 ? 'fail' : 'error', message: summarize(report).sentence + rest },
  ]
}

/** The notices that are not among the problems. */
export function listPlainNotices(report: ScanReport): InputError[] {
  return report.notices
    .filter((notice) => !isFailing(notice, report))
    .map(({ type, message, place }) => ({
      message: type === 'assumed' ? `assumed: ${message}` : message,
      place,
    }))
}
