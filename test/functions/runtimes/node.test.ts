import { describe, expect, test } from 'vitest'
import { type Body, readBody } from '#functions/middleware/body.ts'
import { type App, textReply } from '#functions/middleware/http.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'
import { echo, exchange, get, POST } from './node-setup.ts'

describe('startNodeServer', () => {
  test('tells the app the address of the socket, whatever headers claim', async () => {
    const server = await startNodeServer({ app: echo, host: '127.0.0.1' })
    const { text } = await get(server.port, { 'x-forwarded-for': '203.0.113.7' })
    expect(JSON.parse(text)).toEqual({ address: '127.0.0.1', url: 'https://server/' })
    await server.close()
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

  test('answers and hangs up on a caller whose body is not wanted and does not end', async () => {
    const { received } = await exchange(echo, `${POST}Content-Length: 999\r\n\r\n{`)
    expect(await received).toContain('HTTP/1.1 200')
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
})
