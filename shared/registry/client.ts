import { AdmissionError } from '../errors.ts'
import { type AddressOptions, createAddressPolicy } from '../http/address.ts'
import { type CaFinder, createGuardedFetch, type PrivateCheck } from '../http/fetch.ts'
import { MAX_ATTESTATION_BYTES, MAX_TRIES, REGISTRY_CALL_TIMEOUT_MS } from '../limits/registry.ts'
import type { CredentialsPort, FetchPort } from '../ports.ts'
import { shareQuestions } from '../sharing.ts'
import { createAuth } from './auth.ts'
import { createCircuitBreakers } from './circuit-breaker.ts'
import { SharedDownloads } from './downloads.ts'
import { REGISTRY_CODES } from './errors.ts'
import { createSession, RecentDescriptors } from './session.ts'
import { type CredentialNames, type RegistryClient, toApiHost } from './types.ts'

/** A registry's private CA, as PEM. */
export interface RegistryCa {
  host: string
  ca?: string
}

export interface RegistryClientOptions extends AddressOptions {
  fetch: FetchPort
  /** Epoch milliseconds. */
  now: () => number
  credentials: CredentialsPort
  /**
   * Resolves credentials that a policy names, in place of `credentials`. Without it such logins
   * fail.
   */
  credentialsFor?: (names: CredentialNames) => CredentialsPort
  /** In [0, 1), for the jitter of retries; Math.random unless given. */
  random?: () => number
  /** Registry `host[:port]` → other hosts its credential may be sent to because its token service is there. */
  tokenHosts?: Readonly<Record<string, readonly string[]>>
  /** They reach `fetch` as `extraCa`. */
  privateCas?: readonly RegistryCa[] | undefined
  /** See `GuardedFetchOptions`. */
  checkPrivate?: PrivateCheck | undefined
  /** The registries whose referrers API is not asked. */
  noReferrersApi?: readonly string[] | undefined
  /** Default `REGISTRY_CALL_TIMEOUT_MS`. */
  callTimeoutMs?: number
  /** How long a rollout keeps a tag's descriptor, and a cluster a digest's, milliseconds; not at all when absent. */
  tagTtlMs?: number
  /** Reviews that ask the same at the same time share the answer: see `shareQuestions`. */
  sharesQuestions?: boolean | undefined
  /** Default `MAX_ATTESTATION_BYTES`. */
  maxAttestationBytes?: number | undefined
}

/** A client for one instance. Throws `CONFIG_INVALID` when a host is not `host` or `host:port`. */
export function createRegistryClient(options: RegistryClientOptions): RegistryClient {
  const { now, credentials, credentialsFor = unnamed } = options
  const addresses = createAddressPolicy('REGISTRY_FORBIDDEN_ADDRESS', options)
  const fetch = createGuardedFetch({
    codes: REGISTRY_CODES,
    fetch: options.fetch,
    now,
    random: options.random ?? Math.random,
    addresses,
    findCa: options.privateCas && createCaFinder(options.privateCas),
    checkPrivate: options.checkPrivate,
    callTimeoutMs: options.callTimeoutMs ?? REGISTRY_CALL_TIMEOUT_MS,
  })
  const tokenHosts = options.tokenHosts ?? {}
  const authWith = createAuth({ fetch, addresses, now, tokenHosts })
  const getBreaker = createCircuitBreakers(now)
  const recent = options.tagTtlMs ? new RecentDescriptors(now, options.tagTtlMs) : undefined
  const shareFor = options.sharesQuestions ? shareQuestions(now) : undefined
  const downloads = options.sharesQuestions ? new SharedDownloads() : undefined
  return {
    session: (signal, requester, { tries = MAX_TRIES, addLogins, memory, rollout } = {}) => {
      const session = createSession({
        fetch,
        addresses,
        noReferrersApi: options.noReferrersApi,
        authFor: (context, names) =>
          authWith(context, names === undefined ? credentials : credentialsFor(names)),
        authWith,
        signal,
        tries,
        memory,
        // A shared blob is kept for the reviews that use it, so they must count it.
        downloads: requester && memory && downloads,
        maxAttestationBytes: options.maxAttestationBytes ?? MAX_ATTESTATION_BYTES,
        breaker: requester && getBreaker(requester),
        cluster: requester?.cluster,
        rollout,
        recent: requester && recent,
        share: requester && shareFor?.({ signal, timeMs: requester.timeMs }),
      })
      return addLogins?.(session) ?? session
    },
  }
}

function unnamed(): CredentialsPort {
  return async () => {
    throw new AdmissionError('CONFIG_INVALID', 'named registry credentials are not configured')
  }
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
