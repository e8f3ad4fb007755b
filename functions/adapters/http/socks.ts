import type { Duplex } from 'node:stream'
import { SocksClient } from 'socks'
import { createLookup } from './lookup.ts'
import type { Destination, ProxyServer } from './proxy-settings.ts'

/** Opens a connection through a SOCKS 5 proxy. */
export async function openSocksTunnel(
  proxy: ProxyServer,
  { host, port }: Destination,
  signal: AbortSignal | undefined,
): Promise<Duplex> {
  signal?.throwIfAborted()
  const login = proxy.login && { userId: proxy.login.username, password: proxy.login.password }
  const opening = SocksClient.createConnection({
    command: 'connect',
    proxy: { type: 5, host: proxy.host, port: proxy.port, ...login },
    socket_options: { port: proxy.port, lookup: createLookup() },
    // The proxy resolves the server's name, as it does for Go's programs.
    destination: { host, port },
  })
  return new Promise((resolve, reject) => {
    signal?.addEventListener('abort', reject)
    opening
      .then(({ socket }) => resolve(signal?.aborted ? socket.destroy() : socket), reject)
      .finally(() => signal?.removeEventListener('abort', reject))
  })
}
