import type { ErrorCode } from '../errors.ts'

/** The codes that a caller gives to the failures of its calls. */
export interface CallCodes {
  /** For 5xx, a failed connection, a timeout, and redirects that lead nowhere. */
  unreachable: ErrorCode
  /** For 429. */
  throttled: ErrorCode
  tooLarge: ErrorCode
}

/** The codes of a caller that tells no failure from another. */
export function sameCode(code: ErrorCode): CallCodes {
  return { unreachable: code, throttled: code, tooLarge: code }
}

/**
 * What the platform says about a failed connection: its error code, which distinguishes DNS, TLS
 * and connection failures, or in words why a proxy failed or a body was refused.
 */
export function readNetworkError(thrown: unknown): { code?: string; text?: string } {
  // Platforms wrap the error that has the code, so follow `cause` a few levels.
  for (let at = thrown, depth = 0; at instanceof Error && depth < 4; at = at.cause, depth++) {
    if (at.name === 'ProxyError' || at.name === 'BodyError') return { text: at.message }
    const code = 'code' in at ? at.code : undefined
    if (typeof code === 'string' && /^[A-Z][A-Z0-9_]{2,60}$/.test(code)) return { code, text: code }
  }
  return {}
}

/** The text of `readNetworkError` as a message suffix, such as ` (ECONNREFUSED)`, or empty. */
export function describeNetworkCode(thrown: unknown): string {
  const { text } = readNetworkError(thrown)
  return text === undefined ? '' : ` (${text})`
}
