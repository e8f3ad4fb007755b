import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { escapeHtml, type Markup } from '../../browser/html.ts'
import { packageRoot, packageVersion } from '../common/package.ts'

interface PageParts {
  title: string
  body: Markup
  /** Files of `functions/browser`, beyond those that a trace needs. */
  styles?: readonly string[]
  script?: string
}

const TRACE_STYLES = ['theme.css', 'trace/report.css', 'trace/timeline.css']

/** A page that needs no other file. */
export async function htmlDocument({
  title,
  body,
  styles = [],
  script,
}: PageParts): Promise<string> {
  const sheets = await Promise.all(
    [...TRACE_STYLES, ...styles].map((file) => readFile(browserFile(file), 'utf8')),
  )
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${securityPolicy(script)}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="generator" content="countersign ${packageVersion()}">
<link rel="icon" href="data:,">
<title>${escapeHtml(title)}</title>
<style>${sheets.join('\n')}</style>
</head>
<body>
${body.html}
${script === undefined ? '' : `<script>${script}</script>`}
</body>
</html>
`
}

/** Forbids every request, and every script but this one and its workers, which inherit the policy. */
function securityPolicy(script: string | undefined): string {
  const policy =
    "default-src 'none'; base-uri 'none'; form-action 'none'; img-src data:; style-src 'unsafe-inline'"
  if (script === undefined) return policy
  const hash = createHash('sha256').update(script).digest('base64')
  return `${policy}; script-src 'sha256-${hash}'; worker-src blob:`
}

/** The path of a file in `functions/browser`, which the package ships as source. */
export function browserFile(name: string): string {
  return path.join(packageRoot(), 'functions/browser', name)
}
