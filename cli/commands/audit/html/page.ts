import { getHeading, listLines } from '#cli/common/lets-in/render.ts'
import { packageVersion } from '#cli/common/package.ts'
import { describeRest } from '#shared/listing.ts'
import { counted, numberText } from '#shared/numbers.ts'
import { printable } from '#shared/text.ts'
import {
  describeNative,
  describeUnforeseen,
  describeUnlisted,
} from '#shared/tools/fleet/audit/blind-spots.ts'
import { describeCovered, describeEnd } from '#shared/tools/fleet/audit/exceptions.ts'
import type { LetsIn } from '#shared/tools/fleet/audit/lets-in.ts'
import { describeUnused } from '#shared/tools/fleet/audit/policy-coverage.ts'
import type { AuditedPolicy, AuditReport, ClusterAudit } from '#shared/tools/fleet/audit/report.ts'
import { describeWarnings } from '#shared/tools/fleet/audit/warnings.ts'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { getStatusLabel } from '#shared/tools/fleet/status/table.ts'
import { grouped } from '#shared/tools/grouped.ts'
import {
  renderFindingsPage,
  type WorkloadFinding,
} from '#shared/tools/reports/html/drill-down/workloads.ts'
import { renderMasthead, renderTime } from '#shared/tools/reports/html/page.ts'
import {
  renderCard,
  renderChips,
  renderFigure,
  renderTable,
  renderTiles,
} from '#shared/tools/reports/html/summary.ts'
import { html, type Markup, renderList } from '#shared/tools/reports/html/template.ts'
import { KINDS, listFindings } from './findings.ts'
import { IMAGES_STYLE, renderImages, renderUnchecked } from './images.ts'
import { renderStatus, STATUS_STYLE } from './status.ts'
import { renderOutageForecast } from './verified-list.ts'

type Findings = readonly WorkloadFinding[]

const OUTCOMES = {
  0: { title: 'Nothing to fix', tone: 'passed' },
  1: { title: 'Findings', tone: 'failed' },
  2: { title: 'Incomplete', tone: 'undecided' },
} as const

const STYLE =
  '#clusters .figure { width: 115px; } @container (width < 820px) { #clusters .figure { width: auto; } }'
const advice = 'Use -o json to list them all.'

/** Renders an audit as a self-contained page. A dump has no `status`. */
export function renderPage(report: AuditReport, status?: StatusReport): Iterable<string> {
  const findings = listFindings(report)
  const title = `${getOutcome(report, status).title}: ${describeScope(report)} · countersign audit`
  const statuses = listStatuses(report)
  const tiles = statuses.map((kind) => ({ ...kind, count: countOf(findings, kind) }))
  const renderBody = (drillDown: Markup | undefined) =>
    html`${renderMasthead('audit', renderTime(report.time))}
    <main class="report">
      ${report.letsIn && renderLetsIn(report.letsIn)}
      ${status && renderStatus(status)}
      ${renderOutcome(report, findings, status)}
      ${renderTiles(tiles)}
      ${renderImages(report)}
      ${report.isWhatIf && renderNew(report, findings)}
      ${drillDown}
      ${renderUnchecked(report)}
      ${renderClusters(report, findings)}
      ${renderAttestors(report)}
      ${renderExceptions(report)}${renderOutageForecast(report)}
    </main>`
  const head = {
    title,
    version: packageVersion(),
    style: `${STYLE} ${STATUS_STYLE} ${IMAGES_STYLE}`,
  }
  return renderFindingsPage(head, statuses, findings, renderBody)
}

function listStatuses({ exceptions }: AuditReport) {
  return Object.values(KINDS).filter((kind) => kind !== KINDS.skip || exceptions.length > 0)
}

