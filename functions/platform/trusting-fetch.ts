import { request } from 'node:https'
import { Readable } from 'node:stream'
import type { TrustingFetch } from '#shared/ports.ts'

/**
 * A Node fetch that trusts only the given PEM certificates, which the global `fetch` cannot do. It
 * does not follow redirects. It rejects with the connection's error, whose code identifies
 * certificate problems.
 */
export const trustingFetch: TrustingFetch = async (ca) => (url, init) =>
  new Promise((resolve, reject) => {
    const { method = 'GET', headers, body, signal } = init
    const sent = request(
      url,
      // Pass options explicitly: some platforms fill in omitted ones from the environment.
      {
        method,
        headers: Object.fromEntries(new Headers(headers)),
        ca,
        signal: signal ?? undefined,
      },
      (received) => {
        const { statusCode = 0, headers: answered } = received
        const entries = Object.entries(answered).flatMap(([name, value]): [string, string][] =>
          (Array.isArray(value) ? value : [value ?? '']).map((each) => [name, each]),
        )
        const isEmpty = statusCode === 204 || statusCode === 205 || statusCode === 304
        if (isEmpty) received.resume()
        // Node's web streams are the global ones, although their types differ.
        const stream = isEmpty ? null : (Readable.toWeb(received) as ReadableStream<Uint8Array>)
        try {
          resolve(new Response(stream, { status: statusCode, headers: entries }))
        } catch (thrown) {
          // `Response` rejects statuses outside its allowed range.
          received.destroy()
          reject(thrown)
        }
      },
    )
    sent.once('error', reject)
    sent.end(typeof body === 'string' ? body : undefined)
  })
