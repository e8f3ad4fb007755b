import http, { type IncomingMessage, type ServerResponse } from 'node:http'
import https from 'node:https'
import { buffer } from 'node:stream/consumers'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import type { FetchPort } from '#shared/ports.ts'

/** Headers that are about one connection, not about the message. */
const OF_THE_HOP = ['connection', 'keep-alive', 'transfer-encoding', 'host']

/** A server on this machine that answers with what `fetch` gives for the host that was asked for, and hangs up where that throws. */
export async function startRelay(fetch: FetchPort, tls?: DevCertificates) {
  const listener = (request: IncomingMessage, response: ServerResponse) => {
    relay(fetch, request, response).catch(() => response.destroy())
  }
  const server = tls === undefined ? http.createServer(listener) : https.createServer(tls, listener)
  return { port: await listenLocally(server), close: () => closeServer(server) }
}

/** A fetch that asks this origin, whichever host a URL names. */
export function fetchAt(origin: string): FetchPort {
  return (url, init) => {
    const { pathname, search } = new URL(url)
    return fetch(`${origin}${pathname}${search}`, init)
  }
}

async function relay(fetch: FetchPort, request: IncomingMessage, response: ServerResponse) {
  const body = new Uint8Array(await buffer(request))
  const answer = await fetch(`https://${request.headers.host}${request.url}`, {
    method: request.method ?? 'GET',
    // fetch would unpack a body and leave the header that says it is packed.
    headers: { ...endToEnd(Object.entries(request.headers)), 'accept-encoding': 'identity' },
    redirect: 'manual',
    ...(body.length > 0 && { body }),
  })
  if (!(answer instanceof Response)) throw new Error('only a web Response lists its headers')
  const bytes = Buffer.from(await answer.arrayBuffer())
  response.writeHead(answer.status, endToEnd([...answer.headers])).end(bytes)
}

function endToEnd(headers: readonly [string, unknown][]): Record<string, string> {
  const kept = headers.filter(([name]) => !OF_THE_HOP.includes(name))
  return Object.fromEntries(kept.map(([name, value]) => [name, String(value)]))
}
