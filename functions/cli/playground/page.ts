import { html } from '#shared/chain/display/page/html.ts'
import { masthead } from '#shared/chain/display/page/masthead.ts'
import type { Simulation } from '#shared/chain/types.ts'
import { headlineOf, reportView, worstOf } from '../../browser/trace/report.ts'
import { htmlDocument } from './document.ts'

/** The page of `simulate --html`. It has no script, so it also works where CI systems block them. */
export function tracePage(simulations: readonly Simulation[]): Promise<string> {
  return htmlDocument({
    title: `${headlineOf(simulations)} · ${worstOf(simulations)[0]?.title ?? 'countersign simulate'}`,
    body: html`${masthead('simulate')}<main class="report">${reportView(simulations)}</main>`,
  })
}
