import { LOGIN_NOTICE_MS } from '#shared/admission/dry-run/logins.ts'
import { fromBase64Url } from '#shared/bytes.ts'
import type { ClusterApi } from '#shared/deployment/config.ts'
import { tryParseObject } from '#shared/json/try-parse.ts'

/** The kubelet replaces a projected token after 80% of its life, or after a day. These leave it some time. */
const OVERDUE = { share: 0.9, ms: 25 * 3_600_000 }

/**
 * When this token of a login ends, in RFC 3339, if that is within a week and nothing is seen to
 * replace it. Only a JSON Web Token tells its end.
 */
export function findTokenEnd(login: ClusterApi, token: string, now: number): string | undefined {
  const { exp, iat } = readClaims(token)
  if (typeof exp !== 'number' || exp < 0 || exp * 1000 - now >= LOGIN_NOTICE_MS) return undefined
  const mayBeReplaced =
    login.tokenFile !== undefined &&
    typeof iat === 'number' &&
    now - iat * 1000 < Math.min((exp - iat) * 1000 * OVERDUE.share, OVERDUE.ms)
  return mayBeReplaced ? undefined : new Date(exp * 1000).toISOString()
}

function readClaims(token: string): { exp?: unknown; iat?: unknown } {
  return tryParseObject(fromBase64Url(token.split('.')[1] ?? '') ?? '') ?? {}
}
