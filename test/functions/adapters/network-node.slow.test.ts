import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { ReadableStream } from 'node:stream/web'
import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { readRequestBody } from '#cli/http/loopback.ts'
import { createNodeFetch, IDLE_CONNECTION_FOR_WRITES_MS } from '#functions/adapters/http/fetch.ts'
import { nodeFetch, overrideFetch } from '#functions/adapters/network-node.ts'
import { discard, readResponseBody } from '#shared/http/body.ts'
import { IDLE_CONNECTION_MS } from '#shared/limits/registry.ts'
import type { FetchInit } from '#shared/ports.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import {
  byteByByte,
  describeRefusal,
  errorOf,
  hello,
  packed,
  serve,
  TOO_MANY,
  textOf,
} from './network-node-setup.ts'

describe('the fetch of Node', () => {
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

  test('gives way to a fetch that is lent, until that is taken back', async () => {
    const { url } = await serve(hello)
    overrideFetch(async () => new Response('lent'))
    const lent = nodeFetch(url, {})
    overrideFetch(undefined)
    expect([await textOf(lent), await textOf(nodeFetch(url, {}))]).toEqual(['lent', 'hello'])
  })
})

describe('what would cost far more than its length', () => {
  test('reads a long gzip body that does not compress', FULL_ONLY, async () => {
    const noise = randomBytes(8_000_000)
    const { url } = await serve(packed('gzip', gzipSync(noise)))
    const reader = { signal: new AbortController().signal, onBytes() {} }
    const name = { what: 'body', code: 'REGISTRY_TOO_LARGE' } as const
    const body = await readResponseBody(await nodeFetch(url, {}), noise.length, reader, name)
    expect(noise.equals(body)).toBe(true)
  })

  test('refuses a long body in tiny chunks', async () => {
    const body = ReadableStream.from(byteByByte(Buffer.alloc(150_000)))
    expect(await describeRefusal(body)).toMatch(TOO_MANY)
  })
})
