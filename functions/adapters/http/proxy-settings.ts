import { BlockList, isIP } from 'node:net'
import { domainToASCII } from 'node:url'
import { unbracket } from '#shared/ip.ts'
import type { EnvVars } from '../variables.ts'

/** A failure of the proxy. Its message never holds the proxy's login, so callers may show it. */
export class ProxyError extends Error {
  override readonly name = 'ProxyError'
}

export interface ProxyServer {
  protocol: string
  host: string
  port: number
  login?: { username: string; password: string }
  /** The variable or key that names it. */
  setting: string
}

/** Where a call goes. An IPv6 address has no brackets. */
export interface Destination {
  isTls: boolean
  host: string
  port: number
}

/** The proxy for a destination, or undefined for a direct call. Throws ProxyError if it is invalid. */
export type ProxyFinder = (destination: Destination) => ProxyServer | undefined

const DEFAULT_PORTS: Readonly<Record<string, number>> = {
  'http:': 80,
  'https:': 443,
  'socks5:': 1080,
  'socks5h:': 1080,
}

/**
 * This machine, and where clouds hand out an instance's or a container's credentials. A proxy would
 * reach its own in their place, and see the credentials.
 */
const ALWAYS_DIRECT = [
  'localhost',
  '127.0.0.0/8',
  '::1',
  '169.254.0.0/16',
  'fd00:ec2::/32',
  'metadata.google.internal',
]

/** Reads the variables as https://pkg.go.dev/golang.org/x/net/http/httpproxy#Config describes. */
export function createProxyFinder(env: EnvVars): ProxyFinder {
  const [plain, secure] = [readSetting(env, 'HTTP_PROXY'), readSetting(env, 'HTTPS_PROXY')]
  const exempt = readSetting(env, 'NO_PROXY')?.value.split(',') ?? []
  const matchers = [...ALWAYS_DIRECT, ...exempt].map((each) => toMatcher(each.trim().toLowerCase()))
  const metadataHost = env.GCE_METADATA_HOST
  if (typeof metadataHost === 'string') matchers.push(toMetadataMatcher(metadataHost))
  return (destination) => {
    const setting = destination.isTls ? secure : plain
    if (setting === undefined || matchers.some((matches) => matches(destination))) return undefined
    return parseProxy(setting.value, setting.name)
  }
}

/** The variables that name an invalid proxy, each with its error. */
export function findProxyErrors(env: EnvVars): { path: string; message: string }[] {
  return ['HTTPS_PROXY', 'HTTP_PROXY'].flatMap((name) => {
    const setting = readSetting(env, name)
    const isValid = setting === undefined || tryParseProxy(setting.value) !== undefined
    return isValid ? [] : [{ path: setting.name, message: INVALID }]
  })
}

const INVALID =
  'is not a valid proxy address: expected [http|https|socks5://][user:password@]host[:port], with the login percent-encoded'

/** Throws ProxyError. Go would call directly, which hides the mistake and evades the proxy. */
export function parseProxy(text: string, setting: string): ProxyServer {
  const proxy = tryParseProxy(text)
  if (proxy === undefined) throw new ProxyError(`${setting} ${INVALID}`)
  return { ...proxy, setting }
}

export function toDestination({ protocol, hostname, port }: URL): Destination {
  const isTls = protocol === 'https:'
  return { isTls, host: unbracket(hostname), port: Number(port || (isTls ? 443 : 80)) }
}

/** `host:port`, as a URL writes it. */
export function formatAddress({ host, port }: { host: string; port: number }): string {
  return `${isIP(host) === 6 ? `[${host}]` : host}:${port}`
}

function readSetting(env: EnvVars, upper: string): { name: string; value: string } | undefined {
  for (const name of [upper, upper.toLowerCase()]) {
    const value = env[name]
    if (typeof value === 'string' && value !== '') return { name, value }
  }
  return undefined
}

function tryParseProxy(text: string): Omit<ProxyServer, 'setting'> | undefined {
  try {
    const url = new URL(text.includes('://') ? text : `http://${text.trim()}`)
    const { protocol, hostname, username, password } = url
    const usualPort = DEFAULT_PORTS[protocol]
    // After an unescaped / ? or # in a password, the start of the login would pass for the address.
    const isCutOff = `${url.pathname}${url.search}${url.hash}`.includes('@')
    if (usualPort === undefined || hostname === '' || isCutOff) return undefined
    const login = { username: decodeURIComponent(username), password: decodeURIComponent(password) }
    const address = { protocol, host: unbracket(hostname), port: Number(url.port || usualPort) }
    return username === '' && password === '' ? address : { ...address, login }
  } catch {
    // The parser's error holds the whole address, with the login.
    return undefined
  }
}

/** Matches plain calls to just this `host[:port]`, which hands out credentials too. */
function toMetadataMatcher(address: string): (destination: Destination) => boolean {
  const url = `http://${address.trim()}`
  const server = URL.canParse(url) ? toDestination(new URL(url)) : undefined
  return ({ isTls, host, port }) => !isTls && host === server?.host && port === server.port
}

/** As in Go, a malformed entry of `NO_PROXY` matches nothing. */
function toMatcher(entry: string): (destination: Destination) => boolean {
  if (entry === '*') return () => true
  const [, network = '', bits] = /^(.+)\/(\d{1,3})$/.exec(entry) ?? []
  if (bits !== undefined) {
    const isInRange = toRange(network, Number(bits))
    return ({ host }) => isInRange(host)
  }
  const [, written = entry, onlyPort] = /^(\[.+\]|[^:]+):(\d+)$/.exec(entry) ?? []
  const name = unbracket(written)
  const matches = isIP(name) === 0 ? toDomain(name) : toRange(name)
  return ({ host, port }) => (onlyPort === undefined || Number(onlyPort) === port) && matches(host)
}

function toRange(network: string, bits?: number): (host: string) => boolean {
  const version = isIP(network)
  const allBits = version === 4 ? 32 : 128
  if (version === 0 || (bits ?? 0) > allBits) return () => false
  const range = new BlockList()
  range.addSubnet(network, bits ?? allBits, version === 4 ? 'ipv4' : 'ipv6')
  return (host) =>
    isIP(host) === 4
      ? version === 4 && range.check(host, 'ipv4')
      : isIP(host) === 6 && range.check(host, 'ipv6')
}

/** `example.com` covers that host and those below it; `.example.com` and `*.example.com` the latter. */
function toDomain(name: string): (host: string) => boolean {
  const bare = name.replace(/^\*?\./, '')
  const domain = /^[ -~]*$/.test(bare) ? bare : domainToASCII(bare)
  if (domain === '') return () => false
  return (host) =>
    isIP(host) === 0 && (host.endsWith(`.${domain}`) || (bare === name && host === domain))
}
