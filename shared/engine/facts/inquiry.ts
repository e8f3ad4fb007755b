import { SILENCE_MS } from '../../limits.ts'
import type { NamespaceState } from '../../policy/request-view.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import type { SilentHost } from '../../registry/silence.ts'
import type { ResolvedImage } from '../../registry/types.ts'
import type { Answers } from './answers.ts'
import type { CallLedger } from './ledger.ts'
import type { InquiryOptions, Question } from './types.ts'

/** What one request finds out. What finds it out is loaded with the first question: a covering seal leaves none. */
export class Inquiry {
  readonly #options: InquiryOptions
  #answers: Answers | undefined
  #silent: readonly SilentHost[] = []

  constructor(options: InquiryOptions) {
    this.#options = options
  }

  /** Outside calls of this request so far, for its record. */
  get calls(): Readonly<Record<string, number>> {
    return this.#answers?.calls ?? { registry: 0, kms: 0, cacheHits: 0 }
  }

  /** Hosts of registries that did not answer this request. */
  get silent(): readonly SilentHost[] {
    return this.#answers?.silent ?? this.#silent
  }

  /** What another phase or webhook of the same request has just found out: nobody waits for these hosts again. */
  noteSilence(seal: { silent?: readonly SilentHost[]; issuedAt: number } | undefined): void {
    if (seal?.silent && this.#options.now() < seal.issuedAt + SILENCE_MS) this.#silent = seal.silent
  }

  /** True once anything that this request asked could not be told. */
  get isInDoubt(): boolean {
    return this.#answers?.isInDoubt ?? false
  }

  /** True for a verdict of an earlier request that this one was given. */
  isRemembered(settled: unknown): boolean {
    return this.#answers?.isRemembered(settled) ?? false
  }

  /** The manifest descriptor of an image string, resolved once per request with the logins of the policy. Throws AdmissionError. */
  async resolve(image: string, policy: CompiledPolicy): Promise<ResolvedImage> {
    return (await this.#load()).resolve(image, policy)
  }

  /** Tells the ledger the answers to all of the questions. What could not be found out is one, too. */
  async settle(questions: readonly Question[], ledger: CallLedger): Promise<void> {
    await (await this.#load()).settle(questions, ledger)
  }

  /** A namespace of the cluster, for policies that read it. */
  async namespace(name: string): Promise<NamespaceState> {
    return (await this.#load()).namespace(name)
  }

  async #load(): Promise<Answers> {
    const { Answers } = await import('./answers.ts')
    this.#answers ??= new Answers(this.#options, () => this.#silent)
    return this.#answers
  }
}
