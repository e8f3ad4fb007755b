import type { App, BodySource, Transport } from '#functions/door/exchange.ts'

/** An app's response to a `Request`, for runtimes that speak in web objects. */
export async function answerRequest(
  app: App,
  request: Request,
  transport: Transport = {},
): Promise<Response> {
  const { method, url } = request
  const { status, headers, body } = await app.answer({
    method,
    url,
    header: (name) => request.headers.get(name) ?? undefined,
    body: request.body === null ? '' : sourceOf(request.body),
    ...transport,
  })
  return new Response(method === 'HEAD' || body === '' ? null : body, { status, headers })
}

function sourceOf(stream: ReadableStream<Uint8Array>): BodySource {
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
