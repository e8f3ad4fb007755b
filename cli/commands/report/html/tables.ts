import { counted, numberText } from '#shared/apiserver/display/numbers.ts'
import { html, type Markup } from '#shared/reports/html/template.ts'
import { OUTCOMES, type OutcomeCounts, type Rows, sumCounts } from './counts.ts'
import {
  formatPercent,
  formatTime,
  LABELS,
  renderCard,
  renderFigure,
  renderTable,
  shorten,
} from './parts.ts'
import type { FailingWorkload, Tally } from './tally.ts'

/** How many policies are listed above the table of workloads. */
const SOME = 12

/** Outcomes by policy, cluster or image, worst first. */
export function renderCounts(
  noun: string,
  note: string,
  rows: Rows<OutcomeCounts>,
  labels = LABELS,
): Markup {
  const refused = ({ denied, undecided }: OutcomeCounts) => denied + undecided
  const sorted = [...rows.named].sort(
    ([name, a], [other, b]) =>
      refused(b) - refused(a) ||
      b.warned - a.warned ||
      b.admitted - a.admitted ||
      (name < other ? -1 : 1),
  )
  const cells = ([name, counts]: [string, OutcomeCounts]) => {
    const shares = OUTCOMES.filter((each) => counts[each] > 0).map(
      (each) =>
        html`<i class="${each}" style="width:${formatPercent(counts[each], sumCounts(counts))}"></i>`,
    )
    return html`<th scope="row">${shorten(name)}<span class="meter">${shares}</span></th>
      ${OUTCOMES.map((each) => renderFigure(labels[each], numberText(counts[each]), counts[each] > 0 ? each : 'none'))}`
  }
  const columns = [noun, ...OUTCOMES.map((each) => labels[each])]
  const body =
    sorted.length > 0 && renderTable({ columns, rows: sorted, cells, isFull: rows.isFull })
  return renderCard(noun.toLowerCase(), `By ${noun.toLowerCase()}`, note, body)
}

/** Returns false if no review was denied. */
export function renderDenied({ denied }: Tally): Markup | false {
  if (denied.named.size === 0) return false
  const note =
    'As cluster/namespace/kind/name, with the last message of each policy. A workload may have been fixed since.'
  return renderCard('denied', 'Denied workloads', note, renderWorkloadTable(denied, 'denied'))
}

export function renderAudit({ audited, wouldDeny, wouldDenyBy }: Tally): Markup {
  const title = 'If Audit became Deny'
  if (wouldDeny === 0) {
    const note =
      'Nothing more would be denied: no review in this log was admitted only by Audit, Warn or audit mode.'
    return renderCard('audit', title, note, false)
  }
  const note = `${counted(wouldDeny, 'more review')} would have been denied. Audit, Warn or audit mode admitted them. An update that brings no new image may pass even under Deny, and a workload may have been fixed since.`
  const policies = [...wouldDenyBy.named].sort(([, a], [, b]) => b.reviews - a.reviews)
  const badges = policies
    .slice(0, SOME)
    .map(([name, { reviews }]) => html`<li>${shorten(name)} <b>${numberText(reviews)}</b></li>`)
  return renderCard(
    'audit',
    title,
    note,
    html`<ul class="chips warned">${badges}${policies.length > SOME && html`<li>and ${numberText(policies.length - SOME)} more</li>`}</ul>
      ${renderWorkloadTable(audited, 'warned')}`,
  )
}

function renderWorkloadTable(workloads: Rows<FailingWorkload>, tone: 'denied' | 'warned'): Markup {
  return renderTable({
    columns: ['Workload', 'Reviews', 'Last seen'],
    rows: [...workloads.named.values()].sort((a, b) => b.reviews - a.reviews || b.time - a.time),
    cells: (row) => html`${renderWorkloadCell(row)}
      ${renderFigure('Reviews', numberText(row.reviews), tone)}${renderFigure('Last seen', formatTime(row.time))}`,
    isFull: workloads.isFull,
  })
}

function renderWorkloadCell({
  workload,
  last,
  message,
  images,
  imageCount,
}: FailingWorkload): Markup {
  const { policy = '', status, operation, action, mode } = last
  const by = mode === 'audit' ? 'audit mode' : action === 'warn' ? 'Warn' : 'Audit'
  const imageLines = images.map(
    ({ image, reasons }) => html`<p><code class="muted">${shorten(image)}</code></p>
      ${reasons.map((reason) => html`<p class="reason muted">${reason}</p>`)}`,
  )
  return html`<th scope="row">
      <b>${shorten(workload)}</b> ${action !== 'deny' && html`<span class="badge warned">${by}</span>`}
      ${status === 'error' && html`<span class="badge undecided">error</span>`}
      ${operation === 'UPDATE' && html`<span class="badge skipped">update</span>`}
      <p>${shorten(policy)}${message !== '' && `: ${message}`}</p>
      ${imageLines}
      ${imageCount > images.length && html`<p class="muted">and ${counted(imageCount - images.length, 'more image')}</p>`}
    </th>`
}

export function renderRegistries({ registries: { called, verified } }: Tally): Markup {
  const times = called.isEmpty ? verified : called
  const rows = times.slowestFirst()
  const title = 'Slowest registries'
  if (times.isEmpty) {
    const note =
      'No review in this log called a registry. With seals that happens in the mutate function: give its log as well.'
    return renderCard('registries', title, note, false)
  }
  const which = called.isEmpty
    ? 'verified an image live (no decision line says which reviews called a registry)'
    : 'called a registry'
  const left = `Left out: ${counted(times.unattributed, 'review')} whose images are not all in one registry.`
  const note = `The log has no time for single calls. These are the times of whole reviews that ${which}, by the registry of their images. They include key services, policies and cold starts. ${times.unattributed > 0 ? left : ''}`
  const longest = rows[0]?.p95 ?? 0
  const ms = (value: number) => `${numberText(value)} ms`
  const body = renderTable({
    columns: ['Registry', 'Reviews', 'Median', '95th percentile', 'Slowest'],
    rows,
    cells: ({ registry, reviews, median, p95, max }) =>
      html`<th scope="row">${shorten(registry)}<span class="meter"><i class="changed" style="width:${formatPercent(p95, longest)}"></i></span></th>
        ${renderFigure('Reviews', numberText(reviews))}${renderFigure('Median', ms(median))}
        ${renderFigure('95th percentile', ms(p95), 'changed')}${renderFigure('Slowest', ms(max))}`,
  })
  return renderCard('registries', title, note, rows.length > 0 && body)
}
