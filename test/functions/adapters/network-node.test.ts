import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import http, { type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http'
import https from 'node:https'
import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import { ReadableStream } from 'node:stream/web'
import { brotliCompressSync, createGzip, deflateSync, gzipSync } from 'node:zlib'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody, streamForever } from '#cli/http/loopback.ts'
import { ReceivedBody } from '#functions/adapters/http/body.ts'
import { createNodeFetch, IDLE_CONNECTION_FOR_WRITES_MS } from '#functions/adapters/http/fetch.ts'
import { shareLookups } from '#functions/adapters/http/lookup.ts'
import { nodeFetch, overrideFetch, trustingFetch } from '#functions/adapters/network-node.ts'
import { fromUtf8 } from '#shared/bytes.ts'
import { discard, readResponseBody } from '#shared/http/body.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import { IDLE_CONNECTION_MS } from '#shared/limits/registry.ts'
import type { FetchInit, FetchPort, FetchResponse } from '#shared/ports.ts'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants } from '#test/runner/variants.ts'

const MAX_BYTES = 1_000_000

async function serve(listener: RequestListener, tls?: DevCertificates) {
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

async function textOf(answer: FetchResponse | Promise<FetchResponse>): Promise<string> {
  const reader = { signal: new AbortController().signal, onBytes() {} }
  return fromUtf8(
    await readResponseBody(await answer, MAX_BYTES, reader, {
      what: 'body',
      code: 'REGISTRY_TOO_LARGE',
    }),
  )
}

const hello: RequestListener = (_, response) => response.setHeader('content-length', 5).end('hello')
const packed =
  (encoding: string, body: Buffer): RequestListener =>
  (_, response) =>
    response.writeHead(200, { 'content-encoding': encoding }).end(body)
const raw =
  (text: string): RequestListener =>
  ({ socket }) =>
    socket.end(text)
const inChunks = (count: number) =>
  raw(`HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n${'1\r\n \r\n'.repeat(count)}0\r\n\r\n`)
const inGzipChunks =
  (body: Buffer): RequestListener =>
  (_, response) => {
    response.writeHead(200, { 'content-encoding': 'gzip' })
    for (const byte of body) response.write(Buffer.of(byte))
    response.end()
  }
/** A gzip header whose file name goes on and on. */
const LONG_NAME = [0x1f, 0x8b, 8, 8, ...Array(15_000).fill(1)]
const errorOf = (work: Promise<unknown>) => work.then(() => 'no error', describeNetworkCode)

describeVariants<[string, FetchPort]>(
  [
    ['the global fetch', fetch],
    ['the fetch of Node', nodeFetch],
  ],
  (_, at) => at === 1,
)('%s', (_, send) => {
  const long = 'x'.repeat(MAX_BYTES)
  test.each<[string, RequestListener, string]>([
    ['a plain body', hello, 'hello'],
    ['a body of many chunks', (_, response) => response.end(long), long],
    ['gzip', packed('gzip', gzipSync(long)), long],
    ['deflate', packed('deflate', deflateSync('hello')), 'hello'],
    ['two codings', packed('GZIP, deflate', deflateSync(gzipSync('hello'))), 'hello'],
    ['a body in chunks of one byte', inChunks(20_000), ' '.repeat(20_000)],
    ['an unknown coding as it came', packed('other', Buffer.from('hello')), 'hello'],
    ['an empty body that claims gzip', packed('gzip', Buffer.alloc(0)), ''],
    ['a body that ends with its connection', raw('HTTP/1.0 200 OK\r\n\r\nhello'), 'hello'],
    ['no body with a 204', (_, response) => response.writeHead(204).end(), ''],
  ])('reads %s', async (_, listener, text) => {
    expect(await textOf(send((await serve(listener)).url, {}))).toBe(text)
  })

  test.each<[string, RequestListener]>([
    ['a body short of its length', raw('HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nhello')],
    [
      'chunks without the last',
      raw('HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\nh\r\n'),
    ],
    ['gzip that is none', packed('gzip', Buffer.from('hello, world'))],
    ['an answer that is not HTTP', raw('hello\r\n\r\n')],
    ['a switch of protocols', raw('HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n')],
    ['no answer', ({ socket }) => socket.destroy()],
  ])('fails on %s', async (_, listener) => {
    await expect(textOf(send((await serve(listener)).url, {}))).rejects.toThrow(TypeError)
  })

  test('joins repeated headers, and follows no redirect', async () => {
    const { url } = await serve(raw('HTTP/1.1 302 Found\r\nLocation: /a\r\nlocation: /b\r\n\r\n'))
    const { status, headers } = await send(url, { redirect: 'manual' })
    expect([status, headers.get('location'), headers.get('link')]).toEqual([302, '/a, /b', null])
  })

  test('names a refused connection and an unknown authority by their codes', async () => {
    const gone = `http://127.0.0.1:${await closedPort()}`
    expect(await errorOf(send(gone, {}))).toBe(' (ECONNREFUSED)')
    const { url } = await serve(hello, await createDevCertificates({ hosts: ['127.0.0.1'] }))
    expect(await errorOf(send(url, {}))).toBe(' (SELF_SIGNED_CERT_IN_CHAIN)')
  })

  test('sends nothing to a URL with credentials', async () => {
    const { url, sockets } = await serve(hello)
    await expect(send(url.replace('//', '//a:b@'), {})).rejects.toThrow(TypeError)
    expect(sockets).toEqual([])
  })
})

describe('the fetch of Node', () => {
  test.each<[string, RequestListener]>([
    ['gzip that is cut off', packed('gzip', gzipSync('hello').subarray(0, -4))],
    ['six codings', packed(Array(6).fill('gzip').join(), gzipSync('hello'))],
  ])('fails on %s', async (_, listener) => {
    await expect(textOf(nodeFetch((await serve(listener)).url, {}))).rejects.toThrow(TypeError)
  })

  test.each<[string, FetchInit, object]>([
    ['its name', {}, { 'user-agent': 'countersign', accept: '*/*', 'accept-encoding': 'gzip' }],
    [
      'a range uncompressed',
      { headers: { Range: 'bytes=0-1' } },
      { 'accept-encoding': 'identity' },
    ],
    [
      'a body with its own length, to the host of the URL',
      { method: 'POST', body: 'é', headers: { 'Content-Length': '1', Host: 'other' } },
      { body: 'é', 'content-length': '2', host: expect.stringContaining('127.0.0.1:') },
    ],
  ])('sends %s', async (_, init, seen) => {
    const { url } = await serve(async (request, response) => {
      response.end(
        JSON.stringify({ ...request.headers, body: String(await readRequestBody(request)) }),
      )
    })
    expect(JSON.parse(await textOf(nodeFetch(url, init)))).toMatchObject(seen)
  })

  test('uses one connection for a body that is read, a HEAD and a body that is discarded', async () => {
    const { url, sockets } = await serve(hello)
    await textOf(nodeFetch(url, {}))
    await nodeFetch(url, { method: 'HEAD' })
    discard(await nodeFetch(url, {}))
    await new Promise(setImmediate)
    await textOf(nodeFetch(url, {}))
    expect(sockets.length).toBe(1)
  })

  test.each([
    ['GET', IDLE_CONNECTION_MS - 1, 1],
    ['GET', IDLE_CONNECTION_MS, 2],
    ['POST', IDLE_CONNECTION_FOR_WRITES_MS - 1, 1],
    ['POST', IDLE_CONNECTION_FOR_WRITES_MS, 2],
  ])('a %s after a freeze of %i ms makes it %i connections', async (method, frozenMs, count) => {
    const { url, sockets } = await serve(hello)
    let now = 0
    const send = createNodeFetch({ now: () => now })
    await textOf(send(url, {}))
    now += frozenMs
    await textOf(send(url, { method }))
    expect(sockets.length).toBe(count)
  })

  test.each([
    ['a GET is repeated on a new one', 'GET', false, 'no error', 2],
    ['a GET is repeated only once', 'GET', true, ' (ECONNRESET)', 2],
    ['a POST is not repeated', 'POST', false, ' (ECONNRESET)', 1],
  ])('when the kept connections are dead, %s', async (_, method, isDown, error, tries) => {
    let dead: Socket[] = []
    let asked = 0
    const { url, sockets } = await serve((request, response) => {
      if (dead.length > 0) asked++
      if (dead.includes(request.socket) || (isDown && asked > 0)) request.socket.resetAndDestroy()
      else response.end('hello')
    })
    const send = createNodeFetch()
    await Promise.all([1, 2, 3].map(() => textOf(send(url, {}))))
    dead = [...sockets]
    expect([await errorOf(textOf(send(url, { method }))), asked]).toEqual([error, tries])
  })

  test.each<[string, RequestListener]>([
    ['an endless body', (_, response) => streamForever(response)],
    [
      'a body that unpacks without end',
      (_, response) => {
        const gzip = createGzip()
        gzip.pipe(response.writeHead(200, { 'content-encoding': 'gzip' }))
        response.on('close', () => gzip.destroy())
        streamForever(gzip as unknown as ServerResponse)
      },
    ],
  ])('hangs up on %s at the bound', async (_, listener) => {
    const { url, allClosed } = await serve(listener)
    await expect(textOf(nodeFetch(url, {}))).rejects.toThrow(`more than ${MAX_BYTES} bytes`)
    await allClosed()
  })

  test.each(['before the call', 'before the answer', 'within the body'])(
    'an abort %s gives its reason and leaves no connection',
    async (when) => {
      const { server, url, allClosed } = await serve(() => undefined)
      const ending = new AbortController()
      const reason = new Error('over')
      if (when === 'before the call') ending.abort(reason)
      const answer = nodeFetch(url, { signal: ending.signal })
      const ended = textOf(answer).catch((thrown: unknown) => thrown)
      if (when !== 'before the call') {
        const [, response] = (await once(server, 'request')) as [IncomingMessage, ServerResponse]
        if (when === 'within the body' && response.write('hel')) await answer
        ending.abort(reason)
      }
      expect(await ended).toBe(reason)
      await allClosed()
    },
  )

  test('a CA is trusted by its own fetch alone, which keeps its connection', async () => {
    const create = () => createDevCertificates({ hosts: ['127.0.0.1'] })
    const [own, other] = await Promise.all([create(), create()])
    const { url, sockets } = await serve(hello, own)
    for (const _ of [1, 2])
      expect(await textOf((await trustingFetch(own.ca))(url, {}))).toBe('hello')
    expect(sockets.length).toBe(1)
    await expect((await trustingFetch(other.ca))(url, {})).rejects.toThrow('fetch failed')
    await expect(nodeFetch(url, {})).rejects.toThrow('fetch failed')
  })

  test('gives way to a fetch that is lent, until that is taken back', async () => {
    const { url } = await serve(hello)
    overrideFetch(async () => new Response('lent'))
    const lent = nodeFetch(url, {})
    overrideFetch(undefined)
    expect([await textOf(lent), await textOf(nodeFetch(url, {}))]).toEqual(['lent', 'hello'])
  })
})

describe('what would cost far more than its length', () => {
  const brotli = brotliCompressSync('hello')
  const refused = (problem: string) =>
    ` (the response ${problem}; turn off compression in the server or its proxy)`
  const unasked = refused('has Brotli compression that was not asked for')
  test.each<[string, RequestListener, string, unknown]>([
    ['reads a short gzip body in tiny chunks', inGzipChunks(gzipSync('hello')), 'gzip', 'hello'],
    [
      'refuses a long body that unpacks to nothing',
      packed('gzip', Buffer.concat([Buffer.from(LONG_NAME), Buffer.alloc(2_000_000, 1)])),
      'gzip',
      refused('is far longer than what it unpacks to'),
    ],
    [
      'refuses a body that is compressed six times',
      packed(Array(6).fill('gzip').join(), gzipSync('hello')),
      'gzip',
      refused('is compressed more than 5 times'),
    ],
    ['refuses Brotli that it has not asked for', packed('br', brotli), 'gzip', unasked],
    ['refuses Brotli in Brotli', packed('br, br', brotliCompressSync(brotli)), 'br', unasked],
    ['reads Brotli that it has asked for', packed('br', brotli), 'gzip, br', 'hello'],
  ])('%s', async (_, listener, accepted, expected) => {
    const { url } = await serve(listener)
    const answer = nodeFetch(url, { headers: { 'Accept-Encoding': accepted } })
    expect(await textOf(answer).catch(describeNetworkCode)).toEqual(expected)
  })

  test('reads a long gzip body that does not compress', FULL_ONLY, async () => {
    const noise = randomBytes(8_000_000)
    const { url } = await serve(packed('gzip', gzipSync(noise)))
    const reader = { signal: new AbortController().signal, onBytes() {} }
    const name = { what: 'body', code: 'REGISTRY_TOO_LARGE' } as const
    const body = await readResponseBody(await nodeFetch(url, {}), noise.length, reader, name)
    expect(noise.equals(body)).toBe(true)
  })

  // Node 26 joins the chunks that arrive together, so no socket can deliver these one by one.
  const byteByByte = (bytes: Iterable<number>) =>
    Iterator.from(bytes).map((byte) => Buffer.of(byte))
  test.each([
    ['a long body in tiny chunks', () => ReadableStream.from(byteByByte(Buffer.alloc(150_000)))],
    [
      'tiny chunks that unpack to nothing',
      () =>
        new ReceivedBody(Readable.from(byteByByte(LONG_NAME)) as IncomingMessage, 'gzip', 'gzip'),
    ],
  ])('refuses %s', async (_, createBody) => {
    const text = textOf({ status: 200, headers: new Headers(), body: createBody() })
    expect(await text.catch(describeNetworkCode)).toMatch(/too many chunks.*buffer it/)
  })
})

test('a name that is being looked up is not looked up again', () => {
  const asked: { hostname: string; answer: (error: null, address: string) => void }[] = []
  const lookup = shareLookups((hostname, _, answer) => asked.push({ hostname, answer }))
  const addresses: unknown[] = []
  const ask = (hostname: string) => lookup(hostname, {}, (_, address) => addresses.push(address))
  for (const hostname of ['far.example', 'far.example', 'near.example']) ask(hostname)
  asked[0]!.answer(null, '192.0.2.1')
  ask('far.example')
  expect(addresses).toEqual(['192.0.2.1', '192.0.2.1'])
  expect(asked.map(({ hostname }) => hostname)).toEqual([
    'far.example',
    'near.example',
    'far.example',
  ])
})
