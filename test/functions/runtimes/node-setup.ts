import http from 'node:http'
import { connect } from 'node:net'
import { onTestFinished } from 'vitest'
import { type App, textReply } from '#functions/middleware/http.ts'
import { startNodeServer } from '#functions/runtimes/node.ts'

/** An app that answers with what it was told. */
export const echo: App = {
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
export async function exchange(app: App, sent: string) {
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

export function get(port: number, headers: Record<string, string> = {}) {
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

export const POST = 'POST / HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n'
