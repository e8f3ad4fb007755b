// Servers and requests on loopback.
import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'

let nextPort = Number(process.env.COMPAT_PORT ?? 0)

/** 0, which is any free port, unless `COMPAT_PORT` names the first of a range. */
export const takePort = () => nextPort && nextPort++

export async function listen(server) {
  // A request fails if its connection is closed just as it is sent, so only the client closes one.
  server.keepAliveTimeout = 0
  await once(server.listen(takePort(), '127.0.0.1'), 'listening')
  return server.address().port
}

export async function readBody(message) {
  return Buffer.concat(await message.toArray().catch(() => []))
}

/** POSTs `body` as JSON, or sends a GET without one. `options` are those of `https.request`. */
export async function send(url, body, options = { agent: false }) {
  const request = (url.startsWith('https:') ? https : http).request(url, {
    method: body ? 'POST' : 'GET',
    headers: { 'content-type': 'application/json' },
    ...options,
  })
  const [response] = await once(request.end(body && JSON.stringify(body)), 'response')
  return { status: response.statusCode, text: String(await readBody(response)) }
}

/** The names, types and labels of the Prometheus metrics on a port. */
export async function scrapeMetrics(port) {
  const { text } = await send(`http://127.0.0.1:${port}/metrics`)
  const names = [...text.matchAll(/^# TYPE (\w+ \w+)/gm)].map(([, nameAndType]) => nameAndType)
  for (const [, name, labels] of text.matchAll(/^(\w+)\{(.*)\}/gm)) {
    for (const [, label, value] of labels.matchAll(/(\w+)="([^"]*)"/g)) {
      const varies = /^(le|version|build|deployment)$/.test(label)
      names.push(varies ? `${name}{${label}}` : `${name}{${label}=${value}}`)
    }
  }
  return [...new Set(names)].sort()
}
