import type { Bytes } from '../bytes.ts'
import type { AdmissionError, ErrorSubject } from '../errors.ts'
import type { CallContext } from '../http/context.ts'
import type { ImageReference } from '../image/types.ts'
import type { JsonValue } from '../json.ts'
import type { CredentialsPort, MemoryPort } from '../ports.ts'
import type { Requester } from './circuit-breaker.ts'

/** OCI content descriptor. */
export interface Descriptor {
  mediaType: string
  /** `sha256:<64 hex>`. */
  digest: string
  size: number
  artifactType?: string
  annotations?: Record<string, string>
}

/** The referrers of a digest, without duplicates. */
export interface Referrers {
  descriptors: readonly Descriptor[]
  /** A lower bound on the number left out because of a limit. */
  omitted: number
  /** Set if the list may lack entries, because a part of it was served wrongly. */
  error?: AdmissionError
  /**
   * The digests that only the fallback tag lists, if that tag has been read. They may not exist,
   * since the tag keeps the entries of deleted manifests.
   */
  fromTag?: readonly string[]
}

/** A repository and its API `host[:port]` (registry-1.docker.io for docker.io). */
export interface Repository {
  host: string
  repository: string
}

export function formatRepository({ host, repository }: Repository): string {
  return `${host}/${repository}`
}

/** The subject of an error about a repository, or about a part of it such as `manifest 1.0`. */
export function toSubject(repository: Repository, part?: string): ErrorSubject {
  return { what: `${formatRepository(repository)}${part ? `: ${part}` : ''}`, repository }
}

/** A registry's host as the URLs of its API have it. */
export function toApiHost(host: string): string {
  return host.replace(/:443$/, '').replace(/^(index\.)?docker\.io$/, 'registry-1.docker.io')
}

/** A manifest whose bytes were hashed: `descriptor.digest` is computed here, never taken from a header. */
export interface Manifest {
  descriptor: Descriptor
  bytes: Bytes
  json: { [key: string]: JsonValue }
}

/** An image reference resolved once per request. Everything later uses the digest. */
export interface ResolvedImage {
  reference: ImageReference
  repository: Repository
  descriptor: Descriptor
}

/** An image whose digest is known, although its manifest may not have been read. */
export interface LocatedImage extends Omit<ResolvedImage, 'descriptor'> {
  descriptor: Descriptor | Pick<Descriptor, 'digest'>
  /** Present while the manifest is being read. No verdict counts, or is cached, if that fails. */
  resolving?: Promise<ResolvedImage> | undefined
}

/**
 * Credentials in the operator's config that replace the default ones. Policies hold their names
 * only, never a secret.
 */
export interface CredentialNames {
  /** `namespace/name` or `name`, as the config has them. */
  secrets: readonly string[]
  providers: readonly CredentialProvider[]
}

/** A value of `credentials.providers` in a Kyverno image policy. */
export type CredentialProvider = (typeof CREDENTIAL_PROVIDERS)[number]

/** `default` means the credentials that the config has without a provider. */
export const CREDENTIAL_PROVIDERS = ['default', 'amazon', 'azure', 'google', 'github'] as const

/**
 * Why a tag is resolved. `pin`: the object is evaluated with the digest. `write`: the digest is also
 * written into it, so that it is what runs.
 */
export type ResolvePurpose = 'pin' | 'write'

/** The search of one source. That of a mirror can let the next source start before it has ended. */
export type SourceSearch<T> = (
  session: RegistrySession,
  mirror?: Repository,
  askNext?: () => void,
) => Promise<T>

/**
 * The registry as one request sees it: identical calls are made once, all of them end with the
 * request's signal, at most `MAX_CONCURRENT_CALLS` are under way. Throws AdmissionError only.
 */
