import type { App, Bindings, BodySource } from '#functions/middleware/http.ts'

/** Calls an app with a `Request` and returns a `Response`, as a Worker must. */
export async function handleRequest(
  app: App,
  request: Request,
  bindings: Partial<Bindings> = {},
): Promise<Response> {
  const { status, headers, body } = await app.fetch(request, {
    body: request.body === null ? '' : getSource(request.body),
    ...bindings,
  })
  return new Response(request.method === 'HEAD' || body === '' ? null : body, { status, headers })
}

function getSource(stream: ReadableStream<Uint8Array>): BodySource {
  return async (take, signal) => {
    const reader = stream.getReader()
    // Cancelling makes the pending read come back as the end of the stream.
    const stop = () => void reader.cancel().catch(() => undefined)
    signal.addEventListener('abort', stop, { once: true })
    if (signal.aborted) stop()
    try {
      for (let part = await reader.read(); part.value; part = await reader.read()) {
        if (!take(part.value)) return stop()
      }
    } finally {
      signal.removeEventListener('abort', stop)
    }
  }
}
