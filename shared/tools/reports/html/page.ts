import { sha256 } from '@noble/hashes/sha2.js'
import { toBase64, utf8 } from '../../../bytes.ts'
import { escapeHtml, html, type Markup } from './template.ts'
import { THEME } from './theme.ts'

export interface HeadParts {
  title: string
  version: string
  /** CSS beyond the theme. */
  style: string
  /** The one script that the body may have. */
  script?: string | undefined
}

/** Renders a page that needs no other file. */
export function renderFrame(head: HeadParts, body: Markup): string {
  const script = head.script === undefined ? '' : `<script>${head.script}</script>`
  return `${renderHead(head)}\n<body>\n${body.html}\n${script}\n</body>\n</html>\n`
}

/** Renders the bar at the top of a page. */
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

/** Renders the time of a page for its masthead, from epoch milliseconds or RFC 3339. */
export function renderTime(at: number | string): Markup {
  const time = new Date(at).toISOString()
  return html`<time class="muted" datetime="${time}">${time.slice(0, 16).replace('T', ' ')} UTC</time>`
}

/** Renders everything before the body, for a page that streams its body. */
export function renderHead({ title, version, style, script }: HeadParts): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${buildSecurityPolicy(script)}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="generator" content="countersign ${escapeHtml(version)}">
<link rel="icon" href="data:,">
<title>${escapeHtml(title)}</title>
<style>${THEME}${style}</style>
</head>`
}

/** Forbids every request, and every script but this one and its workers, which inherit the policy. */
function buildSecurityPolicy(script: string | undefined): string {
  const policy =
    "default-src 'none'; base-uri 'none'; form-action 'none'; img-src data:; style-src 'unsafe-inline'"
  if (script === undefined) return policy
  return `${policy}; script-src 'sha256-${toBase64(sha256(utf8(script)))}'; worker-src blob:`
}
