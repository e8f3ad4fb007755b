import { AdmissionError } from '../../errors.ts'

/** The TUF repository of Sigstore's public-good instance. */
export const PUBLIC_GOOD = 'https://tuf-repo-cdn.sigstore.dev'

/** Normalizes a mirror URL for comparison, without a trailing slash. Defaults to public-good. */
export function normalizeMirror(mirror: string | undefined): string {
  if (mirror === undefined) return PUBLIC_GOOD
  const url = URL.canParse(mirror) ? new URL(mirror).href : mirror
  return url.replace(/\/+$/, '')
}

/**
 * True for `https://host[/path]`, or `http://` on loopback, without credentials, query or fragment.
 */
export function isMirror(text: string): boolean {
  if (!URL.canParse(text)) return false
  const { protocol, hostname, username, password, search, hash } = new URL(text)
  if (username || password || search || hash) return false
  return protocol === 'https:' || (protocol === 'http:' && isLoopback(hostname))
}

/** Takes a `URL.hostname`, in which IPv6 addresses have brackets. */
const isLoopback = (host: string) => /^(localhost|\[::1\]|127\.\d+\.\d+\.\d+)$/.test(host)

/**
 * Validates and normalizes a mirror. Throws `CONFIG_INVALID` without quoting the URL, which may
 * contain credentials.
 */
export function checkMirror(text: string | undefined): string {
  if (text === undefined || isMirror(text)) return normalizeMirror(text)
  throw new AdmissionError(
    'CONFIG_INVALID',
    '--mirror: expected https://host[/path] without user, query or fragment (http:// only for localhost)',
  )
}
