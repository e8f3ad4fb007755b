import pLimit from 'p-limit'
import { AdmissionError, type ErrorCode } from '../errors.ts'
import type { CallContext } from '../http/context.ts'
import type { JsonValue } from '../json.ts'
import { MAX_CLUSTER_REVIEW_BYTES, MAX_HTTP_REVIEW_BYTES } from '../limits/cluster.ts'
import type { MemoryPort } from '../ports.ts'
import { compress, decompress } from './gzip.ts'
import type {
  ClusterSession,
  Collection,
  ContextPorts,
  HttpCall,
  HttpClient,
  JsonRecord,
} from './types.ts'

/**
 * Requests of one review to its cluster's API server: a policy that needs more is scanning the
 * cluster.
 */
export const MAX_CLUSTER_CALLS = 50

/** Requests of policies (`http.get`, `http.post`) in one review. */
const MAX_HTTP_CALLS = 20

/** A host call that is not about images: `resource.*`, `http.*`, time, random, YAML or gzip. */
export interface ContextCall {
  /** The function, as `cel/library/kyverno-host.ts` names it. */
  name: string
  args: readonly JsonValue[]
}

export interface ContextOptions {
  ports: ContextPorts
  cluster: string
  /** Aborts when the review ends. */
  signal: AbortSignal
  memory?: MemoryPort | undefined
  /** Epoch milliseconds. */
  now: () => number
}

/** Requests of one review to its cluster and of its policies that are under way at once, beside those to registries. */
const MAX_CONTEXT_CONCURRENCY = 2

/** Per-review limits on one kind of outbound call: to the API server, or by policies over HTTP. */
interface CallLimits {
  /** Maximum number of requests, retries included. */
  calls: number
  /** Maximum total size of response bodies. */
  bytes: number
  /** The code thrown past a limit. Not a transient one: a retry would exceed the limit again. */
  code: ErrorCode
  /** Names the calls in the error message: `requests to the cluster`. */
  what: string
}

/** Answers the context calls of one review. The caller deduplicates them. */
export class ContextSession {
  readonly #options: ContextOptions
  readonly #budgets: { cluster: CallBudget; http: CallBudget }
  readonly #client: ClusterSession | undefined

  constructor(options: ContextOptions) {
    const { ports, cluster } = options
    this.#options = options
    this.#budgets = {
      cluster: new CallBudget(options, {
        calls: MAX_CLUSTER_CALLS,
        bytes: MAX_CLUSTER_REVIEW_BYTES,
        code: 'CLUSTER_REFUSED',
        what: 'requests to the cluster',
      }),
      http: new CallBudget(options, {
        calls: MAX_HTTP_CALLS,
        bytes: MAX_HTTP_REVIEW_BYTES,
        code: 'HTTP_REFUSED',
        what: 'requests of policies',
      }),
    }
    this.#client = ports.cluster?.(cluster)?.session(this.#budgets.cluster.context)
  }

  /** Requests made so far, for the log. */
  get calls(): { cluster: number; http: number } {
    return { cluster: this.#budgets.cluster.calls, http: this.#budgets.http.calls }
  }

  /** The namespace of that name; null when there is none. Throws as ClusterSession does. */
  async namespace(name: string): Promise<JsonRecord | null> {
    return this.#cluster().namespace(name)
  }

  /**
   * The result of a call. `namespace` is that of a namespaced policy, whose reads are confined to
   * it. Throws an AdmissionError on failure.
   */
  async answer({ name, args }: ContextCall, namespace: string | undefined): Promise<JsonValue> {
    const [first = '', second = '', third = '', fourth = null] = args
    const collection = (): Collection => ({
      apiVersion: String(first),
      resource: String(second),
      namespace: namespace ?? String(third ?? ''),
    })
    switch (name) {
      case 'resource.Get':
        return this.#cluster().get(collection(), String(fourth ?? ''))
      case 'resource.List':
        return this.#cluster().list(collection(), fourth)
      case 'resource.ToGVR':
        return this.#gvr(String(first), String(second))
      case 'http.Get':
        return this.#send(
          { method: 'GET', url: String(first), headers: second, ca: String(third) },
          namespace,
        )
      case 'http.Post': {
        const call = { url: String(first), body: second, headers: third, ca: String(fourth ?? '') }
        return this.#send({ method: 'POST', ...call }, namespace)
      }
      default:
        return this.#local(name, String(first))
    }
  }

  #cluster(): ClusterSession {
    if (this.#client !== undefined) return this.#client
    throw new AdmissionError(
      'CLUSTER_REFUSED',
      'cannot read from the cluster: set clusters[].api in the config',
    )
  }

  async #gvr(apiVersion: string, kind: string): Promise<JsonValue> {
    return { apiVersion, resource: await this.#cluster().resourceOf(apiVersion, kind) }
  }

  async #send(call: HttpCall, namespace: string | undefined): Promise<JsonValue> {
    return this.#http(namespace).send(call, this.#budgets.http.context)
  }

  #http(namespace: string | undefined): HttpClient {
    const { http } = this.#options.ports
    if (http === undefined) throw new AdmissionError('HTTP_REFUSED', NO_HTTP)
    if (namespace === undefined || http.inNamespaces) return http
    throw new AdmissionError('HTTP_REFUSED', HTTP_IN_NAMESPACE)
  }

  /**
   * Functions without network access. They are evaluated once like any host call, so the time and
   * random strings stay the same throughout the review.
   */
  async #local(name: string, argument: string): Promise<JsonValue> {
    try {
      switch (name) {
        case 'time.now':
          return new Date(this.#options.now()).toISOString()
        case 'random':
          return (await import('./random.ts')).randomText(argument)
        case 'yaml.parse':
          return (await import('./yaml.ts')).parseText(argument)
        case 'gzip.compress':
          return await compress(argument)
        case 'gzip.decompress':
          return await decompress(argument)
        default:
          throw new TypeError('unsupported function')
      }
    } catch (thrown) {
      const reason = thrown instanceof Error ? thrown.message : String(thrown)
      throw new AdmissionError('CEL_EVALUATION', reason, { cause: thrown })
    }
  }
}

const NO_HTTP = 'HTTP calls are disabled: set http.allow in the config'

/** Kyverno's message, naming our own setting. */
const HTTP_IN_NAMESPACE =
  'http calls are not allowed in namespaced policies: set http.namespacedPolicies to enable'

/** Counts one review's requests and bytes, and enforces its limits through `context`. */
export class CallBudget {
  readonly context: CallContext
  calls = 0
  #bytes = 0

  constructor(
    { signal, memory }: Pick<CallContext, 'signal' | 'memory'>,
    { calls, bytes, code, what }: CallLimits,
  ) {
    const limit = pLimit(MAX_CONTEXT_CONCURRENCY)
    this.context = {
      signal,
      memory,
      limit: (run) => limit(run),
      onRequest: () => {
        if (this.calls >= calls) {
          throw new AdmissionError(code, `more than ${calls} ${what} for one review`)
        }
        this.calls++
      },
      onBytes: (count) => {
        this.#bytes += count
        if (this.#bytes > bytes) {
          throw new AdmissionError(code, `${what} gave more than ${bytes} bytes for one review`)
        }
        memory?.add(count)
      },
    }
  }
}
