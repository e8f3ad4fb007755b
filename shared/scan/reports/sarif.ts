import type { InputFault, InputPlace } from '../../apiserver/source.ts'
import { MAX_RELATED_LOCATIONS } from '../../limits/scan-reports.ts'
import { chunked, jsonItems } from '../../reports/chunks.ts'
import { jsonText, printable, sarifMessage } from '../../reports/escape.ts'
import { objectText } from '../names.ts'
import type { FindingWaiver, ScanFinding, ScanPolicy, ScanReport } from '../report.ts'
import { Fingerprints } from './common/fingerprints.ts'
import { findingsOf } from './common/groups.ts'
import { isBlocking, plainNotices, problemsOf } from './common/problems.ts'
import type { ReportSettings } from './common/settings.ts'
import { summaryOf } from './common/summary.ts'
import { fileUri, webUrlOf } from './common/urls.ts'
import { adviceText, detailsOf, subjectText, waiverText } from './common/words.ts'

const SCHEMA = 'https://json.schemastore.org/sarif-2.1.0.json'

/** Scores that GitHub turns back into these words. */
const SECURITY_SEVERITIES = new Map([
  ['critical', '9.5'],
  ['high', '8.0'],
  ['medium', '5.5'],
  ['low', '2.0'],
])

/** Ends the id of a policy's second rule. No policy has a colon in its name. */
const NON_BLOCKING = ':non-blocking'

/** SARIF 2.1.0: a rule for each policy, and a result for each finding. */
export function sarifReport(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return chunked(linesOf(report, settings))
}

function* linesOf(report: ScanReport, { version, now }: ReportSettings): Generator<string> {
  const problems = problemsOf(report)
  const rules = rulesOf(report)
  yield `{"$schema":"${SCHEMA}","version":"2.1.0","runs":[{"columnKind":"utf16CodeUnits",`
  yield `"tool":{"driver":{"name":"countersign scan","version":${jsonText(version)},"rules":[`
  yield* jsonItems(rules)
  yield ']}},"invocations":[{'
  yield `"executionSuccessful":${report.exitCode !== 2 && problems.length === 0},`
  yield `"exitCode":${report.exitCode},"exitCodeDescription":${jsonText(summaryOf(report).sentence)},`
  yield `"endTimeUtc":"${new Date(now).toISOString()}","toolExecutionNotifications":[`
  yield* jsonItems([
    ...problems.map((problem) => notificationOf('error', problem)),
    ...plainNotices(report).map((notice) => notificationOf('note', notice)),
  ])
  yield ']}],"results":['
  yield* jsonItems(resultsOf(report, rules))
  yield ']}]}'
}

/**
 * GitHub reads no suppressions, and ranks a result by the score of its rule instead of its level.
 * The findings of a policy with a score therefore get a rule without one if they do not block.
 */
function rulesOf(report: ScanReport): { id: string }[] {
  const lenient = new Set<string>()
  for (const { finding } of findingsOf(report, (each) => !isBlocking(each, report))) {
    lenient.add(finding.policy)
  }
  return [
    ...report.policies.map((policy) => ruleOf(policy, policy.name, scoreOf(policy))),
    ...report.policies
      .filter((policy) => lenient.has(policy.name) && scoreOf(policy) !== undefined)
      .map((policy) => ruleOf(policy, policy.name + NON_BLOCKING, undefined)),
  ]
}

function scoreOf({ severity = '' }: ScanPolicy): string | undefined {
  return SECURITY_SEVERITIES.get(severity.toLowerCase())
}

function ruleOf(policy: ScanPolicy, id: string, score: string | undefined) {
  const { name, control, description } = policy
  return {
    id,
    shortDescription: sarifMessage(control ? `${name} (${control})` : name),
    fullDescription: sarifMessage(description || name),
    help: sarifMessage(description || name),
    helpUri: webUrlOf(policy),
    properties: { controlId: control, 'security-severity': score, tags: score && ['security'] },
  }
}

function notificationOf(level: string, { message, place }: InputFault): object {
  return {
    level,
    message: sarifMessage(message),
    locations: place && [{ physicalLocation: locationOf(place) }],
  }
}

function* resultsOf(report: ScanReport, rules: readonly { id: string }[]): Generator<object> {
  const indices = new Map(rules.map(({ id }, index) => [id, index]))
  const fingerprints = new Fingerprints()
  for (const { object, finding } of findingsOf(report, () => true)) {
    const { verdict, policy, check, binding, param, via, message, place, waiver } = finding
    const name = objectText(object)
    const lead = subjectText(object) + (verdict === 'unknown' ? ' is undecided' : '')
    const isApart = !isBlocking(finding, report) && indices.has(policy + NON_BLOCKING)
    const ruleId = isApart ? policy + NON_BLOCKING : policy
    yield {
      ruleId,
      ruleIndex: indices.get(ruleId),
      level: levelOf(finding, report),
      message: sarifMessage(`${lead}: ${message}`, ...detailsOf(finding)),
      locations: [
        {
          physicalLocation: locationOf(place),
          logicalLocations: [{ fullyQualifiedName: name, kind: 'resource' }],
        },
      ],
      relatedLocations: relatedLocations(finding),
      partialFingerprints: {
        'countersignFinding/v1': fingerprints.of(object, policy, check, binding, param, via),
      },
      // Either every result of a run has this member, or none.
      suppressions: waiver ? [suppressionOf(waiver)] : [],
      properties: { verdict, check, binding, param, via },
    }
  }
}

/** An undecided check is an error too: the kind `open` can have no level, and viewers hide it. */
function levelOf(finding: ScanFinding, report: ScanReport): string {
  if (finding.waiver) return 'note'
  return isBlocking(finding, report) ? 'error' : 'warning'
}

function relatedLocations({ fields }: ScanFinding): object[] | undefined {
  if (fields.length < 2) return undefined
  return fields.slice(1, MAX_RELATED_LOCATIONS + 1).map((field, index) => ({
    id: index + 1,
    physicalLocation: locationOf(field.place),
    message: sarifMessage(adviceText(field)),
  }))
}

function suppressionOf(waiver: FindingWaiver): object {
  return {
    kind: waiver.by === 'comment' ? 'inSource' : 'external',
    justification: printable(waiverText(waiver)),
    location: waiver.place && { physicalLocation: locationOf(waiver.place) },
  }
}

function locationOf({
  file,
  line,
  column,
  endColumn,
}: InputPlace & { endColumn?: number }): object {
  return {
    artifactLocation: { uri: fileUri(file) },
    region: { startLine: line, startColumn: column, endColumn },
  }
}