/** Under `--policies`, exit code 0 says only that the other policies break nothing more. */
function getOutcome(
  { exitCode, isWhatIf, clusters }: AuditReport,
  status: StatusReport | undefined,
) {
  const isOpen =
    clusters.some(({ uncheckedImages }) => uncheckedImages) ||
    status?.clusters.some((each) => getStatusLabel(each) !== 'protected')
  if (exitCode === 0 && !isWhatIf && isOpen) return { title: 'No findings', tone: 'passed' }
  return isWhatIf && exitCode === 0
    ? { title: 'Nothing newly fails', tone: 'passed' }
    : OUTCOMES[exitCode]
}

function countOf(findings: Findings, status: WorkloadFinding['status']): number {
  return findings.filter((finding) => finding.status === status).length
}

function describeScope({ clusters }: AuditReport): string {
  const read = clusters.filter(({ error }) => error === undefined).length
  const pods = clusters.reduce((sum, cluster) => sum + cluster.pods, 0)
  const objects = clusters.reduce((sum, cluster) => sum + (cluster.objects ?? 0), 0)
  const idle = clusters.flatMap(({ workloads }) => workloads.filter(({ isIdle }) => isIdle)).length
  const others = [
    idle > 0 ? `${objects > 0 ? ',' : ' and'} ${counted(idle, 'workload')} without Pods` : '',
    objects > 0 ? ` and ${counted(objects, 'other object')}` : '',
  ].join('')
  return `${counted(pods, 'Pod')}${others} in ${read < clusters.length ? `${read} of ` : ''}${counted(clusters.length, 'cluster')}`
}

function renderOutcome(report: AuditReport, findings: Findings, status?: StatusReport): Markup {
  const { title, tone } = getOutcome(report, status)
  const skipped = report.policies.filter((each) => each.skipped && !each.hasUnknownEffect)
  const unknown = report.policies.filter((each) => each.hasUnknownEffect)
  const renderSkipped = ({ key, skipped }: AuditedPolicy) =>
    printable(`Policy ${key} is not audited: ${skipped}`)
  const unread = report.clusters.filter(({ error }) => error !== undefined)
  const renderUnread = ({ name, error = '' }: ClusterAudit) =>
    html`<b>${printable(name)} could not be read:</b> ${printable(error)}`
  return html`<section class="verdict ${tone}">
    <header>
      <h2>${title}</h2>
      <p>${counted(findings.length, 'finding')} for ${describeScope(report)} (exit code ${report.exitCode})</p>
    </header>
    ${renderList('unread', unread, renderUnread)}
    ${renderList('unread', unknown, renderSkipped)}
    ${renderList('unread', describeUnlisted(report), (line) => printable(`In ${line}`))}
    ${renderList('unread', listByCluster(report, describeUnused), (line) => printable(line, 1000))}
    ${renderList('unread', listByCluster(report, describeWarnings), (line) => printable(line, 1000))}
    ${renderList('muted', listByCluster(report, describeNative), (line) => printable(line, 1000))}
    ${renderList('muted', describeUnforeseen(report), (line) => line)}
    ${renderList('muted', skipped, renderSkipped)}
  </section>`
}

/**
 * Returns one sentence for each distinct line of `describe`, shared by all clusters with that line.
 */
function listByCluster({ clusters }: AuditReport, describe: (cluster: ClusterAudit) => string[]) {
  const said = clusters.flatMap((cluster) => describe(cluster).map((line) => ({ cluster, line })))
  return [...grouped(said, ({ line }) => line)].map(([line, same]) => {
    const [{ cluster }] = same
    const others = same.length > 1 ? ` ${describeRest(same.length - 1, numberText)}` : ''
    return `In cluster ${cluster.name}${others}, ${line}`
  })
}

function renderLetsIn(letsIn: LetsIn): Markup {
  const items = listLines(letsIn).map(
    ({ label, text }) => html`<li><b>${label}</b> ${printable(text)}</li>`,
  )
  const note = "The proposed files are compared with the project's own."
  return renderCard(
    'lets-in',
    getHeading(letsIn),
    note,
    items.length > 0 && html`<ul>${items}</ul>`,
  )
}

