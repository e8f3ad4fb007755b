import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type http from 'node:http'
import { connect } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type App, type Reply, textReply } from '#functions/middleware/http.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import { echo, exchange, get, POST } from './node-setup.ts'

describe('startNodeServer', () => {
  test('keeps connections longer than the 90 seconds Go keeps them', async () => {
    const server = await startNodeServer({ app: echo, host: '127.0.0.1' })
    const { headers } = await get(server.port)
    expect(Number(/timeout=(\d+)/.exec(String(headers['keep-alive']))?.[1])).toBeGreaterThan(90)
    await server.close()
  })

  // Node checks these with a clock that a test cannot move, so the test reads them from the server.
  test.each(['headersTimeout', 'requestTimeout'] as const)(
    'does not let its %s close a connection that Go has opened and not used yet',
    async (timeout) => {
      const timeouts: number[] = []
      const note = (message: unknown) =>
        timeouts.push((message as { server: http.Server }).server[timeout])
      subscribe('http.server.request.start', note)
      onTestFinished(() => void unsubscribe('http.server.request.start', note))
      const server = await startNodeServer({ app: echo, host: '127.0.0.1' })
      await get(server.port)
      await server.close()
      expect(timeouts[0]).toBeGreaterThan(90_000)
    },
  )

  test('closes although clients keep idle connections', async () => {
    const server = await startNodeServer({ app: echo, host: '127.0.0.1' })
    await get(server.port)
    const socket = connect(server.port, '127.0.0.1')
    await new Promise((resolve) => socket.once('connect', resolve))
    const ended = new Promise((resolve) => socket.once('close', resolve))
    await server.close()
    await ended
  })

  test('waits for an answer under way when it closes', async () => {
    let finish = () => {}
    const slow = {
      fetch: () =>
        new Promise<Reply>((resolve) => {
          finish = () => resolve(textReply(200, 'late'))
          started()
        }),
    }
    let started = () => {}
    const isUnderWay = new Promise<void>((resolve) => {
      started = resolve
    })
    const server = await startNodeServer({ app: slow, host: '127.0.0.1' })
    const answer = get(server.port)
    await isUnderWay
    const closed = server.close()
    finish()
    expect((await answer).text).toBe('late')
    await closed
  })

  test('leaves the global Request and Response alone', async () => {
    const server = await startNodeServer({ app: echo, host: '127.0.0.1' })
    onTestFinished(() => server.close())
    expect(await fetch(`http://127.0.0.1:${server.port}`)).toBeInstanceOf(Response)
  })

  test('counts requests until the app has replied, also pipelined ones whose caller has left', async () => {
    const replies: (() => void)[] = []
    let onBoth = () => {}
    const both = new Promise<void>((resolve) => {
      onBoth = resolve
    })
    const app: App = {
      fetch: () =>
        new Promise((resolve) => {
          if (replies.push(() => resolve(textReply(200, ''))) === 2) onBoth()
        }),
    }
    const server = await startNodeServer({ app, host: '127.0.0.1' })
    const socket = connect(server.port, '127.0.0.1')
    socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n'.repeat(2))
    await both
    socket.destroy()
    await server.close()
    expect(server.requests.size).toBe(2)
    for (const reply of replies) reply()
    await server.requests.drained()
    expect(server.requests.size).toBe(0)
  })

  test('keeps the connection after a body that was not wanted', async () => {
    const one = `${POST}Content-Length: 2\r\n`
    const { received } = await exchange(echo, `${one}\r\n{}${one}Connection: close\r\n\r\n{}`)
    expect((await received).match(/HTTP\/1.1 200/g)).toHaveLength(2)
  })

  test('rejects when its port is taken', async () => {
    const server = await startNodeServer({ app: echo, host: '127.0.0.1' })
    const second = startNodeServer({ app: echo, host: '127.0.0.1', port: server.port })
    await expect(second).rejects.toMatchObject({ code: 'EADDRINUSE' })
    await server.close()
  })
})
