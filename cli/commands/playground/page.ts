import { headlineOf, reportView, worstOf } from '#cli/pages/trace/report.ts'
import { html } from '#shared/apiserver/display/page/html.ts'
import { masthead } from '#shared/apiserver/display/page/masthead.ts'
import type { Simulation } from '#shared/apiserver/types.ts'
import { htmlDocument } from './document.ts'

/** The page of `simulate --html`. It has no script, so it also works where CI systems block them. */
export function tracePage(simulations: readonly Simulation[]): Promise<string> {
  return htmlDocument({
    title: `${headlineOf(simulations)} · ${worstOf(simulations)[0]?.title ?? 'countersign simulate'}`,
    body: html`${masthead('simulate')}<main class="report">${reportView(simulations)}</main>`,
  })
}