function renderNew({ exitCode }: AuditReport, findings: Findings): Markup {
  const added = findings.filter(({ isNew }) => isNew)
  const byPolicy = [...grouped(added, ({ policy }) => policy ?? '(no policy)')]
  const note = [
    `These policies give ${counted(added.length, 'finding')} that the project's current policies do not report, or report without denying.`,
    exitCode === 2 ? 'There may be more, because the audit is incomplete.' : '',
  ]
  const chips = renderChips(
    'changed',
    byPolicy.map(([policy, some]) => [policy, some.length]),
  )
  return renderCard('new', 'New under --policies', note.join(' '), added.length > 0 && chips)
}

/** Lists the clusters that could not be read first, then those with the most severe findings. */
function renderClusters(report: AuditReport, findings: Findings): Markup {
  const statuses = listStatuses(report)
  const byCluster = grouped(findings, ({ cluster }) => cluster)
  const rows = report.clusters
    .map((cluster) => ({
      ...cluster,
      counts: statuses.map((status) => countOf(byCluster.get(cluster.name) ?? [], status)),
    }))
    .sort(
      (a, b) =>
        Number(b.error !== undefined) - Number(a.error !== undefined) ||
        (b.counts.map((count, at) => count - (a.counts[at] ?? 0)).find(Boolean) ?? 0),
    )
  const columns = ['Cluster', 'Pods', 'Workloads', ...statuses.map(({ label }) => label)]
  const cells = ({ name, error, pods, workloads, counts }: (typeof rows)[number]) => {
    const heading = html`<th scope="row">${printable(name)}</th>`
    // Zeros would make such a cluster look clean.
    if (error !== undefined) {
      return html`${heading}<td class="figure undecided" colspan="${columns.length - 1}">Could not be read</td>`
    }
    return html`${heading}
      ${renderFigure('Pods', numberText(pods))}${renderFigure('Workloads', numberText(workloads.filter((each) => each.pods.length > 0 || each.isIdle).length))}
      ${statuses.map(({ label, tone }, at) => renderFigure(label, numberText(counts[at] ?? 0), counts[at] ? tone : 'none'))}`
  }
  const table = renderTable({ columns, rows, cells, advice })
  return renderCard('clusters', 'Clusters', 'The findings in each cluster.', table)
}

function renderExceptions({ exceptions }: AuditReport): Markup | false {
  if (exceptions.length === 0) return false
  const table = renderTable({
    columns: ['Exception', 'Covers', 'Workloads'],
    rows: exceptions,
    cells: (each) =>
      html`<th scope="row">${printable(each.name)} <span class="muted">of ${printable(each.policies.join(', '))}, ${describeEnd(each)}</span></th>
        <td>${printable(describeCovered(each))}</td>${renderFigure('Workloads', numberText(each.workloads.length))}`,
    advice,
  })
  const note = 'What each exception covers, and how many workloads depend on it.'
  return renderCard('exceptions', 'Exceptions', note, table)
}

function renderAttestors({ attestors, exitCode }: AuditReport): Markup | false {
  if (attestors.length === 0) return false
  const note = [
    'How many digests each attestor verifies, and how many of them no other attestor does.',
    exitCode === 2 ? 'The audit is incomplete, so more images may depend on an attestor.' : '',
  ]
  const table = renderTable({
    columns: ['Attestor', 'Verifies', 'Verifies alone'],
    rows: attestors
      .toSorted((a, b) => b.alone - a.alone || b.images - a.images)
      .flatMap(({ versions = [], ...use }) => [
        use,
        ...versions.map(({ version, ...counts }) => ({
          ...use,
          ...counts,
          attestor: `${use.attestor}, version ${version}`,
        })),
      ]),
    cells: ({ policy, attestor, images, alone }) =>
      html`<th scope="row">${printable(attestor)} <span class="muted">of ${printable(policy)}</span></th>
        ${renderFigure('Verifies', numberText(images))}${renderFigure('Verifies alone', numberText(alone), alone > 0 ? 'changed' : '')}`,
    advice,
  })
  return renderCard('attestors', 'Attestors', note.join(' '), table)
}
