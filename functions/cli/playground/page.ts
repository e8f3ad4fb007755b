import type { Simulation } from '#shared/chain/types.ts'
import { html } from '../../browser/html.ts'
import { masthead } from '../../browser/masthead.ts'
import { headlineOf, reportView, worstOf } from '../../browser/trace/report.ts'
import { htmlDocument } from './document.ts'

/** The page of `simulate --html`. It has no script, so it also works where CI systems block them. */
export function tracePage(simulations: readonly Simulation[]): Promise<string> {
  return htmlDocument({
    title: `${headlineOf(simulations)} · ${worstOf(simulations)[0]?.title ?? 'countersign simulate'}`,
    body: html`${masthead('simulate')}<main class="report">${reportView(simulations)}</main>`,
  })
}
