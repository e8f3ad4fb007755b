import { lazy } from '../../lazy.ts'
import { BREAKER_OPEN_MS } from '../../limits/registry.ts'
import type { NamespaceState } from '../../policy/request-view.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import type { UnresponsiveTarget } from '../../registry/circuit-breaker.ts'
import type { ResolvedImage } from '../../registry/types.ts'
import type { Answers } from './answers.ts'
import type { CallCache } from './call-cache.ts'
import type { Question, ResolverOptions } from './types.ts'

const loadAnswers = lazy(() => import('./answers.ts'))

/**
 * One request's access to the outside world: a lazy front for `Answers`, which is loaded with the
 * first question. A request that its seal covers never loads it.
 */
export class Resolver {
  readonly #options: ResolverOptions
  #answers: Answers | undefined
  #silent: readonly UnresponsiveTarget[] = []

  constructor(options: ResolverOptions) {
    this.#options = options
  }

  /** Outside calls made so far, for the log line. */
  get calls(): Readonly<Record<string, number>> {
    return this.#answers?.calls ?? { registry: 0, kms: 0, cacheHits: 0 }
  }

  /** Repositories and registries that did not answer this request. */
  get silent(): readonly UnresponsiveTarget[] {
    return this.#answers?.silent ?? this.#silent
  }

  /**
   * Takes over what a fresh seal names as unresponsive, so that this phase does not wait for it
   * again.
   */
  noteUnresponsive(
    seal: { silent?: readonly UnresponsiveTarget[]; issuedAt: number } | undefined,
  ): void {
    if (seal?.silent && this.#options.now() < seal.issuedAt + BREAKER_OPEN_MS)
      this.#silent = seal.silent
  }

  /** True once any question could not be answered. */
  get isInDoubt(): boolean {
    return this.#answers?.isInDoubt ?? false
  }

  /** True for a verdict that came from the cache. */
  isCached(settled: unknown): boolean {
    return this.#answers?.isCached(settled) ?? false
  }

  /** The manifest descriptor of an image string, resolved once per request with the logins of the policy. Throws AdmissionError. */
  async resolve(image: string, policy: CompiledPolicy, purpose?: 'pin'): Promise<ResolvedImage> {
    return (await this.#load()).resolve(image, policy, purpose)
  }

  /** See `Answers.resolveOnce`. */
  async resolveOnce(image: string, policy: CompiledPolicy, signal: AbortSignal): Promise<string> {
    return (await this.#load()).resolveOnce(image, policy, signal)
  }

  /** Answers the questions and enters the answers, failures included, in the call cache. */
  async settle(questions: readonly Question[], callCache: CallCache): Promise<void> {
    await (await this.#load()).settle(questions, callCache)
  }

  /** A namespace of the cluster, for policies that read it. */
  async namespace(name: string): Promise<NamespaceState> {
    return (await this.#load()).namespace(name)
  }

  async #load(): Promise<Answers> {
    const { Answers } = await loadAnswers()
    this.#answers ??= new Answers(this.#options, () => this.#silent)
    return this.#answers
  }
}
