import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import http from 'node:http'
import { connect } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type Body, readBody } from '#functions/middleware/body.ts'
import { type App, type Reply, textReply } from '#functions/middleware/http.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'

/** An app that answers with what it was told. */
const echo: App = {
  fetch: async ({ url, headers }, { address, remainingMs }) =>
    textReply(
      200,
      JSON.stringify({
        address,
        url,
        bearer: headers.get('authorization') ?? undefined,
        remainingMs,
      }),
    ),
}

/** Writes bytes to a new server, and gives all that comes back until the server closes. */
async function exchange(app: App, sent: string) {
  const server = await startNodeServer({ app, host: '127.0.0.1' })
  const socket = connect(server.port, '127.0.0.1').setEncoding('utf8')
  onTestFinished(() => {
    socket.destroy()
    return server.close()
  })
  socket.write(sent)
  const received = socket.toArray().then(
    (parts) => parts.join(''),
    () => '',
  )
  return { socket, received }
}

function get(port: number, headers: Record<string, string> = {}) {
  return new Promise<{ headers: http.IncomingHttpHeaders; text: string }>((resolve, reject) => {
    const agent = new http.Agent({ keepAlive: true })
    http
      .get({ host: '127.0.0.1', port, headers, agent }, (response) => {
        let text = ''
        response.setEncoding('utf8').on('data', (chunk) => {
          text += chunk
        })
        response.on('end', () => resolve({ headers: response.headers, text }))
      })
      .on('error', reject)
  })
}

describe('startNodeServer', () => {
  test('tells the app the address of the socket, whatever headers claim', async () => {
    const server = await startNodeServer({ app: echo, host: '127.0.0.1' })
    const { text } = await get(server.port, { 'x-forwarded-for': '203.0.113.7' })
    expect(JSON.parse(text)).toEqual({ address: '127.0.0.1', url: 'https://server/' })
    await server.close()
  })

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

  test.each([
    ['resolves dot segments', 'GET /a/../b?c', '', '"url":"https://server/b?c"'],
    ['keeps two slashes on this host', 'GET //other/x', '', '"url":"https://server//other/x"'],
    ['takes an absolute target', 'GET http://other/x', '', '"url":"http://other/x"'],
    ['resolves encoded dot segments', 'GET /a/%2e%2e/b', '', '"url":"https://server/b"'],
    ['refuses a target of another protocol', 'GET ftp://x/', '', 'HTTP/1.1 400'],
    ['refuses a target that is no path', 'OPTIONS *', '', 'HTTP/1.1 400'],
    ['hides no repeated header', 'GET /', 'Authorization: a\r\nAUTHORIZATION: b\r\n', '"a, b"'],
  ])('%s', async (_, line, headers, expected) => {
    const sent = `${line} HTTP/1.1\r\nHost: x\r\n${headers}Connection: close\r\n\r\n`
    expect(await (await exchange(echo, sent)).received).toContain(expected)
  })

  test.each(['[0:0:0:0:0:0:0:1]:8443', '127.1', 'x/readyz?'])(
    'ignores the host %s',
    async (host) => {
      const { received } = await exchange(
        echo,
        `GET /a HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`,
      )
      expect(await received).toContain('"url":"https://server/a"')
    },
  )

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

  const POST = 'POST / HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n'

  test('answers and hangs up on a caller whose body is not wanted and does not end', async () => {
    const { received } = await exchange(echo, `${POST}Content-Length: 999\r\n\r\n{`)
    expect(await received).toContain('HTTP/1.1 200')
  })

  test('keeps the connection after a body that was not wanted', async () => {
    const one = `${POST}Content-Length: 2\r\n`
    const { received } = await exchange(echo, `${one}\r\n{}${one}Connection: close\r\n\r\n{}`)
    expect((await received).match(/HTTP\/1.1 200/g)).toHaveLength(2)
  })

  const CHUNKED = `${POST}Transfer-Encoding: chunked\r\n\r\n`
  test.each([
    ['in chunks is joined', '1\r\n[\r\n1\r\n]\r\n0\r\n\r\n', 'wait', { text: '[]' }],
    [
      'without end is cut',
      `50\r\n${'x'.repeat(80)}\r\n`,
      'wait',
      { error: { code: 'REQUEST_TOO_LARGE' } },
    ],
    ['that breaks off is refused', '2\r\n[]\r\n', 'hang up', { error: { code: 'REVIEW_INVALID' } }],
    [
      'that is late is refused',
      '2\r\n[]\r\n',
      'time out',
      { error: { code: 'DEADLINE_EXCEEDED' } },
    ],
  ])('a body %s', async (_, body, then, expected) => {
    const deadline = new AbortController()
    let begin = (_: [Body | Promise<Body>]) => {}
    const begun = new Promise<[Body | Promise<Body>]>((resolve) => {
      begin = resolve
    })
    const app: App = {
      fetch: async ({ headers }, { body }) => {
        const sent = { type: headers.get('content-type') ?? undefined, body }
        const read = readBody(sent, 10, deadline.signal, { hold: () => undefined })
        begin([read])
        return textReply(200, (await read).status)
      },
    }
    const { socket } = await exchange(app, CHUNKED + body)
    const [read] = await begun
    if (then === 'hang up') socket.destroy()
    if (then === 'time out') deadline.abort()
    expect(await read).toMatchObject(expected)
  })

  test('rejects when its port is taken', async () => {
    const server = await startNodeServer({ app: echo, host: '127.0.0.1' })
    const second = startNodeServer({ app: echo, host: '127.0.0.1', port: server.port })
    await expect(second).rejects.toMatchObject({ code: 'EADDRINUSE' })
    await server.close()
  })
})
