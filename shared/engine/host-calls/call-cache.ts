import type { HostAnswer, HostCall } from '../../cel/types.ts'
import type { JsonValue } from '../../json.ts'
import { MAX_HOST_CALLS } from '../../limits/cel.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import type { FactSet } from '../../seal/facts.ts'
import {
  type AnswerState,
  type AttestorArgument,
  attestorsOf,
  type CallAttestor,
  type CallTarget,
  failure,
  inconclusiveOf,
  isGood,
  isUncovered,
  keyOf,
  passKey,
  TOO_MANY,
  uncovered,
  unusableOf,
} from './call-parts.ts'
import { describeInconclusive } from './inconclusive.ts'
import type { RareCalls } from './rare-calls.ts'
import {
  type Asked,
  type AttestorInputs,
  type Learned,
  type Settled,
  SettledCalls,
} from './settled.ts'
import type { Bound, Pass, Question } from './types.ts'

export interface CallCacheOptions {
  /**
   * True for an image that only the seal may vouch for (`onMissing: deny`). Blobs that the seal
   * names may still be fetched, since their digest authenticates them.
   */
  isSealed: (image: string) => boolean
}

/**
 * The host calls of one request: which are pending, and the answers so far. Answers CEL
 * synchronously; `Resolver` does the waiting.
 */
export class CallCache {
  readonly #settled = new SettledCalls()
  /** By the JSON of their texts. */
  readonly #inputs = new Map<string, AttestorInputs>()
  readonly #pending = new Map<string, Question>()
  readonly #attempted = new Set<string>()
  readonly #verified = new Set<string>()
  readonly #facts: FactSet
  readonly #options: CallCacheOptions
  #count = 0
  #rare: RareCalls | undefined
  #wantsRare = false
  #isPeeking = false

  constructor(facts: FactSet, options: CallCacheOptions) {
    this.#facts = facts
    this.#options = options
  }

  /** Questions asked since the last call of this method. */
  takePending(): Question[] {
    const questions = [...this.#pending.values()]
    this.#pending.clear()
    return questions
  }

  /** Handles the calls that few policies make; undefined until `loadRare` has loaded it. */
  get rare(): RareCalls | undefined {
    return this.#rare
  }

  /** Loads `RareCalls` if a call is waiting for it, and returns whether it did. */
  async loadRare(): Promise<boolean> {
    if (!this.#wantsRare || this.#rare !== undefined) return false
    const { RareCalls } = await import('./rare-calls.ts')
    this.#rare = new RareCalls({
      facts: this.#facts,
      isSealed: this.#options.isSealed,
      countFor: (...call) => this.#countFor(...call),
      lookUp: (asked) => this.#lookUp(asked),
      ask: (key, question) => this.#ask(key, question),
    })
    return true
  }

  settleInputs(texts: readonly string[], hash: string): void {
    this.#inputs.set(JSON.stringify(texts), { texts, hash })
  }

  settle(asked: Asked, result: Exclude<Settled, { status: 'sealed' | 'uncovered' }>): void {
    this.#settled.set(asked, result)
  }

  /** What was learned about an image for a policy: its signatures, then its attestations, by attestor. */
  learned(policy: CompiledPolicy, image: string): readonly Learned[] {
    return this.#settled.about(policy, image)
  }

