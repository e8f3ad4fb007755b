import { groupsOf } from '../../grouped.ts'
import { chunked } from '../../reports/chunks.ts'
import { type JunitCase, type JunitSuite, writeJunit } from '../../reports/junit.ts'
import { objectText } from '../names.ts'
import type { ScanFinding, ScannedObject, ScanReport } from '../report.ts'
import { plainNotices, problemsOf } from './common/problems.ts'
import type { ReportSettings } from './common/settings.ts'
import { statusOf, summaryOf } from './common/summary.ts'
import { type PolicyVerdict, verdictsOf } from './common/verdicts.ts'
import {
  checkText,
  describeFailingField,
  detailsOf,
  placeText,
  policyTitles,
} from './common/words.ts'

const SCAN = 'countersign scan'

/** JUnit XML: a suite for the scan and for each file, a case for each pair of object and policy. */
export function junitReport(report: ScanReport, { now }: ReportSettings): Iterable<string> {
  const attributes = { time: 0, timestamp: new Date(now).toISOString().slice(0, 19) }
  const suites = [scanSuite(report), ...fileSuites(report)].map((suite) => ({
    ...suite,
    attributes,
  }))
  return chunked(writeJunit({ name: SCAN, attributes: { time: 0 }, suites }))
}

function scanSuite(report: ScanReport): JunitSuite {
  const cases = problemsOf(report).map((problem): JunitCase => {
    const message = describeFailingField(problem)
    return { classname: SCAN, name: message, ...outcomeOf(problem.status, message, [], report) }
  })
  return {
    name: SCAN,
    cases: () => cases,
    output: [...plainNotices(report).map(describeFailingField), summaryOf(report).sentence],
  }
}

function fileSuites(report: ScanReport): JunitSuite[] {
  const titleOf = policyTitles(report)
  function* casesOf(objects: readonly ScannedObject[]): Generator<JunitCase> {
    for (const twins of groupsOf(objects, objectText)) {
      for (const [index, object] of twins.entries()) {
        // Viewers keep only one of two cases with the same names, and it may be the one that passed.
        const subject = objectText(object) + (index > 0 ? ` #${index + 1}` : '')
        const template = object.template ? [`template: ${object.template}`] : []
        for (const { policy, status, message, findings } of verdictsOf(object)) {
          const place = findings[0]?.place
          yield {
            classname: object.place.file,
            name: `${subject}: ${titleOf(policy)}`,
            attributes: { file: place?.file, line: place?.line },
            ...outcomeOf(status, message, [...findings.flatMap(findingLines), ...template], report),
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

function outcomeOf(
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
  const head = `${placeText(finding.place)}: ${statusOf(finding)}: ${finding.message}`
  return [head, ...detailsOf(finding), `check: ${checkText(finding)}`]
}
