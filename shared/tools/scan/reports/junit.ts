import { groupsOf } from '../../grouped.ts'
import { toChunks } from '../../reports/chunks.ts'
import { type JunitCase, type JunitSuite, writeJunit } from '../../reports/junit.ts'
import { formatObject } from '../names.ts'
import type { ScanFinding, ScannedObject, ScanReport } from '../report.ts'
import { formatCoverage } from './common/coverage.ts'
import {
  createPolicyTitles,
  formatCheck,
  formatDetails,
  formatInputError,
  formatPlace,
  formatRelease,
  formatTitle,
} from './common/format.ts'
import type { ReportSettings } from './common/settings.ts'
import { getStatus, listPlainNotices, listProblems, summarize } from './common/summary.ts'
import { listVerdicts, type PolicyVerdict } from './common/verdicts.ts'

const SCAN = 'countersign scan'

/** JUnit XML: a suite for the scan and for each file, a case for each pair of object and policy. */
export function renderJunit(report: ScanReport, { now }: ReportSettings): Iterable<string> {
  const attributes = { time: 0, timestamp: new Date(now).toISOString().slice(0, 19) }
  const suites = [scanSuite(report), ...fileSuites(report)].map((suite) => ({
    ...suite,
    attributes,
  }))
  return toChunks(writeJunit({ name: SCAN, attributes: { time: 0 }, suites }))
}

function scanSuite(report: ScanReport): JunitSuite {
  const cases = listProblems(report).map((problem): JunitCase => {
    const message = formatInputError(problem)
    return { classname: SCAN, name: message, ...getOutcome(problem.status, message, [], report) }
  })
  return {
    name: SCAN,
    cases: () => cases,
    output: [
      ...listPlainNotices(report).map(formatInputError),
      formatCoverage(report.coverage),
      summarize(report).sentence,
    ],
  }
}

function fileSuites(report: ScanReport): JunitSuite[] {
  const titleOf = createPolicyTitles(report)
  function* casesOf(objects: readonly ScannedObject[]): Generator<JunitCase> {
    for (const twins of groupsOf(objects, formatName)) {
      for (const [index, object] of twins.entries()) {
        // Viewers keep only one of two cases with the same names, and it may be the one that passed.
        const subject = formatName(object) + (index > 0 ? ` #${index + 1}` : '')
        const origin = listOrigin(object)
        for (const { policy, status, message, findings } of listVerdicts(object)) {
          const place = findings[0]?.place
          yield {
            classname: object.place.file,
            name: `${subject}: ${findings[0] ? formatTitle(findings[0], titleOf) : titleOf(policy)}`,
            attributes: { file: place?.file, line: place?.line },
            ...getOutcome(status, message, [...findings.flatMap(findingLines), ...origin], report),
          }
        }
      }
    }
  }
  return groupsOf(report.objects, ({ place }) => place.file).map((objects) => ({
    name: objects[0].place.file,
    cases: () => casesOf(objects),
  }))
}

function listOrigin({ template, renderedFrom }: ScannedObject): string[] {
  const release = renderedFrom?.release
  return [
    ...(template ? [`template: ${template}`] : []),
    ...(release ? [`release: ${formatRelease(release)}`] : []),
  ]
}

function formatName(object: ScannedObject): string {
  const from = object.renderedFrom
  return formatObject(object) + (from ? ` (${from.type} ${from.name})` : '')
}

function getOutcome(
  status: PolicyVerdict['status'] | 'error',
  message: string,
  lines: readonly string[],
  { failsOnWarnings }: ScanReport,
): Pick<JunitCase, 'result' | 'output'> {
  if (status === 'pass') return {}
  if (status === 'skip' || status === 'waived') return { result: { element: 'skipped', message } }
  const details = lines.length > 0 ? lines : [message]
  if (status === 'warn' && !failsOnWarnings) return { output: details }
  const element = status === 'fail' || status === 'warn' ? 'failure' : 'error'
  return { result: { element, type: status, message, details } }
}

function findingLines(finding: ScanFinding): string[] {
  const head = `${formatPlace(finding.place)}: ${getStatus(finding)}: ${finding.message}`
  return [head, ...formatDetails(finding), `check: ${formatCheck(finding)}`]
}
