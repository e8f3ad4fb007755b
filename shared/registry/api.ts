import { assertDigest, type Bytes, isDigest } from '../bytes.ts'
import { AdmissionError, type ErrorCode } from '../errors.ts'
import { MAX_BLOB_EXCESS_BYTES, MAX_MANIFEST_BYTES } from '../limits/registry.ts'
import type { AddressPolicy } from './address.ts'
import type { SessionAuth } from './auth.ts'
import type { BreakerTarget } from './circuit-breaker.ts'
import {
  type CallContext,
  describeErrorCode,
  type GuardedFetch,
  type GuardedRequest,
  type GuardedResponse,
} from './fetch.ts'
import { assertIntact } from './intact.ts'
import { ACCEPT_MANIFESTS, descriptorInHeaders, OCI_INDEX, readManifest } from './manifest.ts'
import { distinct, entriesUnderTag, hasNoApi, listReferrers, toListingError } from './referrers.ts'
import type { Descriptor, Manifest, Referrers, Repository } from './types.ts'

export interface RegistryApiOptions {
  fetch: GuardedFetch
  addresses: AddressPolicy
}

/**
 * Wait for a web page that a registry redirects its referrers to, milliseconds: a firewall that
 * lets only the registry through must leave time for the fallback tag.
 */
const REDIRECT_TIMEOUT_MS = 1000

/** The result of following a referrers request that was redirected to another host. */
interface RedirectResult {
  /** The first page of the list. Without it, the fallback tag decides. */
  page?: GuardedResponse
  /** An error that may hide a list. It is thrown unless there is a fallback tag. */
  error?: AdmissionError | undefined
}

/** Errors of the other host. The request's own deadline and bounds are not among them. */
const NO_ANSWER: readonly ErrorCode[] = [
  'REGISTRY_UNREACHABLE',
  'REGISTRY_THROTTLED',
  'REGISTRY_FORBIDDEN_ADDRESS',
]

/** The calls of the distribution specification, under one login. It remembers no answer. */
export class RegistryApi {
  readonly #options: RegistryApiOptions
  readonly #auth: SessionAuth
  readonly #context: CallContext

  constructor(options: RegistryApiOptions, auth: SessionAuth, context: CallContext) {
    this.#options = options
    this.#auth = auth
    this.#context = context
  }

