import { discard } from '#shared/http/body.ts'
import type { FetchPort } from '#shared/ports.ts'
import type { VariablePlatform } from '../variables.ts'

/** A request header whose value is a variable's, after the prefix. */
export interface SecretHeader {
  name: string
  variable: string
  prefix?: string
}

/**
 * A fetch that reads the stored variables of these headers again when a request is refused. If one
 * has been rotated, it sends the request once more. Without stored variables it is `fetch` itself.
 */
export function resendAfterRotation(
  fetch: FetchPort,
  { secrets }: VariablePlatform,
  headers: readonly SecretHeader[],
): FetchPort {
  const stored = headers.filter(({ variable }) => secrets?.has(variable))
  if (secrets === undefined || stored.length === 0) return fetch
  return async (url, init) => {
    const response = await fetch(url, init)
    if (response.status !== 401 && response.status !== 403) return response
    const { signal = new AbortController().signal } = init
    const sent = { ...init.headers }
    let hasChanged = false
    for (const { name, variable, prefix = '' } of stored) {
      // If the variable cannot be read, the refusal stands. The store logs why.
      const value = await secrets.read(variable, signal, true).catch(() => '')
      // A runtime would quote an invalid header in its error.
      if (!/^[\x20-\x7e]+$/.test(value) || sent[name] === prefix + value) continue
      sent[name] = prefix + value
      hasChanged = true
    }
    if (!hasChanged) return response
    discard(response)
    return fetch(url, { ...init, headers: sent })
  }
}
