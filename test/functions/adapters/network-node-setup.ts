import http, { type RequestListener } from 'node:http'
import https from 'node:https'
import type { Socket } from 'node:net'
import { onTestFinished } from 'vitest'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { fromUtf8 } from '#shared/bytes.ts'
import { readResponseBody } from '#shared/http/body.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import type { FetchResponse } from '#shared/ports.ts'

export const MAX_BYTES = 1_000_000

export async function serve(listener: RequestListener, tls?: DevCertificates) {
  const server = tls === undefined ? http.createServer(listener) : https.createServer(tls, listener)
  const sockets: Socket[] = []
  const closings: Promise<unknown>[] = []
  server.on('connection', (socket: Socket) => {
    sockets.push(socket)
    closings.push(new Promise((resolve) => socket.once('close', resolve)))
  })
  const port = await listenLocally(server)
  onTestFinished(() => closeServer(server))
  const url = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}/`
  return { server, url, sockets, allClosed: () => Promise.all(closings) }
}

export async function textOf(answer: FetchResponse | Promise<FetchResponse>): Promise<string> {
  const reader = { signal: new AbortController().signal, onBytes() {} }
  return fromUtf8(
    await readResponseBody(await answer, MAX_BYTES, reader, {
      what: 'body',
      code: 'REGISTRY_TOO_LARGE',
    }),
  )
}

export const hello: RequestListener = (_, response) =>
  response.setHeader('content-length', 5).end('hello')
export const packed =
  (encoding: string, body: Buffer): RequestListener =>
  (_, response) =>
    response.writeHead(200, { 'content-encoding': encoding }).end(body)
export const errorOf = (work: Promise<unknown>) => work.then(() => 'no error', describeNetworkCode)

// Node 26 joins the chunks that arrive together, so no socket can deliver these one by one.
export const byteByByte = (bytes: Iterable<number>) =>
  Iterator.from(bytes).map((byte) => Buffer.of(byte))
export const describeRefusal = (body: FetchResponse['body']) =>
  textOf({ status: 200, headers: new Headers(), body }).catch(describeNetworkCode)
export const TOO_MANY = /too many chunks.*buffer it/
