import { fromUtf8 } from '../bytes.ts'
import { AdmissionError } from '../errors.ts'
import type { CallCodes } from '../http/errors.ts'
import type { GuardedResponse } from '../http/fetch.ts'
import { getOwn, isJsonObject, type JsonObject } from '../json.ts'
import { tryParseObject } from './intact.ts'

/** An answer that showed nothing, and is no evidence either. Another login may be shown more. */
export class UnprovenAbsence extends AdmissionError {}

export const REGISTRY_CODES: CallCodes = {
  unreachable: 'REGISTRY_UNREACHABLE',
  throttled: 'REGISTRY_THROTTLED',
  tooLarge: 'REGISTRY_TOO_LARGE',
}

/** The code in an error body, such as `MANIFEST_UNKNOWN`. Its untrusted text is left out. */
export function readErrorCode(response: GuardedResponse): string | undefined {
  try {
    const parsed: unknown = JSON.parse(fromUtf8(response.body))
    // The cast is safe: any other shape gives undefined or throws.
    const code = (parsed as { errors: { code: unknown }[] }).errors[0]?.code
    return typeof code === 'string' && /^[A-Z_]{1,40}$/.test(code) ? code : undefined
  } catch {
    // Most proxies answer with HTML. The status says enough.
    return undefined
  }
}

/** That code as a message suffix, or empty. */
export function describeErrorCode(response: GuardedResponse): string {
  const code = readErrorCode(response)
  return code === undefined ? '' : ` ${code}`
}

/** The first error of the specification's error document. */
export function readError(response: GuardedResponse): JsonObject | undefined {
  const errors = getOwn(tryParseObject(response) ?? {}, 'errors')
  const [first] = Array.isArray(errors) ? errors : []
  if (!isJsonObject(first)) return undefined
  return (getOwn(first, 'code') ?? getOwn(first, 'status')) === undefined ? undefined : first
}
