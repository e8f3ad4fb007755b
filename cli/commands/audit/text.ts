import { isDeepStrictEqual } from 'node:util'
import type { Io } from '#cli/common/io.ts'
import { mergeReasons } from '#shared/engine/messages/merge-reasons.ts'
import { withoutDigests } from '#shared/engine/messages/reporting.ts'
import { joinFirst, joinPolicies } from '#shared/listing.ts'
import { counted, numberText } from '#shared/numbers.ts'
import {
  describeNative,
  describeUnforeseen,
  describeWebhooks,
  listSkipped,
  summarizeUnforeseen,
  UNLISTED_LABELS,
} from '#shared/tools/fleet/audit/blind-spots.ts'
import { describeCovered, describeEnd } from '#shared/tools/fleet/audit/exceptions.ts'
import { needsAction } from '#shared/tools/fleet/audit/exit-code.ts'
import { describeCoverage } from '#shared/tools/fleet/audit/image-states.ts'
import type { OutageForecast } from '#shared/tools/fleet/audit/outage-report.ts'
import { getRunningReference } from '#shared/tools/fleet/audit/pod.ts'
import { describeUnused } from '#shared/tools/fleet/audit/policy-coverage.ts'
import type {
  AuditedWorkload,
  AuditFinding,
  AuditFindingType,
  AuditReport,
  ClusterAudit,
} from '#shared/tools/fleet/audit/report.ts'
import { compareEnds } from '#shared/tools/fleet/audit/warnings.ts'
import { grouped } from '#shared/tools/grouped.ts'
import { Printer, type Style } from '#shared/tools/reports/terminal/printer.ts'
import { printAttestors } from './attestors.ts'
import { describeCount, describeRisk } from './verified-list.ts'

/**
 * The most reasons shown for a cluster without `--verbose`. With their workloads they fill a
 * screen.
 */
const MAX_REASONS = 4

/** The Pods or policies of a finding that are named without `--verbose`: enough to start looking. */
const MAX_NAMED = 3

/** The most unchecked repositories that are named for a cluster without `--verbose`. */
const MAX_REPOSITORIES = 10

const TYPES: Readonly<Record<AuditFindingType, { style: Style; summary: string }>> = {
  fail: { style: 'red', summary: 'failing' },
  'cannot-restart': { style: 'yellow', summary: 'unable to restart' },
  unknown: { style: 'magenta', summary: 'unknown' },
  'not-covered': { style: 'cyan', summary: 'not covered' },
  skip: { style: 'cyan', summary: 'under an exception' },
}

/** Formats the findings by cluster and workload, then the attestors and the totals. */
export function renderText(report: AuditReport, io: Io, isVerbose: boolean): string {
  const out = new Printer({ hasColor: io.colors.isColorSupported, columns: io.columns, isVerbose })
  for (const cluster of report.clusters) {
    printCluster(out, cluster)
    if (cluster.replacements) printOutageForecast(out, cluster.replacements)
  }
  printAttestors(out, report)
  printExceptions(out, report)
  out.gap()
  for (const { names, why } of listSkipped(report, isVerbose))
    out.line(['dim', `Policy ${names} is not audited: ${why}`])
  for (const line of isVerbose ? describeUnforeseen(report) : summarizeUnforeseen(report))
    out.line(['dim', line])
  printSummary(out, report)
  return out.toString()
}