  /** The same calls, counted and timed by another context. */
  within(context: CallContext): RegistryApi {
    return new RegistryApi(this.#options, this.#auth, context)
  }

  async blobStart(
    repository: Repository,
    digest: string,
    length: number,
  ): Promise<Bytes | undefined> {
    if (!isDigest(digest)) return undefined
    try {
      const url = this.#urlOf(repository, `blobs/${digest}`)
      const authorization = await this.#auth.authorization(repository)
      const headers = { range: `bytes=0-${length - 1}` }
      // It is not kept, so it does not count against the review's bytes.
      const context = { ...this.#context, onBytes: () => undefined }
      const response = await this.#options.fetch(
        {
          url,
          headers,
          authorization,
          maxBytes: length,
          target: targetOf(repository, url),
          registry: repository.host,
        },
        context,
      )
      return response.status === 206 ? response.body : undefined
    } catch (thrown) {
      // The caller then fetches the whole blob, where a lasting error will surface.
      if (thrown instanceof AdmissionError) return undefined
      throw thrown
    }
  }

  /** A blob, checked against its digest and size. */
  async blob(
    repository: Repository,
    { digest, size }: Descriptor,
    maxBytes: number,
  ): Promise<Bytes> {
    const what = `${nameOf(repository)}: blob ${digest.slice(0, 80)}`
    if (!isDigest(digest)) throw invalid(`${what}: not a sha256 digest`)
    if (!(size <= maxBytes)) {
      throw new AdmissionError('REGISTRY_TOO_LARGE', `${what}: ${size} of ${maxBytes} bytes`)
    }
    const url = this.#urlOf(repository, `blobs/${digest}`)
    // Only its hash tells a blob whose size was misstated by its publisher from a proxy's page.
    const request = { url, maxBytes: size + MAX_BLOB_EXCESS_BYTES }
    const response = await this.#get(repository, request).catch((cause: unknown) => {
      if (!(cause instanceof AdmissionError) || cause.code !== 'REGISTRY_TOO_LARGE') throw cause
      const message = `${what}: the response is much larger than the declared ${size} bytes`
      throw new AdmissionError('REGISTRY_DIGEST_MISMATCH', message, { cause })
    })
    if (response.status === 404) throw notFound(repository, `blob ${digest} does not exist`)
    assertOk(response, what)
    await assertDigest(response.body, digest, what)
    if (response.body.length !== size) throw invalid(`${what}: not ${size} bytes`)
    return response.body
  }

  /** By the referrers API, or else by the fallback tag. */
  async referrers(repository: Repository, digest: string): Promise<Referrers> {
    const what = `${nameOf(repository)}: referrers of ${digest.slice(0, 80)}`
    if (!isDigest(digest)) throw invalid(`${what}: not a sha256 digest`)
    const url = this.#urlOf(repository, `referrers/${digest}`)
    let redirected: RedirectResult = {}
    const listed = await listReferrers(url, async (page) => {
      const request = { url: page, accept: OCI_INDEX, maxBytes: MAX_MANIFEST_BYTES }
      const response = await this.#get(repository, { ...request, staysOnOrigin: page === url })
      if (response.leavesTo === undefined) {
        redirected = { error: toListingError(response) }
        return response
      }
      redirected = await followReferrersRedirect(response.leavesTo, digest, (request) =>
        this.#fetch(repository, request),
      )
      return redirected.page ?? response
    })
    if (listed !== undefined) return listed
    // The tag schema of the distribution specification: the digest with `-` for `:`.
    const tagged = await this.#getManifest(repository, digest.replace(':', '-'))
    if (tagged === undefined && redirected.error !== undefined) throw redirected.error
    return distinct(tagged === undefined ? [] : entriesUnderTag(tagged.body))
  }

  /**
   * What a HEAD says of a tag; Docker Hub counts a pull for each GET. The digest can be taken on
   * trust, as container runtimes do: signatures are checked against it, and it is what gets pinned.
   * Undefined leaves it to a GET, also after a refusal or a 404, which have no reason without a
   * body.
   */
  async head(repository: Repository, tag: string): Promise<Descriptor | undefined> {
    const request = { ...this.#manifestRequest(repository, tag), head: true }
    const { status, headers } = await this.#send(repository, request)
    return status === 200 ? descriptorInHeaders(headers) : undefined
  }

  async manifest(repository: Repository, reference: string): Promise<Manifest | undefined> {
    const response = await this.#getManifest(repository, reference)
    if (response === undefined) return undefined
    const what = manifestName(repository, reference)
    return readManifest(response.body, response.headers.get('content-type'), what)
  }

  /** The bytes under a tag or digest, whole but not yet read, or undefined for a 404. */
  async #getManifest(
    repository: Repository,
    reference: string,
  ): Promise<GuardedResponse | undefined> {
    const response = await this.#get(repository, this.#manifestRequest(repository, reference))
    if (response.status === 404) return undefined
    const what = manifestName(repository, reference)
    assertOk(response, what)
    if (isDigest(reference)) await assertDigest(response.body, reference, what)
    else await assertIntact(response, what)
    return response
  }

  #manifestRequest(repository: Repository, reference: string): GuardedRequest {
    if (!isDigest(reference) && !/^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$/.test(reference)) {
      throw invalid(`${manifestName(repository, reference)}: neither a tag nor a sha256 digest`)
    }
    const url = this.#urlOf(repository, `manifests/${reference}`)
    return { url, accept: ACCEPT_MANIFESTS, maxBytes: MAX_MANIFEST_BYTES }
  }

  /** Throws `REGISTRY_UNAUTHORIZED` for a final 401 or 403. */
  async #get(repository: Repository, request: GuardedRequest): Promise<GuardedResponse> {
    const response = await this.#send(repository, request)
    if (response.status !== 401 && response.status !== 403) return response
    const said = `${response.status}${describeErrorCode(response)}`
    throw new AdmissionError('REGISTRY_UNAUTHORIZED', `${nameOf(repository)}: answered ${said}`)
  }

  /** Sends a refused request once more if the credential has been rotated meanwhile. */
  async #send(repository: Repository, request: GuardedRequest): Promise<GuardedResponse> {
    try {
      const response = await this.#sendWithLogin(repository, request)
      const isRefused = response.status === 401 || response.status === 403
      if (!isRefused || !(await this.#auth.followRotation(repository))) return response
    } catch (thrown) {
      const isRefused = thrown instanceof AdmissionError && thrown.code === 'REGISTRY_UNAUTHORIZED'
      if (!isRefused || !(await this.#auth.followRotation(repository))) throw thrown
    }
    return this.#sendWithLogin(repository, request)
  }

  /** Logs in when challenged. */
  async #sendWithLogin(repository: Repository, request: GuardedRequest): Promise<GuardedResponse> {
    const authorization = await this.#auth.authorization(repository)
    const first = await this.#fetch(repository, { ...request, authorization })
    // A challenge from another origin, after a redirect, is not the registry's.
    if (first.status !== 401 || first.url.origin !== request.url.origin) return first
    const challenge = first.headers.get('www-authenticate')
    if (request.head && challenge === null) return first
    const renewed = await this.#auth.renew(repository, authorization, challenge)
    return this.#fetch(repository, { ...request, authorization: renewed })
  }

  #fetch(repository: Repository, request: GuardedRequest): Promise<GuardedResponse> {
    const target = targetOf(repository, request.url)
    return this.#options.fetch({ ...request, target, registry: repository.host }, this.#context)
  }

  /** The names are checked again here, where they become a path: `..` would leave the repository a token is for. */
  #urlOf(repository: Repository, path: string): URL {
    const name = repository.repository
    if (name.length > 255 || !/^[a-z0-9][a-z0-9._-]*(?:\/[a-z0-9][a-z0-9._-]*)*$/.test(name)) {
      throw invalid(`${repository.host.slice(0, 300)}: not a repository name`)
    }
    return new URL(`/v2/${name}/${path}`, this.#options.addresses.baseUrl(repository.host))
  }
}

