import type { CaFinder } from '../http/fetch.ts'

/** A registry's private CA, as PEM. */
export interface RegistryCa {
  host: string
  ca?: string
}

/**
 * A CA holds for its own host, and for the hosts to which that registry sends its clients: its token
 * service and its storage. It never vouches for a host in another registry's call.
 */
export function createCaFinder(entries: readonly RegistryCa[]): CaFinder {
  const cas = new Map(entries.map(({ host, ca }) => [normalize(host), ca]))
  return (url, registry = url.host) => {
    const [own, inherited] = [cas.get(url.host), cas.get(normalize(registry))]
    return own && inherited && own !== inherited ? own + inherited : (own ?? inherited)
  }
}

/** The host as the URLs of its API have it. */
function normalize(host: string): string {
  return host.replace(/:443$/, '').replace(/^(index\.)?docker\.io$/, 'registry-1.docker.io')
}
