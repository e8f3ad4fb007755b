import type { CaFinder } from '../http/fetch.ts'
import { toApiHost } from './types.ts'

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
  const cas = new Map(entries.map(({ host, ca }) => [toApiHost(host), ca]))
  return (url, registry = url.host) => {
    const [own, inherited] = [cas.get(url.host), cas.get(toApiHost(registry))]
    return own && inherited && own !== inherited ? own + inherited : (own ?? inherited)
  }
}
