import { packageVersion } from '#cli/common/package.ts'
import { counted, numberText } from '#shared/apiserver/display/numbers.ts'
import { renderFrame, renderMasthead } from '#shared/reports/html/page.ts'
import { html, type Markup, renderList } from '#shared/reports/html/template.ts'
import type { FoldOptions } from '../fold.ts'
import { renderChart } from './chart.ts'
import { OUTCOMES, sumCounts } from './counts.ts'
import { formatTime, LABELS, shorten } from './parts.ts'
import { STYLE } from './style.ts'
import { renderAudit, renderCounts, renderDenied, renderRegistries } from './tables.ts'
import type { Tally } from './tally.ts'
import type { Timeline } from './timeline.ts'

/** Renders a self-contained page without a script. */
export function renderPage(tally: Tally, filters: FoldOptions, gaps: readonly string[]): string {
  const { total, timeline } = tally
  const reviews = sumCounts(total)
  const title = `${numberText(total.denied + total.undecided)} of ${counted(reviews, 'review')} denied · countersign report`
  const period = reviews > 0 && formatPeriod(timeline)
  const about = [period, ...describeFilters(filters)].filter(Boolean).join(' · ')
  const body = html`${renderMasthead('report', html`<p class="muted">${about}</p>`)}
    <main class="report">
      ${gaps.length > 0 && renderNotice('Incomplete', gaps)}
      ${reviews > 0 ? renderSections(tally) : renderNotice('No reviews', [NO_REVIEWS])}
    </main>`
  return renderFrame({ title, version: packageVersion(), style: STYLE }, body)
}

const NO_REVIEWS =
  'No review matches. Verdicts are in the log of the validate function, and dry runs are left out.'

function renderSections(tally: Tally): Markup {
  return html`${renderTiles(tally)}
    ${renderChart(tally.timeline)}
    ${renderDenied(tally)}
    ${renderAudit(tally)}
    ${renderCounts('Policy', 'The results of each policy for the reviews that it matched.', tally.policies)}
    ${renderCounts('Cluster', 'The verdicts in each cluster.', tally.clusters)}
    ${renderCounts('Image', 'A finding is attributed to the images that caused it, so a signed sidecar is not listed as denied with its Pod.', tally.images, { ...LABELS, admitted: 'Not the cause' })}
    ${renderRegistries(tally)}
    <p class="muted">A review is one call of a validating webhook, or one image review. Dry runs are left out, and the mutate phase is used only for registry times. Results that events.include leaves out of the log are missing.</p>`
}

function renderTiles({ total }: Tally): Markup {
  const reviews = sumCounts(total)
  const share = (count: number) => {
    const percent = (100 * count) / reviews
    if (count > 0 && percent < 0.1) return 'under 0.1%'
    return count < reviews && percent > 99.9 ? 'over 99.9%' : `${Number(percent.toFixed(1))}%`
  }
  return html`<ul class="tiles">
    ${OUTCOMES.map(
      (each) => html`<li class="card ${each}">
        <span>${LABELS[each]}</span><b>${numberText(total[each])}</b>
        <span class="muted">${share(total[each])} of ${counted(reviews, 'review')}</span>
      </li>`,
    )}
  </ul>`
}

function formatPeriod({ first, last }: Timeline): string {
  const day = `${formatTime(first, 'day')} `
  return `${formatTime(first, 'second')} to ${formatTime(last, 'second').replace(day, '')} UTC`
}

function renderNotice(title: string, lines: readonly string[]): Markup {
  return html`<section class="verdict warned"><h2>${title}</h2>${renderList('lines', lines, shorten)}</section>`
}

function describeFilters({
  since,
  clusters,
  policies,
  admittedOnly,
}: FoldOptions): (string | false)[] {
  return [
    since !== undefined && `since ${formatTime(since)}`,
    clusters !== undefined && `only ${clusters.join(', ')}`,
    policies !== undefined && `as if there were no policy but ${policies.join(', ')}`,
    admittedOnly === true && 'admitted requests only',
  ]
}
