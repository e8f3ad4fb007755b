import { type Bytes, isDigest } from '../../bytes.ts'
import type { CallContext } from '../../http/context.ts'
import type { ImageReference } from '../../image/types.ts'
import { notFound } from '../api.ts'
import { toRepository } from '../resolve.ts'
import {
  type CredentialNames,
  type Descriptor,
  type DirectSession,
  formatRepository,
  type Manifest,
  type Referrers,
  type RegistryClient,
  type RegistrySession,
  type Repository,
  type ResolvedImage,
  type ResolvePurpose,
  type SourceSearch,
} from '../types.ts'
import { Fallback, type FallbackOptions } from './fallback.ts'
import type { FindRoute } from './rules.ts'

export interface MirrorOptions extends FallbackOptions {
  findRoute: FindRoute
}

/** A client whose sessions read from mirrors what a mirror cannot get wrong. */
export function readThroughMirrors(client: RegistryClient, options: MirrorOptions): RegistryClient {
  return {
    session(signal, requester, settings = {}) {
      // Mirrors branch off before any login is added, so that no pull secret can reach one.
      const addLogins = (root: DirectSession) => {
        const routing = { root, findRoute: options.findRoute, fallback: new Fallback(options) }
        return new MirroredSession(settings.addLogins?.(root) ?? root, routing)
      }
      return client.session(signal, requester, { ...settings, addLogins })
    },
  }
}

/** Binds the calls about one repository to one of its mirrors, or without one to itself. */
interface Binding {
  repository: Repository
  mirror?: Repository
}

/** What all sessions of one request share. */
interface Routing {
  /** The session with the config's own credentials. Those for mirrors derive from no other. */
  root: DirectSession
  findRoute: FindRoute
  fallback: Fallback
}

type Ask<T> = (session: RegistrySession, at: Repository) => Promise<T>

/**
 * Content that is named by digest is the same wherever it comes from, so mirrors are asked first.
 * Tags and lists of referrers go stale, and are read at the origin. There are two exceptions: a tag
 * whose digest will be written into the object, and a search by `searchSources`.
 */
class MirroredSession implements Required<RegistrySession> {
  readonly #origin: RegistrySession
  readonly #routing: Routing
  readonly #binding: Binding | undefined
  /** Signatures are parsed once for each session, so equal sessions have to be the same object. */
  readonly #derived = new Map<unknown, MirroredSession>()

  constructor(origin: RegistrySession, routing: Routing, binding?: Binding) {
    this.#origin = origin
    this.#routing = routing
    this.#binding = binding
  }

  async resolve(reference: ImageReference, purpose?: ResolvePurpose): Promise<ResolvedImage> {
    const repository = toRepository(reference)
    const mayMirror = reference.digest !== undefined || purpose === 'write'
    const { descriptor } = await this.#send(repository, mayMirror, (session, at) =>
      session.resolve({ ...reference, registry: at.host, repository: at.repository }, purpose),
    )
    return { reference, repository, descriptor }
  }

  whenLoggedIn(repository: Repository): Promise<void> | undefined {
    return this.#origin.whenLoggedIn?.(repository)
  }

  manifest(
    repository: Repository,
    reference: string,
    isAfterImage?: boolean,
  ): Promise<Manifest | undefined> {
    return this.#send(repository, isDigest(reference), (session, at) =>
      session.manifest(at, reference, isAfterImage),
    )
  }

  blob(repository: Repository, descriptor: Descriptor, maxBytes: number): Promise<Bytes> {
    return this.#send(repository, true, (session, at) => session.blob(at, descriptor, maxBytes))
  }

  attestation(repository: Repository, descriptor: Descriptor): Promise<Bytes> {
    // Whoever reads a payload needs the origin anyway.
    return this.#send(repository, false, (session, at) => session.attestation(at, descriptor))
  }

  blobStart(repository: Repository, digest: string, length: number): Promise<Bytes | undefined> {
    return this.#send(repository, false, (session, at) => session.blobStart(at, digest, length))
  }

  referrers(repository: Repository, digest: string, isAfterImage?: boolean): Promise<Referrers> {
    return this.#send(repository, false, (session, at) =>
      session.referrers(at, digest, isAfterImage),
    )
  }

  tags(repository: Repository): Promise<readonly string[]> {
    return this.#send(repository, false, (session, at) => session.tags(at))
  }

  searchSources<T>(
    repository: Repository,
    search: SourceSearch<T>,
    mayMirror: boolean,
  ): Promise<T> {
    const route = this.#routing.findRoute(repository)
    if (route === undefined) return search(this)
    const bind = (binding: Binding) => this.#derive(JSON.stringify(binding), this.#origin, binding)
    return this.#routing.fallback.ask(mayMirror ? route : { ...route, mirrors: [] }, {
      atMirror: (mirror, askNext) => search(bind({ repository, mirror }), mirror, askNext),
      atOrigin: () => search(bind({ repository })),
    })
  }

  withCredentials(names: CredentialNames): RegistrySession {
    const origin = this.#origin.withCredentials(names)
    return this.#derive(origin, origin, this.#binding)
  }

  afterOthers<T>(question: string, ask: () => Promise<T>, cached: () => T | undefined): Promise<T> {
    return this.#origin.afterOthers?.(question, ask, cached) ?? ask()
  }

  get maxAttestationBytes(): number {
    return this.#origin.maxAttestationBytes
  }

  get context(): CallContext {
    return this.#origin.context
  }

  get calls(): number {
    return this.#origin.calls
  }

  #send<T>(repository: Repository, mayMirror: boolean, ask: Ask<T>): Promise<T> {
    const atOrigin = () => ask(this.#origin, repository)
    const atMirror = (mirror: Repository) => ask(this.#routing.root.forMirror(mirror.host), mirror)
    const binding = this.#binding
    if (binding && formatRepository(binding.repository) === formatRepository(repository)) {
      return binding.mirror ? atMirror(binding.mirror) : atOrigin()
    }
    const route = this.#routing.findRoute(repository)
    if (route === undefined) return atOrigin()
    return this.#routing.fallback.ask(mayMirror ? route : { ...route, mirrors: [] }, {
      atOrigin,
      async atMirror(mirror) {
        const found = await atMirror(mirror)
        if (found === undefined) throw notFound(mirror, 'the manifest was not found')
        return found
      },
    })
  }

  #derive(key: unknown, origin: RegistrySession, binding: Binding | undefined): MirroredSession {
    const session = this.#derived.get(key) ?? new MirroredSession(origin, this.#routing, binding)
    this.#derived.set(key, session)
    return session
  }
}
