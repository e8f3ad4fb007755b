import { counted, numberText } from '#shared/apiserver/display/numbers.ts'
import { html, type Markup } from '#shared/apiserver/display/page/html.ts'
import { OUTCOMES, type OutcomeCounts, type Rows, totalOf } from './counts.ts'
import { card, figure, LABELS, percentOf, shown, table, timeText } from './parts.ts'
import type { FailingWorkload, Tally } from './tally.ts'

/** Policies above the table of workloads. */
const SOME = 12

/** Outcomes by policy, cluster or image, worst first. */
export function countsView(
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
        html`<i class="${each}" style="width:${percentOf(counts[each], totalOf(counts))}"></i>`,
    )
    return html`<th scope="row">${shown(name)}<span class="meter">${shares}</span></th>
      ${OUTCOMES.map((each) => figure(labels[each], numberText(counts[each]), counts[each] > 0 ? each : 'none'))}`
  }
  const columns = [noun, ...OUTCOMES.map((each) => labels[each])]
  const body = sorted.length > 0 && table({ columns, rows: sorted, cells, isFull: rows.isFull })
  return card(noun.toLowerCase(), `By ${noun.toLowerCase()}`, note, body)
}

/** Says nothing if no review was denied. */
export function deniedView({ denied }: Tally): Markup | false {
  if (denied.named.size === 0) return false
  const note =
    'As cluster/namespace/kind/name, with the last message of each policy. A workload may have been fixed since.'
  return card('denied', 'Denied workloads', note, workloadTable(denied, 'denied'))
}

export function auditView({ audited, wouldDeny, wouldDenyBy }: Tally): Markup {
  const title = 'If Audit became Deny'
  if (wouldDeny === 0) {
    const note =
      'Nothing more would be denied: no review in this log was admitted only by Audit, Warn or audit mode.'
    return card('audit', title, note, false)
  }
  const note = `${counted(wouldDeny, 'more review')} would have been denied. Audit, Warn or audit mode admitted them. An update that brings no new image may pass even under Deny, and a workload may have been fixed since.`
  const policies = [...wouldDenyBy.named].sort(([, a], [, b]) => b.reviews - a.reviews)
  const badges = policies
    .slice(0, SOME)
    .map(([name, { reviews }]) => html`<li>${shown(name)} <b>${numberText(reviews)}</b></li>`)
  return card(
    'audit',
    title,
    note,
    html`<ul class="chips warned">${badges}${policies.length > SOME && html`<li>and ${numberText(policies.length - SOME)} more</li>`}</ul>
      ${workloadTable(audited, 'warned')}`,
  )
}

function workloadTable(workloads: Rows<FailingWorkload>, tone: 'denied' | 'warned'): Markup {
  return table({
    columns: ['Workload', 'Reviews', 'Last seen'],
    rows: [...workloads.named.values()].sort((a, b) => b.reviews - a.reviews || b.time - a.time),
    cells: (row) => html`${workloadCell(row)}
      ${figure('Reviews', numberText(row.reviews), tone)}${figure('Last seen', timeText(row.time))}`,
    isFull: workloads.isFull,
  })
}

function workloadCell({ workload, last, message, images, imageCount }: FailingWorkload): Markup {
  const { policy = '', status, operation, action, mode } = last
  const by = mode === 'audit' ? 'audit mode' : action === 'warn' ? 'Warn' : 'Audit'
  const imageLines = images.map(
    ({ image, reasons }) => html`<p><code class="muted">${shown(image)}</code></p>
      ${reasons.map((reason) => html`<p class="reason muted">${reason}</p>`)}`,
  )
  return html`<th scope="row">
      <b>${shown(workload)}</b> ${action !== 'deny' && html`<span class="badge warned">${by}</span>`}
      ${status === 'error' && html`<span class="badge undecided">error</span>`}
      ${operation === 'UPDATE' && html`<span class="badge skipped">update</span>`}
      <p>${shown(policy)}${message !== '' && `: ${message}`}</p>
      ${imageLines}
      ${imageCount > images.length && html`<p class="muted">and ${counted(imageCount - images.length, 'more image')}</p>`}
    </th>`
}

export function registriesView({ registries: { called, verified } }: Tally): Markup {
  const times = called.isEmpty ? verified : called
  const rows = times.slowestFirst()
  const title = 'Slowest registries'
  if (times.isEmpty) {
    const note =
      'No review in this log asked a registry. With seals that happens in the mutate function: give its log as well.'
    return card('registries', title, note, false)
  }
  const which = called.isEmpty
    ? 'verified an image live (no decision line says which reviews called a registry)'
    : 'called a registry'
  const left = `Left out: ${counted(times.unattributed, 'review')} whose images are not all in one registry.`
  const note = `The log has no time for single calls. These are the times of whole reviews that ${which}, by the registry of their images. They include key services, policies and cold starts. ${times.unattributed > 0 ? left : ''}`
  const longest = rows[0]?.p95 ?? 0
  const ms = (value: number) => `${numberText(value)} ms`
  const body = table({
    columns: ['Registry', 'Reviews', 'Median', '95th percentile', 'Slowest'],
    rows,
    cells: ({ registry, reviews, median, p95, max }) =>
      html`<th scope="row">${shown(registry)}<span class="meter"><i class="changed" style="width:${percentOf(p95, longest)}"></i></span></th>
        ${figure('Reviews', numberText(reviews))}${figure('Median', ms(median))}
        ${figure('95th percentile', ms(p95), 'changed')}${figure('Slowest', ms(max))}`,
  })
  return card('registries', title, note, rows.length > 0 && body)
}
