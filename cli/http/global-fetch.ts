import { createNodeFetch, type NodeResponse } from '#functions/adapters/http/fetch.ts'
import type { EnvVars } from '#functions/adapters/variables.ts'
import { discard } from '#shared/http/body.ts'
import { getRedirect } from '#shared/http/fetch.ts'
import { MAX_REDIRECTS } from '#shared/limits/registry.ts'

/**
 * The web's `fetch` on the functions' HTTP client. Node's own knows no proxy or reads `NO_PROXY`
 * differently, and sends every call over one HTTP/2 connection, even if that has gone silent. Only
 * a GET follows redirects, and it leaves its headers behind.
 */
export function createGlobalFetch(env: EnvVars): typeof fetch {
  const send = createNodeFetch({ env })
  return async (input, init = {}) => {
    const request = new Request(input, { ...init, signal: null })
    const signal = init.signal ?? (input instanceof Request ? input.signal : undefined)
    const common = signal ? { signal } : {}
    let { url } = request
    let response = await send(url, {
      ...common,
      method: request.method,
      headers: Object.fromEntries(request.headers),
      ...(request.body && { body: new Uint8Array(await request.arrayBuffer()) }),
    })
    const follows = request.redirect === 'follow' && request.method === 'GET'
    for (let redirects = 0; follows && redirects < MAX_REDIRECTS; redirects++) {
      const location = getRedirect(response)
      if (!location) break
      discard(response)
      url = new URL(location, url).href
      response = await send(url, common)
    }
    return toWebResponse(response)
  }
}

function toWebResponse(response: NodeResponse): Response {
  const { status, rawHeaders } = response
  const headers = new Headers()
  for (let at = 0; at < rawHeaders.length; at += 2)
    headers.append(rawHeaders[at] ?? '', rawHeaders[at + 1] ?? '')
  const reader = response.body?.getReader()
  if (reader === undefined) return new Response(null, { status, headers })
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      const chunk = await reader.read()
      if (chunk.done) controller.close()
      else controller.enqueue(chunk.value)
    },
    cancel: () => reader.cancel(),
  })
  return new Response(body, { status, headers })
}
