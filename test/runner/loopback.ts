// Fails the run if a server in a test's process listens beyond loopback. This is a module of its own, so that it subscribes once per process.
import { subscribe } from 'node:diagnostics_channel'
import type { Server } from 'node:net'

subscribe('tracing:net.server.listen:asyncEnd', (message) => {
  const { server } = message as { server: Server }
  const bound = server.address()
  if (bound === null || typeof bound === 'string' || /^(127\.|::1$)/.test(bound.address)) return
  throw new Error(`a test listens on ${bound.address}, which is not loopback: listen on 127.0.0.1`)
})
