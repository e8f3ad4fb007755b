import { chunked } from '../../reports/chunks.ts'
import { printable } from '../../reports/escape.ts'
import { fieldText } from '../names.ts'
import type { ScannedObject, ScanPolicy, ScanReport } from '../report.ts'
import { Fingerprints } from './common/fingerprints.ts'
import { problemsOf } from './common/problems.ts'
import type { ReportSettings } from './common/settings.ts'
import { summaryOf } from './common/summary.ts'
import { type PolicyVerdict, verdictsOf } from './common/verdicts.ts'
import { faultText, placeText } from './common/words.ts'

/** Members without text are left out. */
type Texts = Readonly<Record<string, string | undefined>>

interface Result {
  result: (typeof STATUSES)[number]
  texts: Texts
  properties?: Texts
}

interface Document {
  name: string
  namespace?: string | undefined
  annotations: Texts
  scope?: Texts
  results: readonly Result[]
}

const STATUSES = ['pass', 'fail', 'warn', 'error', 'skip'] as const
const RESULTS = {
  pass: 'pass',
  fail: 'fail',
  warn: 'warn',
  unknown: 'error',
  skip: 'skip',
  waived: 'skip',
} as const
const SEVERITIES = ['critical', 'high', 'medium', 'low', 'info']
const NAMESPACE = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/

/**
 * A wgpolicyk8s.io report for the scan itself and one for each object. The YAML is written
 * directly, with every string quoted, so that 100,000 results need no syntax tree.
 */
export function policyReports(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return chunked(linesOf(report, Math.floor(settings.now / 1000)))
}

function* linesOf(report: ScanReport, seconds: number): Generator<string> {
  const policies = new Map(report.policies.map((policy) => [policy.name, policy]))
  const fingerprints = new Fingerprints()
  yield* documentLines(scanDocument(report), seconds)
  for (const object of report.objects) {
    const results = verdictsOf(object).map((verdict) =>
      resultOf(verdict, policies.get(verdict.policy), report),
    )
    if (results.length > 0)
      yield* documentLines(objectDocument(object, fingerprints.of(object), results), seconds)
  }
}

function scanDocument(report: ScanReport): Document {
  return {
    name: 'countersign-scan',
    annotations: { 'countersign.dev/summary': summaryOf(report).sentence },
    results: problemsOf(report).map((problem) => ({
      result: problem.status,
      texts: { policy: 'countersign scan', message: faultText(problem) },
    })),
  }
}

function objectDocument(object: ScannedObject, id: string, results: readonly Result[]): Document {
  const { apiVersion, kind, name, namespace, place } = object
  return {
    name: `countersign-scan-${id}`,
    // The namespace may be the very thing that is wrong with the object.
    namespace: NAMESPACE.test(namespace) ? namespace : undefined,
    annotations: {
      'countersign.dev/place': placeText(place),
      'countersign.dev/template': object.template,
    },
    scope: { apiVersion, kind, name, namespace },
    results,
  }
}

function resultOf(
  { policy, status, message, findings }: PolicyVerdict,
  about: ScanPolicy | undefined,
  { failsOnWarnings }: ScanReport,
): Result {
  const listed = (texts: string[]) => [...new Set(texts)].join(', ')
  return {
    result: status === 'warn' && failsOnWarnings ? 'fail' : RESULTS[status],
    texts: {
      policy,
      rule: listed(findings.map(({ check }) => check)),
      message,
      severity: SEVERITIES.find((known) => known === about?.severity?.toLowerCase()),
    },
    properties: {
      controlId: about?.control,
      'countersign.dev/places': listed(findings.map(({ place }) => placeText(place))),
      'countersign.dev/fields': listed(
        findings.flatMap(({ fields }) => fields.map(({ path }) => fieldText(path))),
      ),
    },
  }
}

function* documentLines(document: Document, seconds: number): Generator<string> {
  const { name, namespace, annotations, scope, results } = document
  yield '---\napiVersion: wgpolicyk8s.io/v1alpha2'
  yield `kind: ${namespace ? 'PolicyReport' : 'ClusterPolicyReport'}`
  yield `metadata:${members(2, { name, namespace })}`
  yield '  labels:\n    app.kubernetes.io/managed-by: countersign'
  yield `  annotations:${members(4, annotations)}`
  if (scope) yield `scope:${members(2, scope)}`
  yield 'summary:'
  for (const status of STATUSES)
    yield `  ${status}: ${results.filter(({ result }) => result === status).length}`
  yield results.length > 0 ? 'results:' : 'results: []'
  for (const { result, texts, properties = {} } of results) {
    yield `  - result: ${result}${members(4, texts)}
    source: countersign
    scored: ${result !== 'warn'}
    timestamp: {seconds: ${seconds}, nanos: 0}`
    const given = members(6, properties)
    if (given) yield `    properties:${given}`
  }
}

function members(indent: number, texts: Texts): string {
  let lines = ''
  for (const [key, text] of Object.entries(texts)) {
    if (text) lines += `\n${' '.repeat(indent)}${key}: ${JSON.stringify(printable(text))}`
  }
  return lines
}
