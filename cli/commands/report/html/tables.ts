import { counted, numberText } from '#shared/numbers.ts'
import {
  renderCard,
  renderChips,
  renderFigure,
  renderTable,
} from '#shared/tools/reports/html/summary.ts'
import { html, type Markup } from '#shared/tools/reports/html/template.ts'
import { OUTCOMES, type OutcomeCounts, type Rows, sumCounts } from './counts.ts'
import { formatPercent, LABELS, shorten } from './parts.ts'
import type { Tally } from './tally.ts'

const advice = 'Narrow the report with --since, --cluster or --policy, or use -o csv.'

/** Outcomes by policy or cluster, worst first. */
export function renderCounts(noun: string, note: string, rows: Rows<OutcomeCounts>): Markup {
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
      ${OUTCOMES.map((each) => renderFigure(LABELS[each], numberText(counts[each]), counts[each] > 0 ? each : 'none'))}`
  }
  const columns = [noun, ...OUTCOMES.map((each) => LABELS[each])]
  const body = sorted.length > 0 && renderTable({ columns, rows: sorted, cells, advice })
  return renderCard(noun.toLowerCase(), `By ${noun.toLowerCase()}`, note, body)
}

export function renderAudit({ wouldDeny, wouldDenyBy }: Tally): Markup {
  const title = 'If Audit became Deny'
  if (wouldDeny === 0) {
    const note =
      'Nothing more would be denied: no review in this log was admitted only by Audit, Warn or audit mode.'
    return renderCard('audit', title, note, false)
  }
  const note = `${counted(wouldDeny, 'more review')} would have been denied. Audit, Warn or audit mode admitted them. An update that brings no new image, or changes nothing that a policy reads, may pass even under Deny, and a workload may have been fixed since. The findings marked "would be denied" name the workloads.`
  const policies = [...wouldDenyBy.named].map(([name, { reviews }]) => [name, reviews] as const)
  return renderCard('audit', title, note, renderChips('warned', policies))
}

export function renderRegistries({ registries: { called, verified } }: Tally): Markup {
  const times = called.isEmpty ? verified : called
  const rows = times.slowestFirst()
  const title = 'Slowest registries'
  if (times.isEmpty) {
    const note =
      'No review in this log called a registry. The mutate function usually makes those calls, so pass its log as well.'
    return renderCard('registries', title, note, false)
  }
  const which = called.isEmpty
    ? 'verified an image without a cache (this log does not say which reviews called a registry)'
    : 'called a registry'
  const left = `Left out: ${counted(times.unattributed, 'review')} whose images are not all in one registry.`
  const note = `The log has no time for single calls. These are the times of whole reviews that ${which}, by the registry of their images. They include key services, policies and cold starts. ${times.unattributed > 0 ? left : ''}`
  const longest = rows[0]?.p95 ?? 0
  const ms = (value: number) => `${numberText(value)} ms`
  const body = renderTable({
    columns: ['Registry', 'Reviews', 'Median', '95th percentile', 'Slowest'],
    rows,
    advice,
    cells: ({ registry, reviews, median, p95, max }) =>
      html`<th scope="row">${shorten(registry)}<span class="meter"><i class="changed" style="width:${formatPercent(p95, longest)}"></i></span></th>
        ${renderFigure('Reviews', numberText(reviews))}${renderFigure('Median', ms(median))}
        ${renderFigure('95th percentile', ms(p95), 'changed')}${renderFigure('Slowest', ms(max))}`,
  })
  return renderCard('registries', title, note, rows.length > 0 && body)
}