export interface RegistrySession {
  /**
   * Tag or digest → manifest descriptor, once for each. A tag is asked for by HEAD first. Only one
   * that is to be pinned may get the digest that it had some seconds ago, in the same rollout.
   */
  resolve(reference: ImageReference, purpose?: ResolvePurpose): Promise<ResolvedImage>
  /**
   * Settles when the next request to the repository is sent that is not expected to be challenged,
   * which may be never. Requests that are sent before that would each get a 401.
   */
  whenLoggedIn?(repository: Repository): Promise<void> | undefined
  /**
   * A manifest by digest or tag, hashed. Undefined only on the evidence that `absence.ts` demands.
   *
   * A caller that has read an image's manifest can set `isAfterImage` for a tag that is named after
   * its digest. It then gets no answer that may be older than that manifest.
   */
  manifest(
    repository: Repository,
    reference: string,
    isAfterImage?: boolean,
  ): Promise<Manifest | undefined>
  /** A blob by descriptor: size and digest checked, at most `maxBytes`. */
  blob(repository: Repository, descriptor: Descriptor, maxBytes: number): Promise<Bytes>
  /**
   * A blob that holds an attestation, checked alike. Those of one request have a budget of their
   * own, `maxAttestationBytes`.
   */
  attestation(repository: Repository, descriptor: Descriptor): Promise<Bytes>
  readonly maxAttestationBytes: number
  /** The first bytes of a blob, unchecked. Undefined if the registry gives no range, or fails. */
  blobStart(repository: Repository, digest: string, length: number): Promise<Bytes | undefined>
  /**
   * Referrers of a digest: the referrers API, or the fallback tag where it does not exist. At most
   * `MAX_REFERRERS`. See `manifest` for `isAfterImage`.
   */
  referrers(repository: Repository, digest: string, isAfterImage?: boolean): Promise<Referrers>
  /** All tags of a repository, from the registry itself. Throws rather than return a part of them. */
  tags(repository: Repository): Promise<readonly string[]>
  /**
   * A session of the same request with other credentials, memoised by their names. It shares the
   * request's budget, but neither responses nor tokens.
   */
  withCredentials(names: CredentialNames): RegistrySession
  /**
   * Present if there are mirrors. Runs `search` on sessions that read the repository from one
   * source each, its mirrors if `mayMirror` and then itself, until one search does not throw.
   */
  searchSources?<T>(repository: Repository, search: SourceSearch<T>, mayMirror: boolean): Promise<T>
  /**
   * Runs `ask`, which fills a cache. Where reviews share questions and another one is at this
   * question, it waits for that one and then looks at what is `cached` first.
   */
  afterOthers?<T>(question: string, ask: () => Promise<T>, cached: () => T | undefined): Promise<T>
  /** The request's signal, concurrency limit and budget, for other guarded calls to share. */
  readonly context: CallContext
  /** HTTP requests made so far, across all sessions of the request. */
  readonly calls: number
}

/** A session that calls each registry itself, and never a mirror in its place. */
export interface DirectSession extends RegistrySession {
  /** The same request with credentials from outside the config. It shares only within `scope`. */
  withLogin(scope: string, credentials: CredentialsPort): RegistrySession
  /**
   * The same request at a mirror's host. It has connections and bytes of its own, so that a broken
   * mirror does not use up the origin's.
   */
  forMirror(host: string): RegistrySession
}

export interface SessionSettings {
  /** Tries of a call, the first included. Default `MAX_TRIES`. */
  tries?: number
  /** Counts the responses in the memory of the instance. */
  memory?: MemoryPort | undefined
  /**
   * Sessions with the same key share the digests of tags. Any other asks the registry itself, because
   * its Pod may have been created after a push.
   */
  rollout?: string | undefined
  /** Makes the session try further logins. */
  addLogins?: ((session: DirectSession) => RegistrySession) | undefined
}

/** One per instance. Caches tokens and, briefly, descriptors and unresponsive targets. */
export interface RegistryClient {
  /** Without a requester, the session shares only tokens with others. */
  session(signal: AbortSignal, requester?: Requester, options?: SessionSettings): RegistrySession
}
