import { sha256 } from '@noble/hashes/sha2.js'
import { toBase64, utf8 } from '../../bytes.ts'
import { escapeHtml } from './template.ts'
import { THEME } from './theme.ts'

interface HeadParts {
  title: string
  version: string
  /** CSS beyond the theme. */
  style: string
  /** The one script that the body may have. */
  script: string | undefined
}

/** Everything before the body of a page that needs no other file. */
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
