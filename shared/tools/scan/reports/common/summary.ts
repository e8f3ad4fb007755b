import { counted, numberText } from '../../../../numbers.ts'
import type { InputError } from '../../../apiserver/source.ts'
import {
  API_SERVER,
  isFailing,
  type ScanFinding,
  type ScanReport,
  type VerdictCounts,
  WORST_FIRST,
} from '../../report.ts'
import { type ControlsSummary, formatScore, summarizeControls } from './controls.ts'
import { countNotJudged, formatCoverage, formatUnlistedHosts } from './coverage.ts'
import type { ObjectFinding } from './groups.ts'
import { mergeRepeats } from './repeats.ts'
import { formatUnrendered, listUnrendered } from './unrendered.ts'

/** A reason for an exit code other than 0 that is not a listed finding. */
interface ScanProblem extends InputError {
  status: 'fail' | 'error'
}

/** A finding's verdict, or `waived` if it is suppressed. */
export type FindingStatus = ScanFinding['verdict'] | 'waived'

export type ScanOutcome = 'passed' | 'nothing-judged' | 'failed' | 'incomplete'

type FindingTally = Record<FindingStatus | 'fixable', number>

/** What every format says about the scan as a whole. */
export interface ScanSummary extends ControlsSummary {
  outcome: ScanOutcome
  title: string
  reason: string
  /** Title, reason and exit code. */
  sentence: string
  /** The findings of the listed objects. */
  findings: FindingTally
}

const TITLES: Readonly<Record<ScanOutcome, string>> = {
  passed: 'Passed',
  'nothing-judged': 'Nothing checked',
  failed: 'Failed',
  incomplete: 'Incomplete',
}

export function getStatus({ waiver, verdict }: ScanFinding): FindingStatus {
  return waiver ? 'waived' : verdict
}

export function summarize(report: ScanReport): ScanSummary {
  const findings = getTally(report)
  const outcome = getOutcome(report)
  const title = TITLES[outcome]
  const reason = getReason(report, outcome, findings)
  const sentence = `${title}: ${reason} (exit code ${report.exitCode}).`
  return { outcome, title, reason, sentence, findings, ...summarizeControls(report) }
}

function getTally({ objects }: ScanReport): FindingTally {
  const findings = { fail: 0, warn: 0, unknown: 0, waived: 0, fixable: 0 }
  for (const object of objects) {
    for (const finding of object.findings) {
      findings[getStatus(finding)]++
      if (isFixable({ object, finding })) findings.fixable++
    }
  }
  return findings
}

/** True for a failure or a warning with a fix for each of its fields. Rendered text is not edited. */
export function isFixable({ object, finding }: ObjectFinding): boolean {
  const { fields, waiver, verdict } = finding
  return (
    !object.renderedFrom &&
    !waiver &&
    verdict !== 'unknown' &&
    fields.length > 0 &&
    fields.every(({ fix }) => fix)
  )
}

function getOutcome({ exitCode, policies }: ScanReport): ScanOutcome {
  if (exitCode !== 0) return exitCode === 1 ? 'failed' : 'incomplete'
  const isJudged = policies.some(
    ({ name, counts }) => name !== API_SERVER && counts.pass + counts.warn + counts.waived > 0,
  )
  return isJudged ? 'passed' : 'nothing-judged'
}

/** Describes the outcome's causes, in the order in which they decide the exit code. */
function getReason(report: ScanReport, outcome: ScanOutcome, findings: FindingTally): string {
  const { counts, unlisted, faults: errors, notices, failsOnWarnings } = report
  const some = (number: number, noun: string, tail = '') =>
    number > 0 && counted(number, noun) + tail
  // An unlisted object leaves only its verdicts, and each stands for one finding or more.
  const found = (status: FindingStatus, noun: string, tail = '') => {
    const text = some(Math.max(findings[status], counts[status]), noun, tail)
    return text && unlisted > 0 ? `at least ${text}` : text
  }
  const failing = notices.filter((notice) => isFailing(notice, report))
  const newGaps = failing.filter(({ type }) => type === 'not-in-baseline').length
  const parts = [
    outcome === 'nothing-judged' &&
      (countNotJudged(report.coverage, 'exempt') > 0
        ? 'every object that the policies apply to is exempt'
        : 'no policy applies to any object'),
    outcome === 'passed' &&
      (counts.waived + findings.waived > 0 ? 'no blocking failures' : 'no failures'),
    some(errors.length, 'input error'),
    found('fail', 'failure'),
    found('unknown', 'undecided check'),
    newGaps > 0 && `${numberText(newGaps)} not judged and not in the baseline`,
    some(failing.length - newGaps, 'notice', ' under --strict'),
    found('warn', 'warning', failsOnWarnings ? ' under --fail-on-warn' : ''),
    found('waived', 'waived finding'),
  ]
  return parts.filter(Boolean).join(', ') || 'see the notices'
}

/** `3 objects in 2 files against 4 policies`. */
function formatScope(
  { objects, unlisted, files, policies }: ScanReport,
  unrendered: number,
): string {
  const applied = policies.filter(({ name }) => name !== API_SERVER).length
  const scanned = `${counted(objects.length + unlisted - unrendered, 'object')} in ${counted(files.length, 'file')}`
  return `${scanned} against ${counted(applied, 'policy', 'policies')}`
}

/** `2 fail, 10 pass`. */
export function formatCounts(counts: VerdictCounts): string {
  const given = WORST_FIRST.filter((verdict) => counts[verdict] > 0)
  return given.map((verdict) => `${numberText(counts[verdict])} ${verdict}`).join(', ') || 'none'
}

/** The sentences that go with the verdict. */
export function formatFigures(report: ScanReport, summary: ScanSummary): string[] {
  const { findings, controls } = summary
  const { counts, coverage, unlisted } = report
  const unrendered = listUnrendered(report)
  const repeats = countFindings(report) - countFindings(mergeRepeats(report))
  return [
    `Scanned ${formatScope(report, countNotJudged(coverage, 'not-rendered'))}.`,
    unrendered.length > 0 &&
      `Not rendered, and so not checked: ${formatUnrendered(unrendered)}.${controls.length > 0 ? ' There is no score without them.' : ''}`,
    `Verdicts, one per object and policy: ${formatCounts(counts)}.`,
    repeats > 0 &&
      `Findings that several overlays or charts share are shown once: ${counted(repeats, 'repeat')} left out.`,
    formatCoverage(coverage),
    formatScore(summary),
    unlisted > 0 && `Counted but not listed: ${counted(unlisted, 'object')}.`,
    findings.fixable > 0 &&
      `A fix is known for ${counted(findings.fixable, 'finding')}; --fix applies it where that is safe.`,
    formatUnlistedHosts(coverage),
  ].filter((sentence) => sentence !== false)
}

function countFindings({ objects }: ScanReport): number {
  return objects.reduce((sum, { findings }) => sum + findings.length, 0)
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
