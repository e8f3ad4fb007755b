import { printable } from '../../../text.ts'
import type { InputError } from '../../apiserver/source.ts'
import { toChunks } from '../../reports/chunks.ts'
import {
  fileLocation,
  type SarifLevel,
  type SarifLocation,
  type SarifNotification,
  type SarifResult,
  type SarifRule,
  type SarifSuppression,
  sarifMessage,
  writeSarif,
} from '../../reports/sarif.ts'
import { formatObject } from '../names.ts'
import type { ScanFinding, ScanPolicy, ScanReport, Suppression } from '../report.ts'
import { formatCoverage } from './common/coverage.ts'
import {
  formatAdvice,
  formatDetails,
  formatSubject,
  formatSuppression,
  getWebUrl,
  listRenderers,
} from './common/format.ts'
import { listFindings, type ObjectFinding } from './common/groups.ts'
import { mergeRepeats } from './common/repeats.ts'
import type { ReportSettings } from './common/settings.ts'
import { isBlocking, listPlainNotices, listProblems, summarize } from './common/summary.ts'
import { Fingerprints } from './common/verdicts.ts'

/** The most related locations of one result. GitHub shows no more. */
const MAX_RELATED_LOCATIONS = 100

/** Scores that GitHub turns back into these words. */
const SECURITY_SEVERITIES = new Map([
  ['critical', '9.5'],
  ['high', '8.0'],
  ['medium', '5.5'],
  ['low', '2.0'],
])

/** Ends the id of a policy's second rule. No name in Kubernetes has a colon. */
const NON_BLOCKING = ':non-blocking'

/** SARIF 2.1.0: a rule for each policy, and a result for each finding that is not a repeat. */
export function renderSarif(
  report: ScanReport,
  { version, now }: ReportSettings,
): Iterable<string> {
  const problems = listProblems(report)
  const rules = getRules(report)
  const invocation = {
    executionSuccessful: report.exitCode !== 2 && problems.length === 0,
    exitCode: report.exitCode,
    exitCodeDescription: summarize(report).sentence,
    endTimeUtc: new Date(now).toISOString(),
    toolExecutionNotifications: [
      ...problems.map((problem) => getNotification('error', problem)),
      ...listPlainNotices(report).map((notice) => getNotification('note', notice)),
    ],
  }
  const tool = { name: 'countersign scan', version }
  const properties = { coverage: { ...report.coverage, text: formatCoverage(report.coverage) } }
  return toChunks(
    writeSarif({ tool, rules, invocation, properties, results: getResults(report, rules) }),
  )
}

/**
 * GitHub reads no suppressions, and ranks a result by the score of its rule instead of its level.
 * The findings of a policy with a score therefore get a rule without one if they do not block.
 */
function getRules(report: ScanReport): SarifRule[] {
  const lenient = new Set<string>()
  for (const { finding } of listFindings(report, (each) => !isBlocking(each, report))) {
    lenient.add(finding.policy)
  }
  return [
    ...report.policies.map((policy) => getRule(policy, policy.name, getScore(policy))),
    ...report.policies
      .filter((policy) => lenient.has(policy.name) && getScore(policy) !== undefined)
      .map((policy) => getRule(policy, policy.name + NON_BLOCKING, undefined)),
  ]
}

function getScore({ severity = '' }: ScanPolicy): string | undefined {
  return SECURITY_SEVERITIES.get(severity.toLowerCase())
}

function getRule(policy: ScanPolicy, id: string, score: string | undefined): SarifRule {
  const { name, control, description } = policy
  return {
    id,
    shortDescription: sarifMessage(control ? `${name} (${control})` : name),
    fullDescription: sarifMessage(description || name),
    help: sarifMessage(description || name),
    helpUri: getWebUrl(policy),
    properties: { controlId: control, 'security-severity': score, tags: score && ['security'] },
  }
}

function getNotification(level: SarifLevel, { message, place }: InputError): SarifNotification {
  return {
    level,
    message: sarifMessage(message),
    locations: place && [fileLocation(place)],
  }
}

function* getResults(report: ScanReport, rules: readonly SarifRule[]): Generator<SarifResult> {
  const ids = new Set(rules.map(({ id }) => id))
  const fingerprints = new Fingerprints()
  for (const { object, finding } of listFindings(mergeRepeats(report), () => true)) {
    const { verdict, policy, check, binding, param, via, message, place, waiver } = finding
    const names = new Set((finding.objects ?? [object]).map(formatObject))
    const renderedFrom = finding.objects && listRenderers(finding.objects)
    const lead = formatSubject(object, finding) + (verdict === 'unknown' ? ' is undecided' : '')
    const isApart = !isBlocking(finding, report) && ids.has(policy + NON_BLOCKING)
    yield {
      ruleId: isApart ? policy + NON_BLOCKING : policy,
      level: getLevel(finding, report),
      message: sarifMessage(`${lead}: ${message}`, ...formatDetails(finding)),
      locations: [
        {
          ...fileLocation(place),
          logicalLocations: [...names].map((name) => ({
            fullyQualifiedName: name,
            kind: 'resource',
          })),
        },
      ],
      relatedLocations: relatedLocations({ object, finding }),
      partialFingerprints: {
        'countersignFinding/v1': fingerprints.of(object, policy, check, binding, param, via),
      },
      suppressions: waiver ? [getSuppression(waiver)] : [],
      properties: { verdict, check, binding, param, via, renderedFrom },
    }
  }
}

/** An undecided check is an error too: the kind `open` can have no level, and viewers hide it. */
function getLevel(finding: ScanFinding, report: ScanReport): SarifLevel {
  if (finding.waiver) return 'note'
  return isBlocking(finding, report) ? 'error' : 'warning'
}

function relatedLocations({ object, finding }: ObjectFinding): SarifLocation[] | undefined {
  const releases = (finding.objects ?? [object]).flatMap((each) => each.renderedFrom?.release ?? [])
  const related = [...releases, ...finding.fields.slice(1)]
  if (related.length === 0) return undefined
  return related.slice(0, MAX_RELATED_LOCATIONS).map((each, index) => ({
    id: index + 1,
    ...fileLocation(each.place),
    message: sarifMessage('path' in each ? formatAdvice(each) : `release: ${formatObject(each)}`),
  }))
}

function getSuppression(waiver: Suppression): SarifSuppression {
  return {
    kind: waiver.by === 'comment' ? 'inSource' : 'external',
    justification: printable(formatSuppression(waiver)),
    location: waiver.place && fileLocation(waiver.place),
  }
}
