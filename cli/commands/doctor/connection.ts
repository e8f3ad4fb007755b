import { lookup } from 'node:dns/promises'
import { type Diagnosis, fail, ok, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { getHost } from '#cli/common/webhooks/tls-check.ts'
import { isPrivateAddress } from '#functions/adapters/http/private-address.ts'
import {
  createProxyFinder,
  formatAddress,
  ProxyError,
  toDestination,
} from '#functions/adapters/http/proxy-settings.ts'
import { MAX_WEBHOOK_URL_CHARS } from '#shared/limits/webhook.ts'
import { findPlatformRisks, listPlatformNotes } from '#shared/tools/webhook/platforms.ts'
import { findUrlErrors } from '#shared/tools/webhook/validate.ts'
import { buildRouteUrl, type Endpoint } from './endpoints.ts'
import type { ProbeTarget } from './types.ts'

/** Checks the URLs against the API server's validation rules and the length limit. */
export function checkUrl(target: ProbeTarget, endpoint: Endpoint): Diagnosis {
  const urls = endpoint.routes.map((route) => buildRouteUrl(target, route))
  const unusable = urls.every((url) => URL.canParse(url)) ? [] : ['not a valid URL']
  const errors = [...new Set([...urls.flatMap(findUrlErrors), ...unusable])]
  if (errors.length > 0) {
    const fix = 'set endpoint in the config to https://host[:port][/path]'
    return fail('url', errors.join('; ').replaceAll(target.token, '<token>'), fix)
  }
  const longest = Math.max(...urls.map(({ length }) => length))
  if (longest > MAX_WEBHOOK_URL_CHARS) {
    const found = `the URL has ${longest} characters; the limit is ${MAX_WEBHOOK_URL_CHARS}`
    return fail('url', found, 'shorten the path of endpoint')
  }
  const isForWebhooks = endpoint.routes.some((route) => route !== 'image-review')
  const below = isForWebhooks ? 'ivpol/…' : 'image-review'
  return ok('url', `${endpoint.url}/v1/${target.cluster.name}/<token>/${below}`)
}

/** Checks that the host resolves, and warns about loopback and private addresses. */
export async function checkDns(
  { url }: Endpoint,
  { env = {} }: Pick<ProbeTarget, 'env'> = {},
): Promise<Diagnosis> {
  const host = getHost(url)
  try {
    const proxy = createProxyFinder(env)(toDestination(new URL(url)))
    if (proxy !== undefined) {
      const fix = 'if the API server calls without this proxy, list the host in NO_PROXY here'
      return skip('dns', `${host} is resolved by the proxy ${formatAddress(proxy)}`, fix)
    }
    const addresses = (await lookup(host, { all: true })).map(({ address }) => address)
    const found = `${host} resolves to ${addresses.join(', ')}`
    if (addresses.some(isLoopback)) {
      const fix =
        'a loopback address is reachable only from this machine: set endpoint to a public host name'
      return warn('dns', found, fix)
    }
    return addresses.every(isPrivateAddress)
      ? warn('dns', found, 'a private address: make sure that the control plane has a route to it')
      : ok('dns', found)
  } catch (thrown) {
    if (thrown instanceof ProxyError) return fail('dns', thrown.message, 'correct or unset it')
    const { code = 'unknown' } = thrown as { code?: string }
    return fail(
      'dns',
      `${host} does not resolve (${code})`,
      'create the DNS record of endpoint, or correct the name; API servers use the DNS resolver of their node, not cluster DNS; see also the egress check',
    )
  }
}

function isLoopback(address: string): boolean {
  return address === '::1' || address.startsWith('127.')
}

/** Advice on control plane egress. Always `skip`: it cannot be tested from outside the cluster. */
export function checkEgress({ cluster }: ProbeTarget, endpoints: readonly Endpoint[]): Diagnosis {
  const hosts = [...new Set(endpoints.map(({ url }) => new URL(url).host))].join(' and ')
  const from = cluster.cidrs === undefined ? '' : ' from an address in cidrs'
  const found = `cannot test from here whether the control plane can reach ${hosts}${from}`
  const general = `run \`countersign status --cluster ${cluster.name}\`, which calls through the API server`
  return skip('egress', found, listPlatformNotes(cluster)[0] ?? general)
}

/** Warns of the settings that cannot work, or do not protect, on the cluster's platform. */
export function checkPlatform({ cluster }: ProbeTarget): Diagnosis[] {
  return findPlatformRisks(cluster).map(({ message, fix }) => warn('platform', message, fix))
}
