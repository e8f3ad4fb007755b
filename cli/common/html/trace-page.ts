import { findWorst, formatHeadline, renderReport } from '#cli/pages/trace/report.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import { renderMasthead } from '#shared/tools/reports/html/page.ts'
import { html } from '#shared/tools/reports/html/template.ts'
import { renderDocument } from './document.ts'

/** The page of `simulate --html`. It has no script, so it also works where CI systems block them. */
export function renderTracePage(simulations: readonly Simulation[]): Promise<string> {
  return renderDocument({
    title: `${formatHeadline(simulations)} · ${findWorst(simulations)[0]?.title ?? 'countersign simulate'}`,
    body: html`${renderMasthead('simulate')}<main class="report">${renderReport(simulations)}</main>`,
  })
}
