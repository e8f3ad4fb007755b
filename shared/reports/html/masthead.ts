import { html, type Markup } from './template.ts'

/** The bar at the top of a page. */
export function renderMasthead(command: string, controls?: Markup): Markup {
  return html`<header class="masthead">
    <h1>
      <svg viewBox="0 0 24 24" aria-hidden="true">
        <rect width="24" height="24" rx="6"/><path d="M6 7.5h5M9 12h6M13 16.5h5"/>
      </svg>
      countersign <span class="muted">${command}</span>
    </h1>
    ${controls}
  </header>`
}
