import { type Bytes, concat, sha256, toBase64, toHex } from '../../bytes.ts'
import { Cache } from '../../cache.ts'
import { AdmissionError } from '../../errors.ts'
import { type AddressPolicy, createAddressPolicy } from '../../http/address.ts'
import type { CallContext } from '../../http/context.ts'
import { sameCode } from '../../http/errors.ts'
import { createGuardedFetch, type GuardedFetch } from '../../http/fetch.ts'
import { REJECTION_TTL_MS } from '../../limits/cache.ts'
import { UNRESPONSIVE_AFTER_MS } from '../../limits/registry.ts'
import {
  CRL_TIMEOUT_MS,
  MAX_CRL_BYTES,
  MAX_OCSP_BYTES,
  OCSP_TIMEOUT_MS,
} from '../../limits/signature.ts'
import type { FetchPort } from '../../ports.ts'
import { isCancelled } from '../../timeout.ts'
import type { Certificate } from '../x509/certificate.ts'
import { printName } from '../x509/name.ts'
import { readCrl } from './crl.ts'
import { encodeRequest, readOcsp } from './ocsp.ts'
import { asUnknown, hasRevocationInfo, isHeld, NOTHING_TO_ASK, unknown } from './status.ts'
import type { CertificateStatus, RevocationSource, RevocationStatus } from './types.ts'

/** OCSP responders, and CRLs, asked about one certificate: real ones name one of each. */
const MAX_REVOCATION_URLS = 2

/**
 * Longest time a revocation status is cached, milliseconds, however long it is valid: a revocation
 * should take effect soon.
 */
export const MAX_REVOCATION_TTL_MS = 300_000

export interface RevocationOptions {
  fetch: FetchPort
  /** Epoch milliseconds. */
  now: () => number
  /** Non-public hosts that the operator allows, over HTTP or HTTPS: exact `host[:port]`. */
  allowedHosts?: readonly string[]
  /** In [0, 1), for the jitter of retries; Math.random unless given. */
  random?: () => number
}

/**
 * An instance's factory of per-review sources. A status is cached until its `nextUpdate`, for five
 * minutes at most. A review looks each certificate up once, within its own budget. Throws
 * `CONFIG_INVALID` when a host is not `host` or `host:port`.
 *
 * Requests go to public or allowed hosts, and may use plain HTTP because responses are signed. Pass
 * only chains that lead to a trust store: their URLs are fetched.
 */
export function createRevocation(
  options: RevocationOptions,
): (review: CallContext) => RevocationSource {
  const known = new Cache<CertificateStatus>()
  const addresses = addressesOf(options.allowedHosts ?? [])
  const codes = sameCode('REVOCATION_UNKNOWN')
  const fetch = options.fetch.direct ?? options.fetch
  const fetchWithin = (callTimeoutMs: number) =>
    createGuardedFetch({ random: Math.random, ...options, fetch, codes, addresses, callTimeoutMs })
  const asking = { ocsp: fetchWithin(OCSP_TIMEOUT_MS), crl: fetchWithin(CRL_TIMEOUT_MS) }
  const reviews = new WeakMap<CallContext, ReviewSource>()
  return (review) => {
    const source = reviews.get(review) ?? new ReviewSource(options.now, known, asking, review)
    reviews.set(review, source)
    return source
  }
}

class ReviewSource implements RevocationSource {
  readonly #now: () => number
  readonly #known: Cache<CertificateStatus>
  readonly #fetch: { ocsp: GuardedFetch; crl: GuardedFetch }
  readonly #review: CallContext
  readonly #asked = new Map<string, Promise<CertificateStatus>>()
  /** CRLs by their URL: certificates of one issuer share one. */
  readonly #lists = new Map<string, Promise<Bytes>>()
  #isBudgetSpent = false

  constructor(
    now: () => number,
    known: Cache<CertificateStatus>,
    fetch: { ocsp: GuardedFetch; crl: GuardedFetch },
    review: CallContext,
  ) {
    this.#now = now
    this.#known = known
    this.#fetch = fetch
    this.#review = review
  }

  async status(chain: readonly Certificate[], signedAt?: number): Promise<RevocationStatus> {
    const named = chain.slice(0, -1).flatMap((certificate, index) => {
      const issuer = chain[index + 1]
      return issuer === undefined || !hasRevocationInfo(certificate)
        ? []
        : [{ certificate, issuer }]
    })
    const results = await Promise.all(
      named.map(async ({ certificate, issuer }) => {
        const result = await this.#once(certificate, issuer)
        return { result, name: printName(certificate.subject) }
      }),
    )
    let firstUnknown: RevocationStatus | undefined
    for (const { result, name } of results) {
      if (result.status === 'unknown' && (firstUnknown === undefined || result.isCutShort)) {
        firstUnknown = { ...result, detail: `${name}: ${result.detail}` }
      }
      if (result.status !== 'revoked') continue
      const { invalidFrom, reason } = result
      if (signedAt !== undefined && invalidFrom !== undefined && signedAt < invalidFrom) continue
      return { status: 'revoked', detail: `${name} is revoked (${reason})` }
    }
    if (firstUnknown !== undefined) return firstUnknown
    if (named.length === 0) return NOTHING_TO_ASK
    return { status: 'good', detail: 'no certificate is revoked' }
  }

