import { badInput } from '#cli/common/errors.ts'
import type { AddressPolicy } from '#shared/http/address.ts'
import { quote } from '#shared/truncate.ts'

const ENTRY = /^(?:(https?):\/\/)?((?:[\w-]+\.)*[\w-]+|\[[\da-f:]+\])(:\d{1,5})?\/?$/
const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/

const DOCKER_HUB_API = 'registry-1.docker.io'
const DOCKER_HUB_NAMES = ['docker.io', 'index.docker.io', 'registry.hub.docker.com', DOCKER_HUB_API]
/** No pull from Docker Hub works without its token service and its storage. */
const DOCKER_HUB_SERVICES = [
  DOCKER_HUB_API,
  'auth.docker.io',
  'production.cloudflare.docker.com',
  'production.cloudfront.docker.com',
]

/** The hosts of `--chart-host`. Every request for a chart is checked here, at every hop. */
export class ChartHosts implements AddressPolicy {
  /** The `--chart-host` values that would have allowed the calls that were refused. */
  readonly unlisted = new Set<string>()
  readonly #origins: ReadonlySet<string>
  /** The origins that were listed by their own scheme, which is plain HTTP for bare loopback. */
  readonly #preferred: ReadonlySet<string>

  /** Takes the values as they were typed. Throws `CONFIG_INVALID` for one that is no host. */
  constructor(values: readonly string[]) {
    const entries = parseChartHosts(values)
    this.#origins = new Set(entries.flat())
    this.#preferred = new Set(entries.flatMap((origins) => origins.slice(0, 1)))
  }

  has(url: URL): boolean {
    // A blob: URL has the origin of the URL inside it.
    return isHttp(url) && this.#origins.has(url.origin)
  }

  check(url: URL): void {
    if (!isHttp(url)) throw badInput('the download leads to a URL that is neither HTTPS nor HTTP')
    refuseUserinfo(url)
    if (this.has(url)) return
    const entry = toEntry(url)
    this.unlisted.add(entry)
    throw badInput(
      `the download needs ${entry}, which is not listed: if you trust it, add --chart-host ${entry}`,
    )
  }

  /** Where a registry answers, listed or not. An `oci://` URL does not say whether that is with TLS. */
  locate(host: string): URL {
    const [secure, plain] = [new URL(`https://${host}`), new URL(`http://${host}`)]
    return this.has(plain) && !this.#preferred.has(secure.origin) ? plain : secure
  }

  baseUrl(host: string): URL {
    const url = this.locate(host)
    this.check(url)
    return url
  }
}

/**
 * The value of `--chart-host` that allows a URL. It is printed for the user to paste into a shell,
 * and the host of a URL may hold `$(…)` or a comma, so this throws for any but a plain name.
 */
export function toEntry({ protocol, host, hostname }: URL): string {
  if (host.length > 260 || !ENTRY.test(host)) throw badInput('a URL has no valid host name')
  return protocol === 'http:' && !LOOPBACK.test(hostname) ? `http://${host}` : host
}

export function toApiHost(host: string): string {
  return DOCKER_HUB_NAMES.includes(host) ? DOCKER_HUB_API : host
}

export function isHttp({ protocol }: URL): boolean {
  return protocol === 'https:' || protocol === 'http:'
}

export function refuseUserinfo({ username, password }: URL): void {
  if (username === '' && password === '') return
  throw badInput(
    'a URL with a user name or password in it is not called: log in with helm repo add or helm registry login instead',
  )
}

/** The origins that each listed host allows, the preferred one first. Throws `CONFIG_INVALID`. */
export function parseChartHosts(values: readonly string[]): string[][] {
  return values.flatMap((value) => value.split(',')).map(parseEntry)
}

function parseEntry(typed: string): string[] {
  const [, scheme, name, port = ''] = ENTRY.exec(typed.trim().toLowerCase()) ?? []
  if (name === undefined || !URL.canParse(`https://${name}${port}`)) throw notAHost(typed.trim())
  const toOrigin = (each: string) => new URL(`${each}://${name}${port}`).origin
  if (scheme === 'http') return [toOrigin('http')]
  if (DOCKER_HUB_NAMES.includes(new URL(toOrigin('https')).host))
    return DOCKER_HUB_SERVICES.map((host) => `https://${host}`)
  return (scheme === undefined && LOOPBACK.test(name) ? ['http', 'https'] : ['https']).map(toOrigin)
}

function notAHost(typed: string): Error {
  // What stands before an `@` may be a password.
  if (typed.includes('@')) return badInput('--chart-host takes no user name or password')
  const [, host = 'charts.example.com'] =
    /^(?:https:\/\/|oci:\/\/)?((?:http:\/\/)?[\w.-]+(?::\d{1,4})?)(?:\/|$)/.exec(typed) ?? []
  return badInput(
    `--chart-host ${quote(typed.replace(/\?.*/s, ''), 100)}: expected HOST or HOST:PORT without a path or a wildcard, such as ${host}`,
  )
}
