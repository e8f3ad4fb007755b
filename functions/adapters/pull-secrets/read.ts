import type { AdmissionRequest } from '#shared/admission/types.ts'
import { Cache } from '#shared/cache.ts'
import { createClusterClient } from '#shared/cluster/client.ts'
import type { ClusterClient, ClusterSession } from '#shared/cluster/types.ts'
import type { PullSecretsConfig } from '#shared/deployment/config.ts'
import { type AdmissionError, toAdmissionError, toPublicError } from '#shared/errors.ts'
import { getPodTemplate } from '#shared/image/extract.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { findPodTemplates } from '#shared/policy/pod-templates.ts'
import { SessionBudget } from '#shared/registry/budget.ts'
import { openLogin } from '../cluster-login/open.ts'
import type { Platform } from '../ports.ts'
import { type PullLogin, readLogins } from './keyring.ts'

/** Secrets that one review reads, and likewise service accounts. Real Pods name two or three. */
const MAX_NAMES = 16

/** How long a Secret or service account is used, milliseconds: a rollout's Pods share one read. */
const PULL_SECRET_TTL_MS = 10_000

/** Secrets that are kept for one cluster, and likewise service accounts: at most about 20 MB. */
const MAX_CACHED_OBJECTS = 200

/** A DNS subdomain, as the name of every Secret and service account is. */
const NAME = /^(?=.{1,253}$)[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*$/

/** What the pull secrets of one review hold. */
export interface Keyring {
  logins: readonly PullLogin[]
  /** A sentence for each Secret or service account that was skipped. */
  skipped: readonly string[]
  /** Set if one of them could not be read, so that it may hold a login. */
  failure: AdmissionError | undefined
}

/** What one object gave, or why it was skipped. */
interface Read<T> {
  items?: readonly T[]
  skipped?: string
  failure?: AdmissionError
}

/** Reads the pull secrets of one cluster, with a login that nothing else is given. */
export class PullSecretReader {
  readonly #config: PullSecretsConfig
  readonly #client: ClusterClient
  readonly #now: () => number
  /** Both are keyed by `namespace/name`. */
  readonly #secrets = new Cache<Read<PullLogin>>(MAX_CACHED_OBJECTS)
  readonly #accounts = new Cache<Read<string>>(MAX_CACHED_OBJECTS)

  constructor(config: PullSecretsConfig, platform: Platform) {
    this.#config = config
    this.#now = platform.now ?? Date.now
    this.#client = createClusterClient({ ...openLogin(config, platform), now: this.#now })
  }

  /** Reads the Secrets of Pod specs, then those of their service accounts. Never throws. */
  async read(
    namespace: string,
    specs: readonly JsonObject[],
    signal: AbortSignal,
  ): Promise<Keyring> {
    if (!this.#config.namespaces.includes(namespace))
      return { logins: [], skipped: [], failure: undefined }
    const { context } = new SessionBudget({ signal, breaker: undefined, maxAttestationBytes: 0 })
    const api = { session: this.#client.session(context), namespace }
    const own = [...new Set(specs.flatMap(listPullSecrets))]
    const accountNames = [...new Set(specs.map(getServiceAccount))]
    const [first, accounts] = await Promise.all([
      Promise.all(own.slice(0, MAX_NAMES).map((name) => this.#readSecret(api, name))),
      Promise.all(accountNames.slice(0, MAX_NAMES).map((name) => this.#readAccount(api, name))),
    ])
    const all = [...new Set([...own, ...accounts.flatMap(({ items = [] }) => items)])]
    const inherited = all.slice(first.length, MAX_NAMES).map((name) => this.#readSecret(api, name))
    const secrets = [...first, ...(await Promise.all(inherited))]
    const reads = [...secrets, ...accounts]
    const isOverLimit = Math.max(all.length, accountNames.length) > MAX_NAMES
    return {
      logins: secrets.flatMap(({ items = [] }) => items),
      skipped: [
        ...new Set(reads.flatMap(({ skipped }) => skipped ?? [])),
        ...(isOverLimit ? [`only ${MAX_NAMES} pull secrets and service accounts are read`] : []),
      ],
      failure: reads.find(({ failure }) => failure)?.failure,
    }
  }

  async #readSecret(api: NamespaceApi, name: string): Promise<Read<PullLogin>> {
    if (NAME.test(name) && this.#config.names?.includes(name) === false)
      return { skipped: `pull secret ${api.namespace}/${name} is not in pullSecrets.names` }
    return this.#get(api, 'secrets', name, this.#secrets, (secret) => readLogins(name, secret))
  }

  #readAccount(api: NamespaceApi, name: string): Promise<Read<string>> {
    // One name more than the limit is kept, so that the denial can name the limit.
    return this.#get(api, 'serviceaccounts', name, this.#accounts, (account) =>
      listPullSecrets(account)
        .slice(0, MAX_NAMES + 1)
        .map((each) => (NAME.test(each) ? each : '?')),
    )
  }

  /** A missing object is not cached, because it is often created a moment later. */
  async #get<T>(
    { session, namespace }: NamespaceApi,
    resource: 'secrets' | 'serviceaccounts',
    name: string,
    cache: Cache<Read<T>>,
    parse: (object: JsonObject) => readonly T[] | string,
  ): Promise<Read<T>> {
    const kind = resource === 'secrets' ? 'pull secret' : 'service account'
    if (!NAME.test(name)) return { skipped: `a ${kind} has an invalid name` }
    const key = `${namespace}/${name}`
    const askedAt = this.#now()
    const known = cache.get(key, askedAt)
    if (known !== undefined) return known
    try {
      const object = await session.get({ apiVersion: 'v1', resource, namespace }, name)
      if (object === null) return { skipped: `${kind} ${key} does not exist` }
      const items = parse(object)
      const read = typeof items === 'string' ? { skipped: `${kind} ${key} ${items}` } : { items }
      cache.set(key, read, askedAt + PULL_SECRET_TTL_MS)
      return read
    } catch (thrown) {
      const failure = toPublicError(toAdmissionError(thrown, 'reading pull secrets'))
      return { skipped: `${kind} ${key} could not be read: ${failure.message}`, failure }
    }
  }
}

interface NamespaceApi {
  session: ClusterSession
  namespace: string
}

/** The spec of a Pod, or those of a workload's templates. */
export function listPodSpecs(request: AdmissionRequest): JsonObject[] {
  const object = request.operation === 'DELETE' ? request.oldObject : request.object
  const isPod = request.kind.group === '' && request.kind.kind === 'Pod'
  const pod = isPod ? object : getPodTemplate(request)
  const pods = pod ? [pod] : [...findPodTemplates(object).templates.values()]
  return pods.map(({ spec }) => spec).filter(isJsonObject)
}

/** The kubelet passes over an entry without a name, which charts often render. */
function listPullSecrets({ imagePullSecrets: list }: JsonObject): string[] {
  return (Array.isArray(list) ? list : [])
    .map((each) => (isJsonObject(each) ? each.name : undefined))
    .filter(isName)
}

function getServiceAccount({ serviceAccountName, serviceAccount }: JsonObject): string {
  return [serviceAccountName, serviceAccount].find(isName) ?? 'default'
}

function isName(value: JsonValue | undefined): value is string {
  return typeof value === 'string' && value !== ''
}