  /** The cache key includes the issuer's key, since two issuers may share a name. */
  async #once(certificate: Certificate, issuer: Certificate): Promise<CertificateStatus> {
    const id = toHex(await sha256(concat(certificate.der, issuer.spki)))
    const cached = this.#known.get(id, this.#now())
    if (cached !== undefined) return cached
    const asked = this.#asked.get(id) ?? this.#ask(certificate, issuer, id)
    this.#asked.set(id, asked)
    return asked
  }

  /** Tries OCSP responders, then CRLs, until one gives a definite status. */
  async #ask(
    certificate: Certificate,
    issuer: Certificate,
    id: string,
  ): Promise<CertificateStatus> {
    const { ocspUrls, crlUrls } = certificate
    const attempts = [
      ...httpUrls(ocspUrls).map((url) => () => this.#askOcsp(url, certificate, issuer)),
      ...httpUrls(crlUrls).map((url) => () => this.#askCrl(url, certificate, issuer)),
    ]
    const reasons: string[] = []
    const since = this.#now()
    for (const attempt of attempts) {
      const result = await attempt().catch(asUnknown)
      if (result.status !== 'unknown') {
        this.#known.set(id, result, Math.min(result.until, this.#now() + maxTtlOf(result)))
        return result
      }
      reasons.push(result.detail)
    }
    if (reasons.length === 0) return unknown('it has no usable OCSP or CRL URL')
    // A Pod's author can use up the review's time, so only a long wait is the responder's failure.
    const { signal } = this.#review
    const wasLate = signal.aborted && this.#now() - since < UNRESPONSIVE_AFTER_MS
    const isCutShort = wasLate || isCancelled(signal) || this.#isBudgetSpent
    return { status: 'unknown', detail: reasons.join('; '), ...(isCutShort && { isCutShort }) }
  }

  async #askOcsp(
    url: URL,
    certificate: Certificate,
    issuer: Certificate,
  ): Promise<CertificateStatus> {
    const request = toBase64(await encodeRequest(certificate, issuer))
    const target = new URL(url)
    // A GET (RFC 6960 appendix A.1), which HTTP caches can answer.
    target.pathname = `${url.pathname.replace(/\/$/, '')}/${encodeURIComponent(request)}`
    const bytes = await this.#get('ocsp', target, MAX_OCSP_BYTES)
    // Read the clock afterwards: some runtimes advance it only on I/O, and some responders date
    // their response to this very moment.
    const now = this.#now()
    const isGood = async (responder: Certificate) => {
      for (const list of httpUrls(responder.crlUrls)) {
        const result = await this.#askCrl(list, responder, issuer).catch(asUnknown)
        if (result.status !== 'unknown') return result.status === 'good'
      }
      return false
    }
    return readOcsp(bytes, { certificate, issuer, now, isGood })
  }

  async #askCrl(
    url: URL,
    certificate: Certificate,
    issuer: Certificate,
  ): Promise<CertificateStatus> {
    const bytes = await this.#list(url)
    const fetchDelta = async (urls: readonly string[]) => {
      const [first] = httpUrls(urls)
      if (first === undefined) throw revocationUnknown('its delta CRL has no usable URL')
      return this.#list(first)
    }
    return readCrl(bytes, { certificate, issuer, now: this.#now(), fetchDelta })
  }

  #list(url: URL): Promise<Bytes> {
    const list = this.#lists.get(url.href) ?? this.#get('crl', url, MAX_CRL_BYTES)
    this.#lists.set(url.href, list)
    return list
  }

  async #get(kind: 'ocsp' | 'crl', url: URL, maxBytes: number): Promise<Bytes> {
    // Messages leave out the URL's path, which is the encoded OCSP request.
    const request = { url, what: url.host, maxBytes }
    const { status, body } = await this.#fetch[kind](request, this.#review).catch(
      (thrown: unknown) => {
        this.#isBudgetSpent ||=
          thrown instanceof AdmissionError && thrown.code === 'REGISTRY_BUDGET_SPENT'
        throw thrown
      },
    )
    if (status === 200) return body
    throw revocationUnknown(`${url.host}: answered ${status}`)
  }
}

function revocationUnknown(message: string): AdmissionError {
  return new AdmissionError('REVOCATION_UNKNOWN', message)
}

/** The longest time to cache a status. A hold may be lifted at any moment. */
function maxTtlOf(result: CertificateStatus): number {
  return isHeld(result) ? REJECTION_TTL_MS : MAX_REVOCATION_TTL_MS
}

/** The first few HTTP(S) URLs. LDAP and FTP are not supported. */
function httpUrls(urls: readonly string[] = []): readonly URL[] {
  return urls
    .flatMap((url) => (/^https?:/i.test(url) && URL.canParse(url) ? [new URL(url)] : []))
    .slice(0, MAX_REVOCATION_URLS)
}

/**
 * The address policy for URLs in certificates: public hosts, and those that the operator allows. A
 * host without a port is allowed on both 80 and 443.
 */
function addressesOf(allowed: readonly string[]): AddressPolicy {
  const withPort = (host: string) => (/:\d+$/.test(host) ? [host] : [host, `${host}:80`])
  const policy = createAddressPolicy('REVOCATION_UNKNOWN', {
    allowedHosts: allowed.flatMap(withPort),
  })
  return {
    ...policy,
    check(url) {
      const same = new URL(url)
      if (url.protocol === 'http:') {
        same.protocol = 'https:'
        same.port = url.port || '80'
      }
      try {
        policy.check(same)
      } catch (cause) {
        if (same.protocol !== 'https:' || same.username || same.password) throw cause
        const message = `${JSON.stringify(same.host)} is not a public host name: if you trust it, add it to revocation.allow`
        throw new AdmissionError('REVOCATION_UNKNOWN', message, { cause })
      }
    },
  }
}
