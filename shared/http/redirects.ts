import { AdmissionError, type ErrorCode } from '../errors.ts'
import type { FetchPort } from '../ports.ts'
import { truncate } from '../truncate.ts'
import { discard } from './body.ts'

/** A fetch that throws `code` on redirects, which could carry a token or a request to another host. */
export function withoutRedirects(fetch: FetchPort, code: ErrorCode): FetchPort {
  return async (url, init) => {
    const response = await fetch(url, init)
    const { status } = response
    if (status < 300 || status >= 400) return response
    discard(response)
    const { host, pathname } = new URL(url)
    const message = `${init.method ?? 'GET'} ${host}${pathname}: answers with a redirect (${status}), which is not followed`
    throw new AdmissionError(code, truncate(message, 500), { host, status, reason: 'redirect' })
  }
}
