import { packageVersion } from '#cli/common/package.ts'
import { counted, numberText } from '#shared/apiserver/display/numbers.ts'
import { pageHead } from '#shared/apiserver/display/page/head.ts'
import { html, listOf, type Markup } from '#shared/apiserver/display/page/html.ts'
import { masthead } from '#shared/apiserver/display/page/masthead.ts'
import type { FoldOptions } from '../fold.ts'
import { chartView } from './chart.ts'
import { OUTCOMES, totalOf } from './counts.ts'
import { LABELS, shown, timeText } from './parts.ts'
import { STYLE } from './style.ts'
import { auditView, countsView, deniedView, registriesView } from './tables.ts'
import type { Tally } from './tally.ts'
import type { Timeline } from './timeline.ts'

/** One page without a script, which needs no other file and makes no request. */
export function htmlPage(tally: Tally, filters: FoldOptions, gaps: readonly string[]): string {
  const { total, timeline } = tally
  const reviews = totalOf(total)
  const title = `${numberText(total.denied + total.undecided)} of ${counted(reviews, 'review')} denied · countersign report`
  const period = reviews > 0 && periodText(timeline)
  const about = [period, ...filterTexts(filters)].filter(Boolean).join(' · ')
  const body = html`<body>
    ${masthead('report', html`<p class="muted">${about}</p>`)}
    <main class="report">
      ${gaps.length > 0 && notice('Incomplete', gaps)}
      ${reviews > 0 ? sections(tally) : notice('No reviews', [NO_REVIEWS])}
    </main>
  </body>`
  const head = pageHead({ title, version: packageVersion(), style: STYLE, script: undefined })
  return `${head}\n${body.html}\n</html>\n`
}

const NO_REVIEWS =
  'Nothing is left to count. Verdicts are in the log of the validate function, and dry runs are left out.'

function sections(tally: Tally): Markup {
  return html`${tiles(tally)}
    ${chartView(tally.timeline)}
    ${deniedView(tally)}
    ${auditView(tally)}
    ${countsView('Policy', 'What each policy made of the reviews that it matched.', tally.policies)}
    ${countsView('Cluster', 'What became of the reviews of each cluster.', tally.clusters)}
    ${countsView('Image', 'A finding counts for the images that caused it. A signed sidecar is not at fault when its Pod is denied.', tally.images, { ...LABELS, admitted: 'Not at fault' })}
    ${registriesView(tally)}
    <p class="muted">A review is one call of a validating webhook, or one image review. Dry runs are left out, and the mutate phase counts for registries only. Results that events.include leaves out of the log are missing.</p>`
}

function tiles({ total }: Tally): Markup {
  const reviews = totalOf(total)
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

function periodText({ first, last }: Timeline): string {
  const day = `${timeText(first, 'day')} `
  return `${timeText(first, 'second')} to ${timeText(last, 'second').replace(day, '')} UTC`
}

function notice(title: string, lines: readonly string[]): Markup {
  return html`<section class="verdict warned"><h2>${title}</h2>${listOf('lines', lines, shown)}</section>`
}

function filterTexts({ since, clusters, policies, admittedOnly }: FoldOptions): (string | false)[] {
  return [
    since !== undefined && `since ${timeText(since)}`,
    clusters !== undefined && `only ${clusters.join(', ')}`,
    policies !== undefined && `as if there were no policy but ${policies.join(', ')}`,
    admittedOnly === true && 'admitted requests only',
  ]
}
