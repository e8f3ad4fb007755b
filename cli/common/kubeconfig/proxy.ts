import type { Agent } from 'node:http'
import { BlockList, isIP } from 'node:net'
import { AdmissionError } from '#shared/errors.ts'
import type { Io } from '../io.ts'

/** The agent for a cluster's `proxy-url`, else for the proxy that the environment names, if any. */
export async function createProxyAgent(
  server: URL,
  proxyUrl: string | undefined,
  env: Io['env'],
): Promise<Agent | undefined> {
  const named = proxyUrl || findProxy(server, env)
  if (!named) return undefined
  const proxy = named.includes('://') ? named : `http://${named}`
  // The URL may hold a password, so the message leaves it out.
  if (!URL.canParse(proxy) || !/^(https?|socks5h?):/.test(proxy))
    throw new AdmissionError('CLUSTER_REFUSED', 'the proxy is not an http, https or socks5 URL')
  const options = { keepAlive: true }
  if (proxy.startsWith('http'))
    return new (await import('https-proxy-agent')).HttpsProxyAgent(proxy, options)
  // kubectl lets the proxy resolve the server's name, which this library calls socks5h.
  const { SocksProxyAgent } = await import('socks-proxy-agent')
  return new SocksProxyAgent(proxy.replace(/^socks5:/, 'socks5h:'), options)
}

/** Follows https://pkg.go.dev/golang.org/x/net/http/httpproxy#Config, as kubectl does. */
export function findProxy(server: URL, env: Io['env']): string | undefined {
  const isTls = server.protocol === 'https:'
  const host = server.hostname.replace(/^\[|\]$/g, '')
  const port = server.port || (isTls ? '443' : '80')
  const direct = ['127.0.0.0/8', '::1', ...(env.NO_PROXY || env.no_proxy || '').split(',')]
  if (
    host === 'localhost' ||
    direct.some((entry) => covers(entry.trim().toLowerCase(), host, port))
  )
    return undefined
  return isTls ? env.HTTPS_PROXY || env.https_proxy : env.HTTP_PROXY || env.http_proxy
}

function covers(entry: string, host: string, port: string): boolean {
  if (entry === '*' || entry === host) return true
  const [address = '', bits] = entry.split('/')
  if (bits !== undefined) {
    const version = isIP(address)
    const isRange = /^\d+$/.test(bits) && Number(bits) <= (version === 4 ? 32 : 128)
    if (version === 0 || version !== isIP(host) || !isRange) return false
    const family = version === 4 ? 'ipv4' : 'ipv6'
    const range = new BlockList()
    range.addSubnet(address, Number(bits), family)
    return range.check(host, family)
  }
  const [, name, onlyPort = port] = /^\*?\[?(.+?)\]?(?::(\d+))?$/.exec(entry) ?? []
  if (name === undefined || onlyPort !== port) return false
  return name === host || (!isIP(host) && host.endsWith(name.startsWith('.') ? name : `.${name}`))
}
