// A proxy with a TLS server behind it, on a thread of its own, so that it answers while the test's thread is blocked.
import { createServer } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { parentPort, workerData } from 'node:worker_threads'
import { listenLocally } from '#cli/http/loopback.ts'

const { key, cert, greeted } = workerData
const server = createTlsServer({ key, cert }, (_, response) => response.end())
// The server has its keys just before it sends its part of the handshake.
server.on('keylog', () =>
  setImmediate(() => {
    Atomics.store(greeted, 0, 1)
    Atomics.notify(greeted, 0)
  }),
)
const proxy = createServer().on('connect', (_, socket) =>
  socket.write('HTTP/1.1 200 OK\r\n\r\n', () => server.emit('connection', socket)),
)
parentPort!.postMessage(await listenLocally(proxy))
