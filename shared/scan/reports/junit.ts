import { groupsOf } from '../../grouped.ts'
import { chunked } from '../../reports/chunks.ts'
import { junitText } from '../../reports/escape.ts'
import { objectText } from '../names.ts'
import type { ScanFinding, ScannedObject, ScanReport } from '../report.ts'
import { plainNotices, problemsOf } from './common/problems.ts'
import type { ReportSettings } from './common/settings.ts'
import { statusOf, summaryOf } from './common/summary.ts'
import { type PolicyVerdict, verdictsOf } from './common/verdicts.ts'
import { checkText, detailsOf, faultText, placeText, policyTitles } from './common/words.ts'

interface Case extends Pick<PolicyVerdict, 'message' | 'findings'> {
  classname: string
  name: string
  status: PolicyVerdict['status'] | 'error'
  template?: string | undefined
}

interface Suite {
  name: string
  /** Made twice, to count and to write, rather than all kept. */
  cases(): Iterable<Case>
  output?: string[]
}

type Element = 'failure' | 'error' | 'skipped' | 'none'
type Elements = Readonly<Record<Case['status'], Element>>
type Tally = Record<Element, number>

const SCAN = 'countersign scan'
const ELEMENTS: Elements = {
  fail: 'failure',
  unknown: 'error',
  error: 'error',
  waived: 'skipped',
  skip: 'skipped',
  warn: 'none',
  pass: 'none',
}

/** JUnit XML: a suite for the scan and for each file, a case for each pair of object and policy. */
export function junitReport(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return chunked(linesOf(report, settings))
}

function* linesOf(report: ScanReport, { now }: ReportSettings): Generator<string> {
  const elements: Elements = report.failsOnWarnings ? { ...ELEMENTS, warn: 'failure' } : ELEMENTS
  const suites = [scanSuite(report), ...fileSuites(report)].map((suite) => ({
    ...suite,
    tally: tallyOf(suite, elements),
  }))
  const timestamp = new Date(now).toISOString().slice(0, 19)
  yield '<?xml version="1.0" encoding="UTF-8"?>'
  yield `<testsuites name="${SCAN}" ${totals(suites.map(({ tally }) => tally))}>`
  for (const { name, cases, output, tally } of suites) {
    yield `  <testsuite name="${junitText(name)}" ${totals([tally])} timestamp="${timestamp}">`
    for (const each of cases()) yield caseText(each, elements[each.status])
    if (output) yield* ['    <system-out>', ...output.map(junitText), '    </system-out>']
    yield '  </testsuite>'
  }
  yield '</testsuites>'
}

function scanSuite(report: ScanReport): Suite {
  const cases = problemsOf(report).map((problem): Case => {
    const message = faultText(problem)
    return { classname: SCAN, name: message, status: problem.status, message, findings: [] }
  })
  return {
    name: SCAN,
    cases: () => cases,
    output: [...plainNotices(report).map(faultText), summaryOf(report).sentence],
  }
}

function fileSuites(report: ScanReport): Suite[] {
  const titleOf = policyTitles(report)
  function* casesOf(objects: readonly ScannedObject[]): Generator<Case> {
    for (const twins of groupsOf(objects, objectText)) {
      for (const [index, object] of twins.entries()) {
        // Viewers keep only one of two cases with the same names, and it may be the one that passed.
        const subject = objectText(object) + (index > 0 ? ` #${index + 1}` : '')
        for (const { policy, status, message, findings } of verdictsOf(object)) {
          yield {
            classname: object.place.file,
            name: `${subject}: ${titleOf(policy)}`,
            status,
            message,
            findings,
            template: object.template,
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

function tallyOf({ cases }: Suite, elements: Elements): Tally {
  const tally = { failure: 0, error: 0, skipped: 0, none: 0 }
  for (const { status } of cases()) tally[elements[status]]++
  return tally
}

function totals(tallies: readonly Tally[]): string {
  const sum = (element: Element) => tallies.reduce((total, tally) => total + tally[element], 0)
  const tests = sum('failure') + sum('error') + sum('skipped') + sum('none')
  return `tests="${tests}" failures="${sum('failure')}" errors="${sum('error')}" skipped="${sum('skipped')}" time="0"`
}

function caseText(each: Case, element: Element): string {
  const { classname, name, status, message, findings, template } = each
  const place = findings[0]?.place
  const at = place ? ` file="${junitText(place.file)}" line="${place.line}"` : ''
  const start = `    <testcase classname="${junitText(classname)}" name="${junitText(name)}"${at}`
  if (status === 'pass') return `${start}/>`
  if (element === 'skipped') return `${start}><skipped message="${junitText(message)}"/></testcase>`
  const lines = findings.flatMap(findingLines).concat(template ? `template: ${template}` : [])
  const body = lines.map(junitText).join('\n') || junitText(message)
  if (element === 'none') return `${start}><system-out>${body}</system-out></testcase>`
  return `${start}><${element} type="${status}" message="${junitText(message)}">${body}</${element}></testcase>`
}

function findingLines(finding: ScanFinding): string[] {
  const head = `${placeText(finding.place)}: ${statusOf(finding)}: ${finding.message}`
  return [head, ...detailsOf(finding), `check: ${checkText(finding)}`]
}