  /** Whether any policy of this request tried to verify this exact image string, and whether one succeeded. */
  evidence(image: string): 'verified' | 'attempted' | 'none' {
    if (this.#verified.has(image)) return 'verified'
    return this.#attempted.has(image) ? 'attempted' : 'none'
  }

  /**
   * Answers a host call from what is known, or queues a question and answers `pending`.
   *
   * An inconclusive verification is an error, with one exception: for a policy with
   * `moreNeverHurts` where another attestor verified, it is counted as bad (`low`) or as good
   * (`high`) and noted in the pass.
   */
  answer(policy: CompiledPolicy, call: HostCall, pass: Pass): HostAnswer {
    if (call.name !== 'verifyImageSignatures') {
      this.#wantsRare = true
      return this.#rare?.answer(policy, call, pass) ?? { kind: 'pending' }
    }
    const [image, attestors] = call.args
    if (typeof image !== 'string') return failure(`${call.name}: the image is not a string`)
    return this.#countFor(call.name, { policy, image }, attestors, pass)
  }

  /** Answers as `answer` does, but queues no question and notes no evidence. */
  peek(policy: CompiledPolicy, call: HostCall, pass: Pass): HostAnswer {
    this.#isPeeking = true
    try {
      return this.answer(policy, call, pass)
    } finally {
      this.#isPeeking = false
    }
  }

  #countFor(
    name: string,
    about: CallTarget,
    attestors: JsonValue | undefined,
    pass: Pass,
  ): HostAnswer {
    const { policy, image, attestation } = about
    const named = attestorsOf(policy, attestors)
    if (named === undefined) return failure(`${name}: the attestors are not a list of attestors`)
    const known = named.map((each) => this.#identify(each))
    const who = known.filter((each) => typeof each === 'object')
    if (attestation !== undefined) noteAsked(pass, image, attestation, who)
    const found = known.map((each) =>
      typeof each === 'object'
        ? this.#lookUp({
            policy,
            image,
            ...(attestation !== undefined && { attestation }),
            ...each,
          })
        : each,
    )
    if (found.includes('too many')) return TOO_MANY
    if (found.includes('pending')) return { kind: 'pending' }
    this.#record(image, found)
    if (found.every(isGood)) return { kind: 'value', value: found.length }
    const unusable = unusableOf(who, found)
    if (unusable !== undefined) return unusable
    const count = found.filter(isGood).length
    const isLenient = policy.moreNeverHurts
    if (found.some(isUncovered) && !isLenient) return failure(uncovered(image))
    const unknown = inconclusiveOf(about, who, found)
    if (unknown.length === 0) return { kind: 'value', value: count }
    if (count === 0 || !isLenient)
      return failure(`could not verify ${describeInconclusive(unknown)}`)
    pass.seen.push(...unknown)
    return { kind: 'value', value: pass.bound === 'low' ? count : count + unknown.length }
  }

  /** Hashing an attestor's inputs is asynchronous, so it is a question like any other. */
  #identify({ attestor, texts }: AttestorArgument): CallAttestor | 'pending' | 'too many' {
    if (texts === undefined) return { attestor }
    const json = JSON.stringify(texts)
    const inputs = this.#inputs.get(json)
    if (inputs === undefined) return this.#ask(`inputs|${json}`, { kind: 'inputs', texts })
    return { attestor, inputs }
  }

  #lookUp(asked: Asked): AnswerState {
    const known = this.#settled.get(asked)
    if (known !== undefined) return known
    const sealed = this.#sealed(asked)
    if (sealed !== undefined) {
      this.#settled.set(asked, sealed)
      return sealed
    }
    const { attestation } = asked
    return this.#ask(
      keyOf(asked),
      attestation === undefined
        ? { kind: 'signature', ...asked }
        : { kind: 'attestation', ...asked, attestation },
    )
  }

  #sealed({ policy, image, attestor, attestation, inputs }: Asked): Settled | undefined {
    const fact = this.#facts.find({
      policyHash: policy.hash,
      function: attestation === undefined ? 'verifyImageSignatures' : 'verifyAttestationSignatures',
      image,
      attestor,
      attestation,
      inputsHash: inputs?.hash,
    })
    if (fact === undefined) {
      return this.#options.isSealed(image) ? { status: 'uncovered' } : undefined
    }
    return { status: 'sealed', ...(fact.payload === undefined ? {} : { blob: fact.payload }) }
  }

  /**
   * Queues a question. Past the limit nothing is queued, so a call gets the same answer in every
   * round.
   */
  #ask(key: string, question: Question): 'pending' | 'too many' {
    if (this.#isPeeking || this.#pending.has(key)) return 'pending'
    if (this.#count >= MAX_HOST_CALLS) return 'too many'
    this.#count++
    this.#pending.set(key, question)
    return 'pending'
  }

  /**
   * Notes evidence for `required`: real successes only, whatever the pass's bound, and never
   * withdrawn.
   */
  #record(image: string, found: readonly AnswerState[]): void {
    if (found.length === 0 || this.#isPeeking) return
    this.#attempted.add(image)
    if (found.some(isGood)) this.#verified.add(image)
  }
}

export function newPass(bound: Bound): Pass {
  return { bound, seen: [], asked: new Map() }
}

function noteAsked(pass: Pass, image: string, attestation: string, who: readonly CallAttestor[]) {
  const key = passKey(image, attestation)
  const all = pass.asked.get(key) ?? new Map<string, CallAttestor>()
  for (const each of who) {
    all.set(JSON.stringify([each.attestor, each.inputs?.hash ?? null]), each)
  }
  pass.asked.set(key, all)
}