function printCluster(out: Printer, cluster: ClusterAudit): void {
  const { name, error, pods, workloads, objects } = cluster
  if (error !== undefined) {
    out.heading(name)
    out.line('  ', ['red', 'not audited'], `  ${error}`)
    return
  }
  const owners = workloads.filter((workload) => workload.pods.length > 0)
  const idle = workloads.filter(({ isIdle }) => isIdle).length
  const others = [
    idle > 0 ? `, ${counted(idle, 'workload')} without Pods` : '',
    objects === undefined ? '' : `, ${counted(objects, 'other object')}`,
  ].join('')
  out.heading(name, `${counted(pods, 'Pod')} in ${counted(owners.length, 'workload')}${others}`)
  const unprotected = describeWebhooks(cluster)
  if (unprotected) out.line('  ', [cluster.webhooks === 'missing' ? 'red' : 'dim', unprotected])
  for (const line of describeCoverage(cluster)) out.line(`  ${line}`)
  for (const line of describeUnused(cluster, out.isVerbose)) out.line('  ', ['yellow', line])
  for (const line of describeNative(cluster)) out.line('  ', ['dim', line])
  printUnlisted(out, cluster)
  for (const workload of workloads) printFindings(out, workload)
  printWarnings(out, cluster)
  printUnchecked(out, cluster)
  if (out.isVerbose) return
  // A namespace that is left out gets one line, however many workloads it has.
  const excluded = workloads.flatMap(({ findings }) =>
    findings.filter(({ type }) => type === 'not-covered'),
  )
  for (const [message, same] of grouped(excluded, (each) => each.message)) {
    const ofPods = same.flatMap((each) => each.pods).length
    const ofOthers = same.filter((each) => each.pods.length === 0).length
    const count = Object.entries({ Pod: ofPods, object: ofOthers })
      .flatMap(([noun, number]) => (number > 0 ? counted(number, noun) : []))
      .join(' and ')
    out.line('  ', [TYPES['not-covered'].style, 'not-covered'], `  ${count}: ${message}`)
  }
}

function printUnchecked(out: Printer, { uncheckedImages = [] }: ClusterAudit): void {
  if (uncheckedImages.length === 0) return
  const count = counted(uncheckedImages.flatMap(({ images }) => images).length, 'image')
  out.line('  ', ['yellow', 'unchecked'], `  ${count} for which no policy requires a signature`)
  out.list(uncheckedImages, MAX_REPOSITORIES, '    ', ({ repository, images }) => {
    out.line(`    ${repository}${images.length > 1 ? ` (${counted(images.length, 'image')})` : ''}`)
    if (out.isVerbose) for (const image of images) out.line(['dim', `      ${image}`])
  })
  out.line(['dim', '    To see who signs them, run `countersign audit --signers`'])
}

function printOutageForecast(out: Printer, count: OutageForecast): void {
  const [first = '', ...notes] = describeCount(count)
  out.line('  ', ['bold', first])
  for (const note of notes) out.line(['dim', `    ${note}`])
  const shown = out.isVerbose ? count.blocked : count.blocked.slice(0, MAX_REASONS)
  const risks = (count.atRisk ?? []).map((each) => ({ ...each, message: describeRisk(each) }))
  for (const { message, fix, workloads } of [...shown, ...risks]) {
    out.line('    ', ['yellow', counted(workloads.length, 'workload')], `  ${message}`)
    const names = workloads.map(formatName)
    const described = workloads.map(
      ({ detail }, at) => `${names[at]}${detail ? `: ${withoutDigests(detail)}` : ''}`,
    )
    const isEachShown = out.isVerbose || described.length === 1
    const lines = isEachShown ? described : [nameFirst(names, out)]
    for (const line of lines) out.line(['dim', `      ${line}`])
    out.line(`      To fix it, ${fix}`)
  }
  const rest = count.blocked.length - shown.length
  if (rest > 0) out.line(`    and ${counted(rest, 'more reason')} (--verbose)`)
}

function printExceptions(out: Printer, { exceptions, clusters }: AuditReport): void {
  if (exceptions.length === 0) return
  out.heading('Exceptions', '(with the workloads that are admitted only because of each one)')
  for (const exception of exceptions) {
    const { name, policies, workloads } = exception
    out.line(
      '  ',
      ['bold', name],
      `  policy ${out.isVerbose ? policies.join(', ') : joinPolicies(policies)}  ${describeEnd(exception)}`,
    )
    out.line(`    covers ${describeCovered(exception)}`)
    const names = workloads.map(
      (each) => `${clusters.length > 1 ? `${each.cluster}: ` : ''}${formatName(each)}`,
    )
    const type = exception.hasEnded ? 'fail' : 'skip'
    if (names.length === 0) out.line(['dim', '    no audited workload needs this exception'])
    else out.line('    ', [TYPES[type].style, type], `  ${nameFirst(names, out)}`)
  }
}

function formatName({
  namespace,
  kind,
  name,
}: Pick<AuditedWorkload, 'namespace' | 'kind' | 'name'>): string {
  return [namespace, kind, name].filter(Boolean).join('/')
}

