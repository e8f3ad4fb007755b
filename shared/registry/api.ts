import { assertDigest, type Bytes, isDigest } from '../bytes.ts'
import { AdmissionError, type CallFailure, type ErrorSubject } from '../errors.ts'
import type { CallContext } from '../http/context.ts'
import type { GuardedRequest, GuardedResponse } from '../http/fetch.ts'
import { startEarly } from '../lazy.ts'
import { MAX_BLOB_EXCESS_BYTES, MAX_MANIFEST_BYTES } from '../limits/registry.ts'
import { type AbsenceCheck, checkNotFound, type Look } from './absence.ts'
import type { Connection } from './connection.ts'
import { describeErrorCode } from './errors.ts'
import { assertIntact } from './intact.ts'
import { ACCEPT_MANIFESTS, descriptorInHeaders, readManifest } from './manifest.ts'
import { addTaggedResponse, askReferrersApi, fallbackTag } from './referrers.ts'
import {
  type Descriptor,
  type Manifest,
  type Referrers,
  type Repository,
  toSubject,
} from './types.ts'

/** The calls of the distribution specification, under one login. It remembers no content. */
export class RegistryApi {
  readonly #connection: Connection
  readonly #absence: AbsenceCheck

  constructor(connection: Connection, absence: AbsenceCheck) {
    this.#connection = connection
    this.#absence = absence
  }

