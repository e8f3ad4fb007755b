import { type AddressPolicy, isPublicHostName } from '../http/address.ts'

/** Token services that are known to be elsewhere than the registry they serve. */
const KNOWN: Readonly<Record<string, readonly string[]>> = {
  'registry-1.docker.io': ['auth.docker.io'],
  'registry.hub.docker.com': ['auth.docker.io'],
}

/**
 * A host that is named for its service, and the domain that runs it. Any other first label may name
 * a tenant, as in `shop.azurecr.io`, whose siblings belong to strangers.
 */
const SERVICE_HOST =
  /^(?:(?:gitlab-|docker-|container-)?registry|docker|containers?|cr|images)(\.[^.]+\..+)$/

/** Domains like `co.uk`, below which every name has another owner. */
const COUNTRY_SUFFIX = /^\.(?:ac|co|com|edu|go|gov|ne|net|or|org)\.[a-z]{2}$/

/**
 * True when the credential of a registry may be sent to this realm. The realm comes from a header,
 * so it has to be on the registry's own origin or be named for this registry. At the HTTPS port it
 * may also be on the registry's host, a parent domain (`gitlab.com` for `registry.gitlab.com`) or a
 * sibling (`gitlab.example.com` for `registry.example.com`). Credentials are looked up by the
 * registry and never by the realm, so a challenge cannot call up those of another host.
 */
export function mayLogInAt(
  realm: URL,
  host: string,
  addresses: AddressPolicy,
  tokenHosts: Readonly<Record<string, readonly string[]>>,
): boolean {
  const registry = addresses.baseUrl(host)
  if (realm.origin === registry.origin) return true
  const named = [KNOWN, tokenHosts].some((hosts) => {
    return Object.hasOwn(hosts, host) && hosts[host]?.includes(realm.host)
  })
  if (named) return true
  if (realm.protocol !== 'https:' || realm.port !== '') return false
  const [own, other] = [registry.hostname, realm.hostname]
  const isParent = isPublicHostName(other) && own.endsWith(`.${other}`)
  return own === other || isParent || isSibling(own, other)
}

function isSibling(own: string, other: string): boolean {
  const domain = SERVICE_HOST.exec(own)?.[1]
  if (domain === undefined || COUNTRY_SUFFIX.test(domain)) return false
  return other.slice(other.indexOf('.')) === domain
}
