import { fromUtf8 } from '../bytes.ts'
import type { GuardedResponse } from '../http/fetch.ts'

/** The code in an error body, such as ` MANIFEST_UNKNOWN`. Its untrusted text is left out. */
export function describeErrorCode(response: GuardedResponse): string {
  try {
    const parsed: unknown = JSON.parse(fromUtf8(response.body))
    // The cast is safe: any other shape gives undefined or throws.
    const code = (parsed as { errors: { code: unknown }[] }).errors[0]?.code
    return typeof code === 'string' && /^[A-Z_]{1,40}$/.test(code) ? ` ${code}` : ''
  } catch {
    // Most proxies answer with HTML. The status says enough.
    return ''
  }
}