  /** The same calls, counted and timed by another context. */
  within(context: CallContext): RegistryApi {
    return new RegistryApi(this.#connection.within(context), this.#absence)
  }

  async blobStart(
    repository: Repository,
    digest: string,
    length: number,
  ): Promise<Bytes | undefined> {
    if (!isDigest(digest)) return undefined
    try {
      // It is not kept, so it does not count against the review's bytes.
      const connection = this.#connection.within({
        ...this.#connection.context,
        onBytes: () => undefined,
      })
      const response = await connection.fetch(repository, {
        url: connection.urlOf(repository, `blobs/${digest}`),
        headers: { range: `bytes=0-${length - 1}` },
        authorization: await connection.auth.authorization(repository),
        maxBytes: length,
      })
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
    const what = toSubject(repository, `blob ${digest.slice(0, 80)}`)
    if (!isDigest(digest)) throw invalid(what, 'not a sha256 digest')
    if (!(size <= maxBytes)) {
      throw AdmissionError.about(what, 'REGISTRY_TOO_LARGE', `${size} of ${maxBytes} bytes`)
    }
    const url = this.#connection.urlOf(repository, `blobs/${digest}`)
    // Only its hash tells a blob whose size was misstated by its publisher from a proxy's page.
    const request = { url, maxBytes: size + MAX_BLOB_EXCESS_BYTES }
    const look = () => this.#look(repository, request, what)
    const response = await this.#absence.find(repository, look).catch((cause: unknown) => {
      if (!(cause instanceof AdmissionError) || cause.code !== 'REGISTRY_TOO_LARGE') throw cause
      const detail = `the response is much larger than the declared ${size} bytes`
      throw AdmissionError.about(what, 'REGISTRY_DIGEST_MISMATCH', detail, { cause })
    })
    if (response === undefined) throw notFound(repository, `blob ${digest} does not exist`)
    await assertDigest(response.body, digest, what)
    if (response.body.length !== size) throw invalid(what, `not ${size} bytes`)
    return response.body
  }

  /** By the referrers API, or else by the fallback tag. */
  async referrers(repository: Repository, digest: string): Promise<Referrers> {
    if (!isDigest(digest)) {
      const what = toSubject(repository, `referrers of ${digest.slice(0, 80)}`)
      throw invalid(what, 'not a sha256 digest')
    }
    return this.#absence.find(repository, () => this.#lookForReferrers(repository, digest))
  }

  async #lookForReferrers(repository: Repository, digest: string): Promise<Look<Referrers>> {
    const ask = () => askReferrersApi(this.#connection, repository, digest)
    const tag = fallbackTag(digest)
    const what = manifestName(repository, tag)
    const askTag = () => this.#look(repository, this.#manifestRequest(repository, tag), what)
    const { known } = this.#connection.auth
    const early = known.lacksReferrersApi(repository.host) ? startEarly(askTag()) : undefined
    let listing = await ask()
    known.note(repository.host, listing.needsTag ? 'no-referrers-api' : 'referrers-api')
    let tagged: Look<GuardedResponse | undefined> | undefined
    if (listing.needsTag) {
      tagged = await (early ?? askTag())
      // Signers write that tag only where there is no API, whatever has answered in its place.
      if (tagged.value)
        return { value: await addTaggedResponse(listing.referrers, tagged.value, what) }
      if (listing.isUnconfirmed && !tagged.nothing?.error) listing = await ask()
    }
    const referrers = { ...listing.referrers, ...(tagged && { fromTag: [] }) }
    const error = tagged?.nothing?.error ?? listing.error
    if (referrers.descriptors.length + referrers.omitted > 0)
      return { value: { ...referrers, ...(error && { error }) } }
    const isAnonymous = listing.isAnonymous || tagged?.nothing?.isAnonymous === true
    return { value: referrers, nothing: { isAnonymous, error } }
  }

  /**
   * What a HEAD says of a tag; Docker Hub counts a pull for each GET. The digest can be taken on
   * trust, as container runtimes do: signatures are checked against it, and it is what gets pinned.
   * Undefined leaves it to a GET, also after a refusal or a 404, which have no reason without a
   * body.
   */
  async head(repository: Repository, tag: string): Promise<Descriptor | undefined> {
    const request = { ...this.#manifestRequest(repository, tag), head: true }
    const { status, headers } = await this.#connection.send(repository, request)
    return status === 200 ? descriptorInHeaders(headers) : undefined
  }

  async manifest(repository: Repository, reference: string): Promise<Manifest | undefined> {
    const request = this.#manifestRequest(repository, reference)
    const what = manifestName(repository, reference)
    const look = () => this.#look(repository, request, what)
    const response = await this.#absence.find(repository, look)
    if (response === undefined) return undefined
    if (isDigest(reference)) await assertDigest(response.body, reference, what)
    else await assertIntact(response, what)
    return readManifest(response.body, what)
  }

  /** A response with status 200, whole but not yet read, or nothing for a 404. */
  async #look(
    repository: Repository,
    request: GuardedRequest,
    what: ErrorSubject,
  ): Promise<Look<GuardedResponse | undefined>> {
    const response = await this.#connection.get(repository, request)
    const { status, isAnonymous } = response
    if (status === 200) return { value: response }
    if (status === 404) {
      const error = checkNotFound(response, what) ?? (await response.doubtAbsence?.())
      return { value: undefined, nothing: { isAnonymous, error } }
    }
    // Any other status is a registry failure, and says nothing about the published content.
    const said = `${status}${describeErrorCode(response)}`
    throw AdmissionError.answered(what, 'REGISTRY_UNREACHABLE', said, {
      host: request.url.host,
      status,
    })
  }

  #manifestRequest(repository: Repository, reference: string): GuardedRequest {
    if (!isDigest(reference) && !/^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$/.test(reference)) {
      throw invalid(manifestName(repository, reference), 'neither a tag nor a sha256 digest')
    }
    const url = this.#connection.urlOf(repository, `manifests/${reference}`)
    return { url, accept: ACCEPT_MANIFESTS, maxBytes: MAX_MANIFEST_BYTES }
  }
}

function manifestName(repository: Repository, reference: string): ErrorSubject {
  return toSubject(repository, `manifest ${reference.slice(0, 200)}`)
}

function invalid(what: ErrorSubject, detail: string): AdmissionError {
  return AdmissionError.about(what, 'REGISTRY_RESPONSE_INVALID', detail)
}

export function notFound(
  repository: Repository,
  detail: string,
  reason?: CallFailure,
): AdmissionError {
  return AdmissionError.about(toSubject(repository), 'REGISTRY_NOT_FOUND', detail, { reason })
}
