import type { ClientRequest } from 'node:http'
import type { Duplex } from 'node:stream'
import { SocksProxyAgent } from 'socks-proxy-agent'
import { type Destination, formatAddress, type ProxyServer } from './proxy-settings.ts'

/** Opens a connection through a SOCKS 5 proxy. */
export async function openSocksTunnel(
  proxy: ProxyServer,
  { host, port }: Destination,
  signal: AbortSignal | undefined,
): Promise<Duplex> {
  // Go lets the proxy resolve the server's name, which this library calls socks5h.
  const url = new URL(`socks5h://${formatAddress(proxy)}`)
  url.username = encodeURIComponent(proxy.login?.username ?? '')
  url.password = encodeURIComponent(proxy.login?.password ?? '')
  const agent = new SocksProxyAgent(url)
  // It would keep the brackets of an IPv6 address.
  agent.proxy.host = proxy.host
  signal?.throwIfAborted()
  // The library needs the request only for TLS and timeouts, and neither is left to it.
  const opening = agent.connect({} as ClientRequest, { host, port, secureEndpoint: false })
  return new Promise((resolve, reject) => {
    signal?.addEventListener('abort', reject)
    opening
      .then((socket) => resolve(signal?.aborted ? socket.destroy() : socket), reject)
      .finally(() => signal?.removeEventListener('abort', reject))
  })
}
