import type { IncomingMessage, RequestListener } from 'node:http'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { getRequestListener, type HttpBindings } from '@hono/node-server'
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response'
import { readCertificate } from '#functions/adapters/certificate-node.ts'
import { getRawHeader } from '#functions/adapters/http/headers.ts'
import type { ClientCertificate } from '#functions/adapters/ports.ts'
import type { App, BodySource } from '#functions/middleware/http.ts'

/**
 * A request listener for a Node server. It resolves once the app has replied. `@hono/node-server`
 * then discards an unread body for a short time, so that the caller can read the response.
 */
export function toRequestListener(
  app: App,
): (...args: Parameters<RequestListener>) => Promise<void> {
  const listener = getRequestListener(
    // The server does not speak HTTP/2.
    (request, bindings) => handle(app, request, bindings as HttpBindings),
    // Commands run this server beside code that needs the real `Request` and `Response`.
    { overrideGlobalObjects: false },
  )
  return (incoming, outgoing) => {
    // No route depends on the host, so no `Host` header may fail a review, however it is spelled.
    const { url = '' } = incoming
    incoming.url = URL.parse(url.startsWith('/') ? `https://server${url}` : url)?.href ?? url
    return listener(incoming, outgoing)
  }
}

async function handle(app: App, { method, url }: Request, { incoming, outgoing }: HttpBindings) {
  const { socket, rawHeaders } = incoming
  // Building `Headers` from all of them costs more than looking up the three that are read.
  const request = {
    method,
    url,
    headers: { get: (name: string) => getRawHeader(rawHeaders, name) },
  }
  const { status, headers, body } = await app.fetch(request, {
    body: getSource(incoming),
    address: socket.remoteAddress,
    certificate: () => getCertificate(socket),
  })
  // A `Response` would send the body through a web stream, which is slow on Node.
  outgoing.writeHead(status, { 'content-length': Buffer.byteLength(body), ...headers })
  outgoing.end(body)
  return RESPONSE_ALREADY_SENT
}

/** Reading a certificate costs more than a sealed review, and a connection carries thousands of those. */
const certificates = new WeakMap<Socket, ClientCertificate | undefined>()

function getCertificate(socket: Socket): ClientCertificate | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined
  if (!certificates.has(socket)) {
    const raw = socket.getPeerCertificate()?.raw
    certificates.set(socket, raw === undefined ? undefined : readCertificate(raw))
  }
  return certificates.get(socket)
}

function getSource(message: IncomingMessage): BodySource {
  return (take, signal) =>
    new Promise((resolve, reject) => {
      const end = (error?: Error) => {
        message.off('data', onData).off('end', onEnd).off('close', onClose).pause()
        signal.removeEventListener('abort', onEnd)
        if (error === undefined) resolve()
        else reject(error)
      }
      const onData = (chunk: Buffer) => take(chunk) || end()
      const onEnd = () => end()
      const onClose = () => end(new Error('the caller closed the connection'))
      if (message.destroyed) return onClose()
      if (signal.aborted) return resolve()
      message.on('data', onData).on('end', onEnd).on('close', onClose)
      signal.addEventListener('abort', onEnd)
    })
}