/** Any status but 200 is a registry failure and says nothing about the published content. */
function assertOk(response: GuardedResponse, what: string): void {
  if (response.status === 200) return
  const said = `${response.status}${describeErrorCode(response)}`
  throw new AdmissionError('REGISTRY_UNREACHABLE', `${what}: answered ${said}`)
}

/** A registry may forward to another host, which is tracked separately for each registry. */
function targetOf(repository: Repository, url: URL): BreakerTarget {
  const name = url.host === repository.host ? repository.repository : nameOf(repository)
  return { service: url.host, repository: name, pingUrl: new URL('/v2/', url) }
}

function nameOf(repository: Repository): string {
  return `${repository.host}/${repository.repository}`
}

function manifestName(repository: Repository, reference: string): string {
  return `${nameOf(repository)}: manifest ${reference.slice(0, 200)}`
}

function invalid(message: string): AdmissionError {
  return new AdmissionError('REGISTRY_RESPONSE_INVALID', message)
}

export function notFound(repository: Repository, what: string): AdmissionError {
  return new AdmissionError('REGISTRY_NOT_FOUND', `${nameOf(repository)}: ${what}`)
}

/**
 * Follows such a redirect, without the login. GHCR has no referrers API and redirects to a web page
 * of github.com, whose throttling says nothing about the image. Other registries forward their
 * whole API, and there an outage must not pass for "no referrers": a policy may demand that there
 * are none. The address tells them apart.
 */
async function followReferrersRedirect(
  url: URL,
  digest: string,
  fetch: (request: GuardedRequest) => Promise<GuardedResponse>,
): Promise<RedirectResult> {
  const path = url.pathname.replace(/%3a/gi, ':')
  const isApi = path.includes('/v2/') && path.endsWith(`/referrers/${digest}`)
  const request = { url, accept: OCI_INDEX, maxBytes: MAX_MANIFEST_BYTES }
  try {
    const page = await fetch(isApi ? request : { ...request, onceWithinMs: REDIRECT_TIMEOUT_MS })
    if (hasNoApi(page)) return isApi ? { error: toListingError(page) } : {}
    if (page.status === 200) return { page }
    const said = `GET ${url.host}${path}: answered ${page.status}`
    return isApi ? { error: new AdmissionError('REGISTRY_UNREACHABLE', said) } : {}
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError) || !NO_ANSWER.includes(thrown.code)) throw thrown
    return isApi ? { error: thrown } : {}
  }
}
