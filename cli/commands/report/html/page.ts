import { packageVersion } from '#cli/common/package.ts'
import { MAX_TALLIED_NAMES } from '#shared/limits/events.ts'
import { counted, numberText } from '#shared/numbers.ts'
import { renderFindingsPage } from '#shared/tools/reports/html/drill-down/workloads.ts'
import { renderMasthead } from '#shared/tools/reports/html/page.ts'
import { renderTiles } from '#shared/tools/reports/html/summary.ts'
import { html, type Markup, renderList } from '#shared/tools/reports/html/template.ts'
import type { FoldOptions } from '../fold.ts'
import { renderChart } from './chart.ts'
import { OUTCOMES, sumCounts } from './counts.ts'
import { STATUSES } from './findings.ts'
import { formatTime, LABELS, shorten } from './parts.ts'
import { STYLE } from './style.ts'
import { renderAudit, renderCounts, renderRegistries } from './tables.ts'
import type { Tally } from './tally.ts'
import type { Timeline } from './timeline.ts'

/** Renders a self-contained page. Only the search and the groups need its script. */
export function renderPage(
  tally: Tally,
  filters: FoldOptions,
  gaps: readonly string[],
): Iterable<string> {
  const { total, timeline, findings } = tally
  const reviews = sumCounts(total)
  const title = `${numberText(total.denied + total.undecided)} of ${counted(reviews, 'review')} denied · countersign report`
  const period = reviews > 0 && formatPeriod(timeline)
  const about = [period, ...describeFilters(filters)].filter(Boolean).join(' · ')
  const isFull = [findings, tally.policies, tally.clusters].some((rows) => rows.isFull)
  const missing = isFull ? [...gaps, TOO_MANY] : gaps
  const renderBody = (
    drillDown: Markup | undefined,
  ) => html`${renderMasthead('report', html`<p class="muted">${about}</p>`)}
    <main class="report">
      ${missing.length > 0 && renderNotice('Incomplete', missing)}
      ${reviews > 0 ? renderSections(tally, drillDown) : renderNotice('No reviews', [NO_REVIEWS])}
    </main>`
  const head = { title, version: packageVersion(), style: STYLE }
  return renderFindingsPage(head, Object.values(STATUSES), findings.list(), renderBody)
}

const TOO_MANY = `The log has more findings or names than the page can list (${numberText(MAX_TALLIED_NAMES)}). The totals count them all. Narrow the report with --since, --cluster or --policy.`

const NO_REVIEWS =
  'No review matches. Verdicts are in the log of the validate function, and dry runs are left out.'

function renderSections(tally: Tally, drillDown: Markup | undefined): Markup {
  return html`${renderTotals(tally)}
    ${renderChart(tally.timeline)}
    ${renderAudit(tally)}
    ${drillDown}
    ${renderCounts('Policy', 'The results of each policy for the reviews that it matched.', tally.policies)}
    ${renderCounts('Cluster', 'The verdicts in each cluster.', tally.clusters)}
    ${renderRegistries(tally)}
    <p class="muted">A review is one call of a validating webhook or of MutatingPolicies, or one image review. A finding is one policy's result for an object or for one of its images, with its last message; the workload may have been fixed since. A signed sidecar is not listed with its denied Pod. Dry runs are left out, and the mutate phase is used only for registry times. Results that events.include leaves out of the log are missing.</p>`
}

function renderTotals({ total }: Tally): Markup {
  const reviews = sumCounts(total)
  const share = (count: number) => {
    const percent = (100 * count) / reviews
    if (count > 0 && percent < 0.1) return 'under 0.1%'
    return count < reviews && percent > 99.9 ? 'over 99.9%' : `${Number(percent.toFixed(1))}%`
  }
  return renderTiles(
    OUTCOMES.map((each) => ({
      label: LABELS[each],
      tone: each,
      count: total[each],
      note: `${share(total[each])} of ${counted(reviews, 'review')}`,
    })),
  )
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
    policies !== undefined && `counting only the results of ${policies.join(', ')}`,
    admittedOnly === true && 'admitted requests only',
  ]
}
