import { type Bytes, isDigest } from '../bytes.ts'
import { Cache } from '../cache.ts'
import type { CallContext, CircuitBreaker } from '../http/context.ts'
import type { ImageReference } from '../image/types.ts'
import type { CredentialsPort, MemoryPort } from '../ports.ts'
import type { Share } from '../sharing.ts'
import { AbsenceCheck } from './absence.ts'
import { notFound, RegistryApi } from './api.ts'
import type { SessionAuth } from './auth.ts'
import { SessionBudget } from './budget.ts'
import { Connection, type ConnectionOptions } from './connection.ts'
import type { SharedDownloads } from './downloads.ts'
import { RedirectedRegistries } from './redirected.ts'
import { toRepository } from './resolve.ts'
import { listTags } from './tag-list.ts'
import type {
  CredentialNames,
  Descriptor,
  DirectSession,
  Manifest,
  Referrers,
  RegistrySession,
  Repository,
  ResolvedImage,
  ResolvePurpose,
} from './types.ts'

export interface SessionOptions extends ConnectionOptions {
  /** `names` is undefined for the default credentials. */
  authFor: (context: CallContext, names: CredentialNames | undefined) => SessionAuth
  authWith: (context: CallContext, credentials: CredentialsPort) => SessionAuth
  signal: AbortSignal
  tries: number
  breaker: CircuitBreaker | undefined
  maxAttestationBytes: number
  cluster: string | undefined
  rollout: string | undefined
  recent: RecentDescriptors | undefined
  share: Share | undefined
  downloads: SharedDownloads | undefined
  memory: MemoryPort | undefined
  isMirror?: true
}

/** A session whose calls abort with the signal. Only its tokens and descriptors outlive it. */
export function createSession(options: SessionOptions): DirectSession {
  return new Session(options, new SessionBudget(options), new Map())
}

/** Asks each question of one request once. */
class Session implements DirectSession {
  readonly #options: SessionOptions
  readonly #budget: SessionBudget
  /** The request's other sessions, by the names of their credentials or their mirror's host. */
  readonly #named: Map<string, RegistrySession>
  readonly #connection: Connection
  readonly #api: RegistryApi
  readonly #absence: AbsenceCheck
  readonly #scope: string
  readonly #answers = new Map<string, Promise<unknown>>()
  /** The images whose manifests the registry has returned to this session. */
  readonly #images = new Set<string>()

  constructor(
    options: SessionOptions,
    budget: SessionBudget,
    named: Map<string, RegistrySession>,
    names?: CredentialNames,
  ) {
    this.#options = options
    this.#budget = budget
    this.#named = named
    this.#scope = JSON.stringify([options.cluster, names?.secrets, names?.providers])
    const redirected = new RedirectedRegistries(
      options.authWith(budget.context, async () => undefined),
    )
    const connection = new Connection(
      { ...options, redirected },
      options.authFor(budget.context, names),
      budget.context,
    )
    this.#connection = connection
    this.#absence = new AbsenceCheck(connection, options.isMirror === true)
    this.#api = new RegistryApi(connection, this.#absence)
  }

  get maxAttestationBytes(): number {
    return this.#budget.attestations.maxBytes
  }

