import http, { type RequestListener } from 'node:http'
import https from 'node:https'
import { gzipSync } from 'node:zlib'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody, streamForever } from '#cli/http/loopback.ts'
import { createHttpsClient } from '#cli/http/webhook-client.ts'
import { MAX_WEBHOOK_REPLY_BYTES } from '#shared/limits/webhook.ts'

const GZIP = { 'content-encoding': 'gzip' }
const ROUTES: Record<string, RequestListener> = {
  '/echo?timeout=5s': async (request, response) => {
    const { method, headers } = request
    response.end(
      `${method} ${headers.host} ${headers['content-type']} ${await readRequestBody(request)}`,
    )
  },
  '/port': (request, response) => response.end(`${request.socket.remotePort}`),
  '/moved': (_, response) => response.writeHead(307, { Location: '/port' }).end(),
  '/gzip': (_, response) => response.writeHead(200, GZIP).end(gzipSync('ok')),
  '/not-gzip': (_, response) => response.writeHead(200, GZIP).end('ok'),
  '/long-gzip': (_, response) =>
    response.writeHead(200, GZIP).end(gzipSync(Buffer.alloc(MAX_WEBHOOK_REPLY_BYTES + 1))),
  '/stalled-gzip': (_, response) => response.writeHead(200, GZIP).flushHeaders(),
  '/long-header': (_, response) => response.writeHead(200, { trace: 'x'.repeat(30_000) }).end('ok'),
  '/silent': () => undefined,
  '/stalled': (_, response) => response.write('{'),
  '/closed': (request) => request.socket.destroy(),
  '/cut': (request, response) => response.write('{', () => request.socket.end()),
  '/endless': (_, response) => streamForever(response),
  '/noise': (request) => request.socket.end('noise\r\n\r\n'),
  '/upgrade': (_, response) =>
    response.writeHead(101, { connection: 'upgrade', upgrade: 'x' }).end(),
}

const own = await createDevCertificates({ hosts: ['127.0.0.1', 'hook.shop.svc'] })
const expired = await createDevCertificates({ hosts: ['127.0.0.1'], now: new Date('2020-01-01') })
const server = https.createServer({ cert: own.cert, key: own.key }, (request, response) =>
  ROUTES[request.url!]!(request, response),
)
const port = await listenLocally(server)
const client = createHttpsClient({
  connectTo: ({ hostname }) => (hostname === '127.0.0.1' ? undefined : { host: '127.0.0.1', port }),
})
afterAll(() => {
  client.close()
  return closeServer(server)
})

const ask = (path: string, changes: object = {}) =>
  client.answer({
    url: new URL(path, `https://127.0.0.1:${port}`).href,
    caBundle: btoa(own.ca),
    timeoutMs: 20_000.5,
    ...changes,
  })
const X509 = 'tls: failed to verify certificate: x509: certificate'

describe('httpsAnswerer', () => {
  test('posts a review with its numbers intact, and gets where there is none', async () => {
    expect(await ask('/echo?timeout=5s', { review: { n: 9007199254740993n } })).toMatchObject({
      status: 200,
      body: `POST 127.0.0.1:${port} application/json {"n":9007199254740993}`,
    })
    expect(await ask('/echo?timeout=5s')).toMatchObject({
      body: `GET 127.0.0.1:${port} undefined `,
    })
  })

  test('keeps the connection between calls', async () => {
    const first = await ask('/port')
    expect(await ask('/port')).toMatchObject({ body: first.type === 'response' && first.body })
  })

  test('leaves a redirect to its caller', async () => {
    expect(await ask('/moved')).toMatchObject({ status: 307, headers: { location: '/port' } })
  })

  test('reaches a Service at another address, under its own name', async () => {
    expect(await ask('https://hook.shop.svc:8443/echo?timeout=5s')).toMatchObject({
      body: 'GET hook.shop.svc:8443 undefined ',
    })
  })

  test.each([
    ['/gzip', { body: 'ok' }],
    ['/long-header', { body: 'ok' }],
    ['/not-gzip', { type: 'failure' }],
    ['/long-gzip', { type: 'failure' }],
  ])('%s is read as %j', async (path, reply) => {
    expect(await ask(path)).toMatchObject(reply)
  })

  test.each(['/silent', '/stalled', '/stalled-gzip'])('%s ends as a timeout', async (path) => {
    expect(await ask(path, { timeoutMs: 20 })).toEqual({ by: 'HTTPS', type: 'timeout' })
  })

  test.each([
    ['/closed', 'EOF'],
    ['/upgrade', 'EOF'],
    ['/cut', 'unexpected EOF'],
    ['/endless', 'the response is longer than 16777216 bytes'],
    ['/noise', 'net/http: HTTP/1.x transport connection broken: malformed HTTP response'],
    ['https://other.shop.svc/port', `${X509} is valid for hook.shop.svc, not other.shop.svc`],
    ['https://127.0.0.2/port', `${X509} is valid for 127.0.0.1, not 127.0.0.2`],
  ])('%s fails with: %s', async (path, message) => {
    await ask('/port')
    expect(await ask(path)).toMatchObject({ type: 'failure', message })
  })

  test.each([
    ['another CA', btoa(expired.ca), `${X509} signed by unknown authority`],
    ['nothing', '', `${X509} signed by unknown authority`],
    ['no PEM', 'AAAA', 'unable to load root certificates: unable to parse bytes as PEM block'],
  ])('a caBundle with %s does not get a connection that is open', async (_, caBundle, message) => {
    await ask('/port')
    expect(await ask('/port', { caBundle })).toMatchObject({ type: 'failure', message })
  })

  test.each([
    ['http: server gave HTTP response to HTTPS client', http.createServer()],
    [`${X509} has expired or is not yet valid`, https.createServer(expired)],
  ])('%s, and no connection once that server is gone', async (message, other) => {
    const address = `127.0.0.1:${await listenLocally(other)}`
    onTestFinished(() => closeServer(other))
    const call = () => ask(`https://${address}/`, { caBundle: btoa(expired.ca) })
    expect(await call()).toMatchObject({ message })
    await closeServer(other)
    expect(await call()).toMatchObject({
      message: `dial tcp ${address}: connect: connection refused`,
    })
  })
})
