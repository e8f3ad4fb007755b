import { MAX_SHOWN_ITEMS } from '../../../limits/pages.ts'
import { describeRest } from '../../../listing.ts'
import { counted, numberText } from '../../../numbers.ts'
import { printableLines } from '../../../text.ts'

/** The longest text on a page, in characters. A browser takes seconds to wrap a megabyte. */
const MAX_SHOWN_CHARS = 4000

/** HTML that is safe to put on a page. */
export interface Markup {
  readonly html: string
}

type Part = Markup | string | number | false | undefined | readonly Part[]

/**
 * A template whose strings are escaped, for text and for attributes in quotes, and cut to a length
 * that a browser can lay out. False and undefined leave nothing.
 */
export function html(literals: TemplateStringsArray, ...parts: Part[]): Markup {
  const raw = literals.map((literal) => literal.replaceAll(/\n +/g, '\n'))
  return { html: String.raw({ raw }, ...parts.map(renderPart)) }
}

function renderPart(part: Part): string {
  if (part === false || part === undefined) return ''
  if (typeof part === 'object') return 'html' in part ? part.html : part.map(renderPart).join('')
  const text = String(part)
  const excess = text.length - MAX_SHOWN_CHARS
  const rest = excess > 0 ? `… (${counted(excess, 'more character')})` : ''
  return escapeHtml(text.slice(0, MAX_SHOWN_CHARS) + rest)
}

/** Also escapes control characters, which could reorder what a page shows. JSON keeps its value. */
export function escapeHtml(text: string): string {
  return printableLines(text).replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)
}

/** A list of bounded length that says how much it leaves out. Undefined if there are no items. */
export function renderList<Item>(
  className: string,
  items: readonly Item[] | undefined,
  view: (item: Item) => Part,
): Markup | undefined {
  if (!items?.length) return undefined
  const excess = items.length - MAX_SHOWN_ITEMS
  return html`<ul class="${className}">
    ${items.slice(0, MAX_SHOWN_ITEMS).map((item) => html`<li>${view(item)}</li>`)}
    ${excess > 0 && html`<li class="muted">${describeRest(excess, numberText)}</li>`}
  </ul>`
}
