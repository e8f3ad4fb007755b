import { once } from 'node:events'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

/** Clients close idle connections earlier than this, an API server after 90 s. Milliseconds. */
const IDLE_MS = 600_000

/** Listens on the loopback interface and returns the port; 0 picks a free one. Rejects if taken. */
export async function listenLocally(server: Server, port = 0): Promise<number> {
  // A request fails if its connection is closed just as it is sent. Node applies the first timeout
  // after a response, and the other two to a connection that has had no request yet.
  server.keepAliveTimeout = IDLE_MS
  server.headersTimeout = IDLE_MS
  server.requestTimeout = IDLE_MS
  server.listen(port, '127.0.0.1')
  await once(server, 'listening')
  // A TCP server has an AddressInfo; strings belong to pipes.
  return (server.address() as AddressInfo).port
}

/** Cuts every connection and waits until the server is closed, which it may be already. */
export async function closeServer(server: Server): Promise<void> {
  if (!server.listening) return
  const closed = once(server, 'close')
  server.close()
  server.closeAllConnections()
  await closed
}

export async function readRequestBody(request: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = []
  // An http request gives Buffers unless an encoding was set.
  for await (const chunk of request) chunks.push(chunk as Buffer)
  return Buffer.concat(chunks)
}

const CHUNK = Buffer.alloc(64 * 1024, ' ')

/** Streams an endless body until the client disconnects. */
export function streamForever(response: ServerResponse): void {
  const more = () => {
    while (!response.destroyed && response.write(CHUNK));
  }
  response.on('drain', more)
  more()
}
