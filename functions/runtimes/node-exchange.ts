import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { readCertificate } from '#functions/adapters/certificate-node.ts'
import { rawHeader } from '#functions/adapters/http/headers.ts'
import type { ClientCertificate } from '#functions/adapters/ports.ts'
import { type App, type BodySource, type Reply, textReply } from '#functions/door/exchange.ts'
import { UNREAD_BODY_MS } from '#shared/limits/review.ts'

/** Answers one request of a Node server. Never rejects. */
export async function answerMessage(
  app: App,
  message: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    const { status, headers, body } = await replyTo(app, message)
    response.writeHead(status, { ...headers, 'content-length': Buffer.byteLength(body) })
    response.end(body)
    if (!message.readableEnded) dropRest(message)
  } catch {
    // The app handles its own faults. This is a last resort and never admits.
    response.destroy()
  }
}

function replyTo(app: App, message: IncomingMessage): Reply | Promise<Reply> {
  const { method = '', url: target = '', socket, rawHeaders } = message
  // No route depends on the host, so the `Host` header is not read.
  const url = URL.parse(target.startsWith('/') ? `https://server${target}` : target)
  if (url === null || !url.protocol.startsWith('http')) return textReply(400, '')
  return app.answer({
    method,
    url: url.href,
    header: (name) => rawHeader(rawHeaders, name),
    body: sourceOf(message),
    address: socket.remoteAddress,
    certificate: () => certificateOf(socket),
  })
}

/** Reading a certificate costs more than a sealed review, and a connection carries thousands of those. */
const certificates = new WeakMap<Socket, ClientCertificate | undefined>()

function certificateOf(socket: Socket): ClientCertificate | undefined {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return undefined
  if (!certificates.has(socket)) {
    const raw = socket.getPeerCertificate()?.raw
    certificates.set(socket, raw === undefined ? undefined : readCertificate(raw))
  }
  return certificates.get(socket)
}

function sourceOf(message: IncomingMessage): BodySource {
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

/**
 * Discards a body that was not read, for a short time. Closing at once could reset the connection
 * before the caller has read the response.
 */
function dropRest(message: IncomingMessage): void {
  message.resume()
  if (message.complete) return
  const timer = setTimeout(() => message.socket.destroySoon(), UNREAD_BODY_MS).unref()
  message.once('end', () => clearTimeout(timer))
}
