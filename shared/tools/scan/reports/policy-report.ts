import {
  type PolicyReport,
  type PolicyReportResult,
  writePolicyReport,
} from '../../../events/policy-report.ts'
import { printable } from '../../../text.ts'
import { toChunks } from '../../reports/chunks.ts'
import { formatField } from '../names.ts'
import type { ScannedObject, ScanPolicy, ScanReport } from '../report.ts'
import { formatCoverage } from './common/coverage.ts'
import { formatInputError, formatPlace, formatRelease } from './common/format.ts'
import type { ReportSettings } from './common/settings.ts'
import { listProblems, summarize } from './common/summary.ts'
import { Fingerprints, listVerdicts, type PolicyVerdict } from './common/verdicts.ts'

const SOURCE = 'countersign'
const RESULTS = {
  pass: 'pass',
  fail: 'fail',
  warn: 'warn',
  unknown: 'error',
  skip: 'skip',
  waived: 'skip',
} as const
const NAMESPACE = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/

/** A wgpolicyk8s.io report for the scan itself and one for each object. */
export function renderPolicyReports(report: ScanReport, { now }: ReportSettings): Iterable<string> {
  return toChunks(getDocuments(report, now - (now % 1000)))
}

function* getDocuments(report: ScanReport, time: number): Generator<string> {
  const policies = new Map(report.policies.map((policy) => [policy.name, policy]))
  const fingerprints = new Fingerprints()
  yield writePolicyReport('policyreport', scanDocument(report, time))
  for (const object of report.objects) {
    const results = listVerdicts(object).map((verdict) =>
      getResult(verdict, policies.get(verdict.policy), report, time),
    )
    if (results.length === 0) continue
    yield writePolicyReport(
      'policyreport',
      objectDocument(object, fingerprints.of(object), results),
    )
  }
}

function scanDocument(report: ScanReport, time: number): PolicyReport {
  const leftOut = report.notices
    .filter(({ type }) => type === 'unsupported-policy' || type === 'not-judged')
    .map((notice) => ({ ...notice, status: 'skip' as const }))
  return {
    name: 'countersign-scan',
    annotations: {
      'countersign.dev/summary': shown(summarize(report).sentence),
      'countersign.dev/coverage': formatCoverage(report.coverage),
    },
    source: SOURCE,
    results: [...listProblems(report), ...leftOut].map((problem) => ({
      policy: 'countersign scan',
      result: problem.status,
      message: shown(formatInputError(problem)),
      time,
    })),
  }
}

function objectDocument(
  object: ScannedObject,
  id: string,
  results: readonly PolicyReportResult[],
): PolicyReport {
  const { apiVersion, kind, name, namespace, place, renderedFrom } = object
  return {
    name: `countersign-scan-${id}`,
    // The namespace may be the very thing that is wrong with the object.
    namespace: NAMESPACE.test(namespace) ? namespace : undefined,
    annotations: {
      'countersign.dev/place': shown(formatPlace(place)),
      'countersign.dev/release': shown(
        renderedFrom?.release && formatRelease(renderedFrom.release),
      ),
      'countersign.dev/template': shown(object.template),
      'countersign.dev/rendered-from': shown(
        renderedFrom && `${renderedFrom.type} ${renderedFrom.name}`,
      ),
    },
    source: SOURCE,
    scope: {
      apiVersion: shown(apiVersion),
      kind: shown(kind),
      name: shown(name),
      namespace: shown(namespace),
    },
    results,
  }
}

function getResult(
  { policy, status, message, findings }: PolicyVerdict,
  about: ScanPolicy | undefined,
  { failsOnWarnings }: ScanReport,
  time: number,
): PolicyReportResult {
  const listed = (texts: string[]) => shown([...new Set(texts)].join(', '))
  return {
    policy: printable(policy),
    rule: listed(findings.map(({ check }) => check)),
    result: status === 'warn' && failsOnWarnings ? 'fail' : RESULTS[status],
    message: shown(message),
    severity: about?.severity,
    time,
    properties: {
      controlId: shown(about?.control),
      'countersign.dev/places': listed(findings.map(({ place }) => formatPlace(place))),
      'countersign.dev/fields': listed(
        findings.flatMap(({ fields }) => fields.map(({ path }) => formatField(path))),
      ),
    },
  }
}

/** Text from the input as one line of bounded length. An empty one is left out of the report. */
function shown(text: string | undefined): string | undefined {
  return text ? printable(text) : undefined
}
