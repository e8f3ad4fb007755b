import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { Readable } from 'node:stream'
import { brotliCompressSync, createGzip, deflateSync, gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { streamForever } from '#cli/http/loopback.ts'
import { ReceivedBody } from '#functions/adapters/http/body.ts'
import { nodeFetch, trustingFetch } from '#functions/adapters/network-node.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import type { FetchPort } from '#shared/ports.ts'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { describeVariants } from '#test/runner/variants.ts'
import {
  byteByByte,
  describeRefusal,
  errorOf,
  hello,
  MAX_BYTES,
  packed,
  serve,
  TOO_MANY,
  textOf,
} from './network-node-setup.ts'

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

  test('refuses tiny chunks that unpack to nothing', async () => {
    const message = Readable.from(byteByByte(LONG_NAME)) as IncomingMessage
    expect(await describeRefusal(new ReceivedBody(message, 'gzip', 'gzip'))).toMatch(TOO_MANY)
  })
})