function printUnlisted(out: Printer, { unlisted = [] }: ClusterAudit): void {
  for (const same of grouped(unlisted, ({ type, message }) => `${type} ${message}`).values()) {
    const [{ type, message }] = same
    const resources = same.map(({ resource }) => resource).join(', ')
    out.line('  ', [TYPES[type].style, UNLISTED_LABELS[type]], ['bold', `  ${resources}`])
    out.line(`    ${message}`)
    const policies = new Set(same.flatMap((each) => each.policies))
    out.line(['dim', `    Policies: ${nameFirst([...policies], out)}`])
  }
}

function nameFirst(names: readonly string[], { isVerbose }: Printer): string {
  if (isVerbose || names.length <= MAX_NAMED) return names.join(', ')
  return `${joinFirst(names, MAX_NAMED, numberText)} (--verbose)`
}

/** Without `--verbose`, default deny is only named beside the finding that it would repeat. */
function printFindings(out: Printer, workload: AuditedWorkload): void {
  const shown = workload.findings.filter(
    (each) => out.isVerbose || (needsAction(each) && each.type !== 'not-covered'),
  )
  const isCause = (cause: AuditFinding, { sameCauseAs, type, isNew, pods }: AuditFinding) =>
    sameCauseAs?.includes(cause.policy ?? '') &&
    cause.policyKind === undefined &&
    isDeepStrictEqual([cause.type, cause.isNew, cause.pods], [type, isNew, pods])
  const isRepeat = (finding: AuditFinding) =>
    finding.sameCauseAs?.every((key) =>
      shown.some((each) => each.policy === key && isCause(each, finding)),
    )
  const repeats = out.isVerbose ? [] : shown.filter(isRepeat)
  for (const finding of shown.filter((each) => !repeats.includes(each))) {
    const same = [finding, ...repeats.filter((each) => isCause(finding, each))]
    printFinding(out, workload, finding, [...new Set(same.flatMap(({ policy }) => policy ?? []))])
  }
}

function printFinding(
  out: Printer,
  workload: AuditedWorkload,
  { type, message, images, reasons, pods, isNew }: AuditFinding,
  policies: readonly string[],
): void {
  const note = `${policies.length > 0 ? `  policy ${policies.join(', ')}` : ''}${isNew ? '  (new)' : ''}`
  out.line('  ', [TYPES[type].style, type], ['bold', `  ${formatName(workload)}`], note)
  const references = images.map(getRunningReference)
  // A policy's message often repeats the image, so a digest is printed in full only once.
  const text = message.replace(/@?sha256[:-]([0-9a-f]{64})/g, (digest, hex, at) =>
    `${references}${message.slice(0, at)}`.includes(hex) ? withoutDigests(digest) : digest,
  )
  out.line(`    ${text}`)
  for (const reference of references) out.line(['dim', `    ${reference}`])
  for (const { image, attestor, reason } of mergeReasons(
    reasons.filter((each) => !message.includes(each.reason)),
  )) {
    const about = images.length > 1 ? `${withoutDigests(image)}, ` : ''
    out.line(`      ${about}attestor ${attestor}: ${withoutDigests(reason)}`)
  }
  if (out.isVerbose) for (const pod of pods) out.line(['dim', `    Pod ${pod}`])
  else if (pods.length > 0) out.line(['dim', `    Pods: ${nameFirst(pods, out)}`])
}

