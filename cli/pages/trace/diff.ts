import { counted } from '#shared/numbers.ts'
import type { ObjectDiffLine } from '#shared/tools/apiserver/display/diff.ts'
import { html, type Markup } from '#shared/tools/reports/html/template.ts'
import { groupRuns } from './runs.ts'

/** Lines of one diff on a page: a large Pod has a few hundred. */
const MAX_SHOWN_LINES = 2000

/** Unchanged lines that stay visible on each side of a change. */
const CONTEXT_LINES = 5
const TAGS = { ' ': 'span', '+': 'ins', '-': 'del' }

/** A diff with long unchanged stretches folded. These never crowd out a change. */
export function renderDiff(lines: readonly ObjectDiffLine[]): Markup {
  const isNearChange = (_: unknown, at: number) =>
    lines
      .slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1)
      .some(({ sign }) => sign !== ' ')
  const views: Markup[] = []
  let room = MAX_SHOWN_LINES
  let left = lines.length
  for (const { key: isNear, items } of groupRuns(lines, isNearChange)) {
    if (room <= 0) break
    const isFolded = !isNear && items.length > CONTEXT_LINES
    const shown = isFolded ? items : items.slice(0, room)
    views.push(isFolded ? foldView(shown, lines.length <= MAX_SHOWN_LINES) : linesView(shown))
    room -= isFolded ? 1 : shown.length
    left -= shown.length
  }
  return html`<div class="diff">
    ${views}${left > 0 && html`<p class="gap">${counted(left, 'more line')}</p>`}
  </div>`
}

function foldView(lines: readonly ObjectDiffLine[], canOpen: boolean): Markup {
  const label = counted(lines.length, 'unchanged line')
  if (!canOpen) return html`<p class="gap">${label}</p>`
  return html`<details><summary class="gap">${label}</summary>${linesView(lines)}</details>`
}

function linesView(lines: readonly ObjectDiffLine[]): Markup {
  return html`${lines.map(({ sign, text }) => html`<${TAGS[sign]}>${text}</${TAGS[sign]}>`)}`
}
