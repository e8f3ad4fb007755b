import { AdmissionError } from '#shared/errors.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import { UnprovenAbsence } from '#shared/registry/errors.ts'
import { toRepository } from '#shared/registry/resolve.ts'
import type { DirectSession, RegistrySession, Repository } from '#shared/registry/types.ts'
import { matchLogins, type PullLogin } from './keyring.ts'
import type { Keyring } from './read.ts'

/** The logins that are tried for one repository. Each refusal costs a round trip or two. */
const MAX_TRIED_LOGINS = 8

/** The skipped Secrets that one message names. */
const MAX_DESCRIBED = 4

export interface PullOptions extends Keyring {
  namespace: string
  /** Identifies the cluster, the namespace and the logins. */
  scope: string
  /** The logins of the config. */
  credentials: CredentialsPort
}

/** A session that tries the pull secrets where `base` has no login, or one that is refused. */
export function withPullSecrets(base: DirectSession, options: PullOptions): RegistrySession {
  const known = new Map<string, RepositoryLogins>()
  const at = (where: Repository) => {
    const key = `${where.host}/${where.repository}`
    const logins = known.get(key) ?? new RepositoryLogins(base, where, options)
    known.set(key, logins)
    return logins
  }
  return {
    resolve: (reference, purpose) =>
      at(toRepository(reference)).resolve((each) => each.resolve(reference, purpose)),
    manifest: (where, ...rest) =>
      at(where).ask(
        (each) => each.manifest(where, ...rest),
        (found) => found === undefined,
      ),
    referrers: (where, ...rest) =>
      at(where).ask(
        (each) => each.referrers(where, ...rest),
        ({ descriptors }) => descriptors.length === 0,
      ),
    tags: (where) => at(where).ask((each) => each.tags(where)),
    blob: (where, ...rest) => at(where).ask((each) => each.blob(where, ...rest)),
    attestation: (where, blob) => at(where).ask((each) => each.attestation(where, blob)),
    whenLoggedIn: (where) => at(where).whenLoggedIn(),
    blobStart: async (where, ...rest) => at(where).accepted?.blobStart(where, ...rest),
    // A policy that names its credentials gets no others.
    withCredentials: (names) => base.withCredentials(names),
    ...(base.afterOthers && { afterOthers: base.afterOthers.bind(base) }),
    maxAttestationBytes: base.maxAttestationBytes,
    context: base.context,
    get calls() {
      return base.calls
    },
  }
}

/** The ways to log in to one repository during one review. */
class RepositoryLogins {
  /** The first session that the registry has shown something to. */
  accepted: RegistrySession | undefined
  readonly #base: DirectSession
  readonly #where: Repository
  readonly #options: PullOptions
  readonly #logins: readonly PullLogin[]
  #sessions: Promise<RegistrySession[]> | undefined
  #resolving: Promise<unknown> | undefined

  constructor(base: DirectSession, where: Repository, options: PullOptions) {
    this.#base = base
    this.#where = where
    this.#options = options
    this.#logins = matchLogins(options.logins, where)
  }

  /**
   * Asks with one login after another, until one has been shown something. Each session answers "not
   * there" only on evidence, and throws where the repository may be hidden from it.
   */
  async ask<T>(
    call: (session: RegistrySession) => Promise<T>,
    isAbsent: (answer: T) => boolean = () => false,
  ): Promise<T> {
    this.#sessions ??= this.#createSessions()
    const sessions = await this.#sessions
    const errors: AdmissionError[] = []
    let absent: { answer: T } | undefined
    for (const session of new Set([this.accepted ?? [], sessions].flat())) {
      try {
        const answer = await call(session)
        if (!isAbsent(answer)) this.accepted ??= session
        // The image's manifest may be about to show that this login is the right one.
        else if (this.accepted === undefined) await this.#resolving
        if (!isAbsent(answer) || session === this.accepted) return answer
        absent ??= { answer }
      } catch (thrown) {
        if (!(thrown instanceof AdmissionError)) throw thrown
        const isHidden =
          (thrown.code === 'REGISTRY_NOT_FOUND' || thrown instanceof UnprovenAbsence) &&
          session !== this.accepted
        if (thrown.code !== 'REGISTRY_UNAUTHORIZED' && !isHidden) throw thrown
        errors.push(thrown)
      }
    }
    if (absent !== undefined) return absent.answer
    throw this.#explain(errors)
  }

  resolve<T>(call: (session: RegistrySession) => Promise<T>): Promise<T> {
    const resolving = this.ask(call)
    this.#resolving = resolving.catch(() => undefined)
    return resolving
  }

  /** With several logins, the manifest goes first, so that the wrong ones are tried only once. */
  whenLoggedIn(): Promise<void> | undefined {
    if (this.#logins.length > 1) return undefined
    this.#sessions ??= this.#createSessions()
    return this.#sessions.then(([first]) => first?.whenLoggedIn?.(this.#where))
  }

  /**
   * The config's login comes first, so that a tenant's cannot hide from a policy what the operator
   * sees. Anonymous access comes last, as its rate limit is the lowest.
   */
  async #createSessions(): Promise<RegistrySession[]> {
    const base = this.#base
    if (this.#logins.length === 0) return [base]
    const { host, repository } = this.#where
    const { credentials, scope } = this.#options
    const own = this.#logins
      .slice(0, MAX_TRIED_LOGINS)
      .map(({ credential }, index) =>
        base.withLogin(`${scope} ${index}`, async () => ({ ...credential, owner: scope })),
      )
    // If the look-up fails, the base session reports that.
    const hasLogin = await credentials(host, repository, base.context.signal).then(
      (found) => found !== undefined,
      () => true,
    )
    return hasLogin ? [base, ...own] : [...own, base]
  }

  /** Adds to the registry's answer which Secrets were tried, and which were skipped. */
  #explain(errors: readonly AdmissionError[]): AdmissionError {
    const { namespace, skipped, failure } = this.#options
    const error = errors.find(({ code }) => code === 'REGISTRY_NOT_FOUND') ?? errors[0]
    const tried = this.#logins.slice(0, MAX_TRIED_LOGINS).map(({ secret }) => secret)
    const names = [...new Set(tried)].map((name) => `${namespace}/${name}`)
    const parts = [
      ...(names.length > 0 ? [`pull secrets tried: ${names.join(', ')}`] : []),
      ...(names.length + skipped.length === 0 ? ['no pull secret is for this repository'] : []),
      ...(this.#logins.length > tried.length ? [`only ${MAX_TRIED_LOGINS} logins are tried`] : []),
      ...skipped.slice(0, MAX_DESCRIBED),
      ...(skipped.length > MAX_DESCRIBED ? [`${skipped.length - MAX_DESCRIBED} more skipped`] : []),
    ]
    // "Not found" is no answer while a Secret is unread.
    const code = (failure ?? error)?.code ?? 'REGISTRY_UNAUTHORIZED'
    return error?.append(parts, code) ?? new AdmissionError(code, parts.join('; '))
  }
}