function printWarnings(out: Printer, { workloads }: ClusterAudit): void {
  const all = workloads.flatMap((workload) =>
    (workload.warnings ?? []).map((warning) => ({ subject: formatName(workload), ...warning })),
  )
  const print = ({ subject, policy, message, fix }: (typeof all)[number]) => {
    const note = policy === undefined ? '' : `  policy ${policy}`
    out.line('  ', ['yellow', 'warning'], ['bold', `  ${subject}`], note)
    out.line(`    ${message}`)
    out.line(`    To fix it, ${fix}`)
  }
  // One policy or exception can cause these warnings for every workload.
  const isShared = ({ type }: (typeof all)[number]) =>
    type === 'lost-in-outage' || type === 'exception-ends'
  for (const same of grouped(all.filter(isShared), ({ message, fix }) => message + fix).values()) {
    const [first] = same
    const names = same.map(({ subject }) => subject)
    const count = first.type === 'lost-in-outage' ? `${counted(same.length, 'workload')} ` : ''
    const message = `${count}${first.message}`
    print({ ...first, subject: nameFirst(names, out), policy: undefined, message })
  }
  // One job that has stopped causes this warning for every workload, each with its own time.
  const timed = all.filter(({ type }) => type === 'time-runs-out').sort(compareEnds)
  out.list(timed, MAX_NAMED, '  ', (each) => print({ ...each, policy: undefined }))
  const isListed = ({ type }: (typeof all)[number]) =>
    type === 'time-runs-out' || type.startsWith('unchecked-')
  for (const each of all) if (!isListed(each) && !isShared(each)) print(each)
  // One registry that does not answer would otherwise fill the screen.
  const unchecked = all.filter(({ type }) => type.startsWith('unchecked-'))
  out.list(unchecked, MAX_NAMED, '  ', print)
}

function printSummary(out: Printer, report: AuditReport): void {
  const { clusters, isWhatIf, exceptions, policies } = report
  const workloads = clusters.flatMap((cluster) => cluster.workloads)
  const count = (test: (finding: AuditFinding) => boolean) =>
    workloads.filter(({ findings }) => findings.some(test)).length
  const isOld = (finding: AuditFinding) =>
    finding.type !== 'not-covered' && finding.type !== 'skip' && !needsAction(finding)
  const types = Object.entries(TYPES).filter(([type]) => type !== 'skip' || exceptions.length > 0)
  const parts = types.map(([type, { summary }]) => {
    const newly = isWhatIf && (type === 'fail' || type === 'cannot-restart') ? 'newly ' : ''
    return `${numberText(count((each) => each.type === type && !isOld(each)))} ${newly}${summary}`
  })
  const unread = clusters.filter(({ error }) => error !== undefined).length
  const noun = workloads.some(({ pods, isIdle }) => pods.length === 0 && !isIdle)
    ? 'object'
    : 'workload'
  const where = `${counted(workloads.length, noun)} in ${counted(clusters.length - unread, 'cluster')}`
  out.line(['bold', `${where}: ${parts.join(', ')}`])
  const old = count(isOld)
  if (old > 0)
    out.line(`${counted(old, noun)} with findings that are not new (--verbose lists them)`)
  const warned = workloads.filter(({ warnings }) => warnings).map(formatName)
  if (warned.length > 0)
    out.line([
      'yellow',
      `${counted(warned.length, 'workload')} with a warning: ${nameFirst(warned, out)}`,
    ])
  const unlisted = clusters.flatMap((cluster) => cluster.unlisted ?? []).length
  if (unlisted > 0) out.line(`${counted(unlisted, 'resource')} could not be listed`)
  const unknown = policies.filter((each) => each.hasUnknownEffect).map(({ key }) => key)
  if (unknown.length > 0) {
    const line = `Policies whose effect is unknown: ${nameFirst(unknown, out)}`
    out.line([
      TYPES.unknown.style,
      `${line}; to try a request against them, see \`countersign simulate --help\``,
    ])
  }
  const unused = clusters.flatMap(({ unusedPolicies = [] }) => unusedPolicies)
  const names = [...new Set(unused.map(({ key }) => key))]
  if (names.length > 0) {
    const where = clusters.length > 1 ? ' in at least one cluster' : ''
    out.line(['yellow', `Policies that cover nothing${where}: ${nameFirst(names, out)}`])
  }
  const unchecked = clusters
    .filter(({ uncheckedImages }) => uncheckedImages)
    .map(({ name }) => name)
  if (clusters.length > 1 && unchecked.length > 0)
    out.line(['yellow', `Clusters with unchecked images: ${nameFirst(unchecked, out)}`])
  const bare = clusters.filter(({ webhooks }) => webhooks === 'missing').length
  if (bare > 0) out.line(['red', `${counted(bare, 'cluster')} without webhooks`])
  if (unread > 0) out.line(['red', `${counted(unread, 'cluster')} could not be audited`])
}
