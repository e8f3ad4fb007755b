import type { App, Bindings } from '#functions/middleware/http.ts'
import type { HttpEvent, HttpResult } from '#functions/runtimes/lambda/handler.ts'

/** The headers that the functions read. */
const HEADERS = ['authorization', 'content-type', 'traceparent']

/** Emulates a Lambda Function URL: maps each request to an event and the result to a response. */
export function functionUrl(invoke: (event: HttpEvent) => Promise<HttpResult>): App {
  return {
    async fetch({ method, url, headers: received }, { body: sent, address = '' }) {
      const { pathname, search } = new URL(url)
      const { statusCode, headers, body } = await invoke({
        version: '2.0',
        rawPath: pathname,
        rawQueryString: search.slice(1),
        headers: Object.fromEntries(HEADERS.map((name) => [name, received.get(name) ?? undefined])),
        requestContext: { http: { method, sourceIp: address } },
        body: await readText(sent),
      })
      return { status: statusCode, headers, body }
    },
  }
}

async function readText(body: Bindings['body']): Promise<string> {
  if (typeof body !== 'function') return Buffer.from(body).toString()
  const chunks: Uint8Array[] = []
  await body((chunk) => chunks.push(chunk) > 0, new AbortController().signal)
  return Buffer.concat(chunks).toString()
}