  attestation(repository: Repository, descriptor: Descriptor): Promise<Bytes> {
    const { digest, size } = descriptor
    const key = this.#keyOf('attestation', repository, digest, size)
    return this.#once(key, () =>
      this.#budget.attestations.download(
        descriptor,
        { host: repository.host, key },
        this.#budget.context,
        (context) => this.#api.within(context).blob(repository, descriptor, size),
      ),
    )
  }

  blobStart(repository: Repository, digest: string, length: number): Promise<Bytes | undefined> {
    return this.#api.blobStart(repository, digest, length)
  }

  get calls(): number {
    return this.#budget.calls
  }

  get context(): CallContext {
    return this.#budget.context
  }

  withCredentials(names: CredentialNames): RegistrySession {
    const key = JSON.stringify([names.secrets, names.providers])
    const session =
      this.#named.get(key) ?? new Session(this.#options, this.#budget, this.#named, names)
    this.#named.set(key, session)
    return session
  }

  withLogin(scope: string, credentials: CredentialsPort): RegistrySession {
    const authFor = (context: CallContext) => this.#options.authWith(context, credentials)
    return new Session({ ...this.#options, cluster: scope, authFor }, this.#budget, new Map())
  }

  forMirror(host: string): RegistrySession {
    const key = `mirror ${host}`
    const session =
      this.#named.get(key) ??
      new Session({ ...this.#options, isMirror: true }, this.#budget.split(), this.#named)
    this.#named.set(key, session)
    return session
  }

  async resolve(reference: ImageReference, purpose?: ResolvePurpose): Promise<ResolvedImage> {
    const repository = toRepository(reference)
    const requested = reference.digest ?? reference.tag ?? 'latest'
    const keyOf = (name: string) => this.#keyOf('resolve', repository, name)
    const { recent, rollout } = this.#options
    const isTag = !isDigest(requested)
    const key = isTag ? `${keyOf(requested)} ${rollout}` : keyOf(requested)
    // Another request may have asked about a tag before a push, even if it has no answer yet.
    const isShared = !isTag || rollout !== undefined
    const ask = () =>
      isTag ? this.#describeTag(repository, requested) : this.#describeDigest(repository, requested)
    const learn = () => recent?.learn(isShared ? key : undefined, keyOf, ask) ?? ask()
    const current = () =>
      this.#once(key, isShared ? () => this.#shared(key, learn, () => 0) : learn)
    // A digest cannot move. What a tag meant is good only where that digest is also what will run.
    const descriptor = await (purpose !== undefined || !isTag
      ? this.#once(`recent ${key}`, () => this.#known(key) ?? current())
      : current())
    this.#absence.noteShown(repository)
    this.#images.add(this.#keyOf('image', repository, descriptor.digest))
    // The next question is about the pinned image.
    void this.#once(keyOf(descriptor.digest), async () => descriptor)
    return { reference, repository, descriptor }
  }

  whenLoggedIn(repository: Repository): Promise<void> {
    return this.#connection.whenLoggedIn(repository)
  }

  /** Prefers this request's own results to those cached from other requests. */
  #known(key: string): Promise<Descriptor> | undefined {
    const found = this.#answers.has(key) ? undefined : this.#options.recent?.get(key)
    return found && Promise.resolve(found)
  }

  /** It does not go through `manifest`, which shares its answers with all of the cluster's requests. */
  async #describeTag(repository: Repository, tag: string): Promise<Descriptor> {
    const stated = await this.#api.head(repository, tag)
    if (stated !== undefined) return stated
    const manifest = await this.#api.manifest(repository, tag)
    if (manifest === undefined) throw notFound(repository, `tag ${tag} not found`, 'tag-not-found')
    this.#noteManifest(repository, manifest)
    return manifest.descriptor
  }

  async #describeDigest(repository: Repository, digest: string): Promise<Descriptor> {
    const manifest = await this.manifest(repository, digest)
    if (manifest !== undefined) return manifest.descriptor
    throw notFound(repository, `digest ${digest} not found`, 'digest-not-found')
  }

  /** Memoises a manifest under its digest, which saves the next request. */
  #noteManifest(repository: Repository, manifest: Manifest): void {
    const key = this.#keyOf('manifest', repository, manifest.descriptor.digest)
    void this.#once(key, async () => manifest)
  }

  manifest(
    repository: Repository,
    reference: string,
    isAfterImage = false,
  ): Promise<Manifest | undefined> {
    const image = isAfterImage
      ? undefined
      : /sha256-[0-9a-f]{64}/.exec(reference)?.[0].replace('-', ':')
    const key = this.#markIfEarly(this.#keyOf('manifest', repository, reference), repository, image)
    return this.#once(key, async () => {
      const manifest = await this.#shared(
        key,
        () => this.#api.manifest(repository, reference),
        (found) => found?.bytes.length ?? 0,
      )
      if (manifest !== undefined) this.#noteManifest(repository, manifest)
      return manifest
    })
  }

  blob(repository: Repository, descriptor: Descriptor, maxBytes: number): Promise<Bytes> {
    const key = this.#keyOf('blob', repository, descriptor.digest, descriptor.size, maxBytes)
    const ask = () => this.#api.blob(repository, descriptor, maxBytes)
    return this.#once(key, () => this.#shared(key, ask, ({ length }) => length))
  }

  referrers(repository: Repository, digest: string, isAfterImage = false): Promise<Referrers> {
    const image = isAfterImage ? undefined : digest
    const key = this.#markIfEarly(this.#keyOf('referrers', repository, digest), repository, image)
    const ask = () => this.#api.referrers(repository, digest)
    return this.#once(key, () => this.#shared(key, ask, (found) => JSON.stringify(found).length))
  }

  tags(repository: Repository): Promise<readonly string[]> {
    return this.#once(this.#keyOf('tags', repository), () => listTags(this.#connection, repository))
  }

  afterOthers<T>(question: string, ask: () => Promise<T>, cached: () => T | undefined): Promise<T> {
    const { share } = this.#options
    return share?.(`${this.#scope} ${question}`, ask, (_, own) => cached() ?? own()) ?? ask()
  }

  /** Another review's answer counts against this one's bytes, unless its own call counts them. */
  #shared<T>(key: string, ask: () => Promise<T>, bytesOf: (answer: T) => number): Promise<T> {
    let hasAsked = false
    const own = () => {
      hasAsked = true
      return ask()
    }
    const take = (answer: T) => {
      if (!hasAsked) this.#budget.context.onBytes(bytesOf(answer))
      return answer
    }
    return this.#options.share?.(key, own, take) ?? ask()
  }

  /** Names a question, and the cluster and login that ask it. */
  #keyOf(method: string, { host, repository }: Repository, ...rest: (string | number)[]): string {
    return this.#scope + JSON.stringify([method, host, repository, rest])
  }

  /**
   * Gives a separate key to a signature lookup that is first made before the image's manifest has
   * been read. Some registries fetch signatures only when the image is pulled, so a lookup that
   * must come after the manifest cannot share that answer, in this review or another.
   */
  #markIfEarly(key: string, repository: Repository, digest: string | undefined): string {
    if (digest === undefined) return key
    const early = `early ${key}`
    const isShown = this.#images.has(this.#keyOf('image', repository, digest))
    return isShown && !this.#answers.has(early) ? key : early
  }

  /** Memoises `run` by key. */
  #once<T>(key: string, run: () => Promise<T>): Promise<T> {
    // The key includes the method name, which determines the type.
    const result = (this.#answers.get(key) as Promise<T> | undefined) ?? run()
    this.#answers.set(key, result)
    return result
  }
}

/** Recently resolved tags and digests, keyed by cluster and credentials, and a tag also by its rollout. */
export class RecentDescriptors {
  readonly #known = new Cache<Descriptor>()
  readonly #now: () => number
  readonly #keptMs: number

  constructor(now: () => number, keptMs: number) {
    this.#now = now
    this.#keptMs = keptMs
  }

  get(key: string): Descriptor | undefined {
    return this.#known.get(key, this.#now())
  }

  /**
   * Keeps what `ask` gives, under the key, if any, and under that of its digest. The time counts from
   * the question, so a slow answer is not believed for longer. After a failure nothing is left.
   */
  async learn(
    key: string | undefined,
    keyOf: (digest: string) => string,
    ask: () => Promise<Descriptor>,
  ): Promise<Descriptor> {
    const expiresAt = this.#now() + this.#keptMs
    try {
      const found = await ask()
      if (key !== undefined) this.#known.set(key, found, expiresAt)
      this.#known.set(keyOf(found.digest), found, expiresAt)
      return found
    } catch (thrown) {
      if (key !== undefined) this.#known.delete(key)
      throw thrown
    }
  }
}
