import type { HostAnswer, HostCall } from '../../cel/types.ts'
import type { AdmissionError } from '../../errors.ts'
import { replaceDigest } from '../../image/pin.ts'
import type { JsonValue } from '../../json.ts'
import { MAX_HOST_CALLS } from '../../limits/cel.ts'
import { KIB } from '../../limits/units.ts'
import { PLATFORMS_CALL, TAG_CALL } from '../../policy/host-functions.ts'
import type { PlatformList } from '../../policy/platforms.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import type { FactSet } from '../../seal/facts.ts'
import type { Attestation } from '../../signature/types.ts'
import { answerCall, type KnownCalls } from './answer.ts'
import {
  type AnswerState,
  type AttestorArgument,
  describeUncovered,
  failure,
  isGood,
  TOO_MANY,
  toRejectionFact,
  valueKey,
  verificationKey,
} from './call-parts.ts'
import { toHostError, toInconclusive } from './inconclusive.ts'
import { getPayload, readPayload, unverified } from './payload.ts'
import {
  type AttestorInputs,
  type Learned,
  type Settled,
  SettledCalls,
  type VerificationQuery,
} from './settled.ts'
import type { CallAttestor, Pass, Question, ValueQuestion } from './types.ts'

export interface CallCacheOptions {
  /**
   * True for an image that only the seal may vouch for (`onMissing: deny`). Blobs that the seal
   * names may still be fetched, since their digest authenticates them.
   */
  isSealed: (image: string) => boolean
}

/** A payload up to this size is parsed at once, bytes. A larger one first waits for memory. */
const SMALL_PAYLOAD_BYTES = 64 * KIB

/** For each image that a policy has tried to verify, the policies that have succeeded. */
type Evidence = Map<string, Set<CompiledPolicy>>

/**
 * The host calls of one request: which are pending, and the answers so far. Answers CEL
 * synchronously; `Resolver` does the waiting.
 */
export class CallCache implements KnownCalls {
  /** The policies that have been evaluated with these answers, each once. */
  readonly evaluated: PreparedPolicy[] = []
  readonly #settled = new SettledCalls()
  /** By the JSON of their texts. */
  readonly #inputs = new Map<string, AttestorInputs>()
  readonly #values = new Map<string, JsonValue | AdmissionError>()
  readonly #payloadErrors: [VerificationQuery, AdmissionError][] = []
  readonly #dataErrors: [Question & { kind: 'data' }, AdmissionError][] = []
  readonly #pending = new Map<string, Question>()
  /** Tenants write namespaced policies, whose evidence must not satisfy a cluster-wide one. */
  readonly #clusterEvidence: Evidence = new Map()
  readonly #namespacedEvidence: Evidence = new Map()
  readonly #ofOtherWebhooks = new Set<CompiledPolicy>()
  readonly #facts: FactSet
  readonly #options: CallCacheOptions
  #count = 0
  #isPeeking = false

  constructor(facts: FactSet, options: CallCacheOptions) {
    this.#facts = facts
    this.#options = options
  }

  noteEvaluated(prepared: PreparedPolicy): void {
    if (!this.evaluated.some(({ policy }) => policy === prepared.policy))
      this.evaluated.push(prepared)
  }

  /** Such a policy is evaluated for default deny, and satisfies no other policy's `required`. */
  noteOtherWebhook(policy: CompiledPolicy): void {
    this.#ofOtherWebhooks.add(policy)
  }

  /** Call it before the policies of the next webhook are evaluated, among which such a policy may be. */
  forgetOtherWebhooks(): void {
    this.#ofOtherWebhooks.clear()
  }

  /** True if only the seal may vouch for the image. */
  isSealed(image: string): boolean {
    return this.#options.isSealed(image)
  }

  get hasFacts(): boolean {
    return this.#facts.size > 0
  }

  /** Questions asked since the last call of this method. */
  takePending(): Question[] {
    const questions = [...this.#pending.values()]
    this.#pending.clear()
    return questions
  }

  /**
   * Lets `recall` settle the pending verifications of the policies that may skip attestors, and
   * withdraws those that can be skipped then. True if there were any of the latter.
   */
  async withdrawSkippable(
    maySkip: (policy: CompiledPolicy) => boolean,
    recall: (query: VerificationQuery) => Promise<void>,
  ): Promise<boolean> {
    const queries = [...this.#pending.values()]
      .filter((each) => each.kind === 'signature' || each.kind === 'attestation')
      .filter(({ policy }) => maySkip(policy))
    await Promise.all(queries.map(recall))
    const skipped = queries.filter((each) => this.canSkip(each))
    for (const each of [...skipped, ...queries.filter((query) => this.#settled.get(query))])
      this.#pending.delete(verificationKey(each))
    this.#count -= skipped.length
    return skipped.length > 0
  }

  /**
   * True for an open question about an image that has evidence for `required` already. An attestor
   * with expressions is always asked, because an invalid key is an error of the policy.
   */
  canSkip(query: VerificationQuery): boolean {
    const { policy, image, platform, inputs } = query
    return !inputs && !this.find(query) && this.#hasVerified(policy, image, platform?.name)
  }

  #hasVerified(policy: CompiledPolicy, image: string, platform: string | undefined): boolean {
    return this.learned(policy, image).some(
      ({ query, settled }) => query.platform?.name === platform && isGood(settled),
    )
  }

  settleInputs(texts: readonly string[], hash: string): void {
    this.#inputs.set(JSON.stringify(texts), { texts, hash })
  }

  settle(query: VerificationQuery, result: Exclude<Settled, { status: 'sealed' }>): void {
    this.#settled.set(query, result)
  }

  settleValue(question: ValueQuestion, result: JsonValue | AdmissionError): void {
    this.#values.set(valueKey(question), result)
    if (question.kind === 'payload' && result instanceof Error)
      this.#payloadErrors.push([question, result])
    if (question.kind === 'data' && result instanceof Error)
      this.#dataErrors.push([question, result])
  }

  /** How it is known that an image's tag resolves to its digest; undefined if unknown or false. */
  tag(policy: CompiledPolicy, image: string): 'sealed' | 'live' | undefined {
    const about = { policyHash: policy.hash, function: TAG_CALL, image, attestor: '' }
    if (this.#facts.find(about) !== undefined) return 'sealed'
    return this.#values.get(valueKey({ kind: 'tag', policy, image })) === true ? 'live' : undefined
  }

  /** The platforms of an image, if the policy verifies each and they are known by now. */
  platforms(
    policy: CompiledPolicy,
    image: string,
  ): { list: PlatformList; isSealed: boolean } | undefined {
    if (!policy.isPerPlatform) return undefined
    const sealed = this.#facts.findValue({
      policyHash: policy.hash,
      function: PLATFORMS_CALL,
      image,
    })
    if (sealed !== undefined) return { list: JSON.parse(sealed), isSealed: true }
    const known = this.#values.get(valueKey({ kind: 'platforms', policy, image }))
    if (known === undefined || known instanceof Error) return undefined
    return { list: known as PlatformList, isSealed: false }
  }

  /**
   * True if the test holds for all that the policy verifies of an image: for each of its platforms,
   * or else once, without a name, for the image itself.
   */
  everyPlatform(policy: CompiledPolicy, image: string, test: (name?: string) => boolean): boolean {
    const list = policy.isPerPlatform ? this.platforms(policy, image)?.list : []
    if (!Array.isArray(list)) return false
    return list.length === 0 ? test() : list.every(({ name }) => test(name))
  }

  /** A policy's results for an image: its signatures, then its attestations, by attestor. */
  learned(policy: CompiledPolicy, image: string): readonly Learned[] {
    return this.#settled.about(policy, image)
  }

  /** Whether any policy of this one's scope tried to verify this exact image string, and whether one succeeded. */
  evidence(policy: CompiledPolicy, image: string): 'verified' | 'attempted' | 'none' {
    const verifiers = this.#evidenceOf(policy).get(image)
    if (verifiers === undefined) return 'none'
    return verifiers.size > 0 ? 'verified' : 'attempted'
  }

  hasOwnEvidence(policy: CompiledPolicy, image: string): boolean {
    return this.#evidenceOf(policy).get(image)?.has(policy) === true
  }

  withdrawEvidence(policy: CompiledPolicy, image: string): void {
    this.#evidenceOf(policy).get(image)?.delete(policy)
  }

  /**
   * Returns the errors that kept the image from being verified, by any policy of the same scope
   * (cluster-wide or namespaced) as the given policy.
   */
  failedAttempts({ namespace }: CompiledPolicy, image: string): AdmissionError[] {
    return this.#settled.aboutImage(image).flatMap(({ query, settled }) => {
      const isSameScope = (query.policy.namespace === undefined) === (namespace === undefined)
      const counts = isSameScope && !this.#ofOtherWebhooks.has(query.policy)
      return counts && settled.status === 'inconclusive' ? settled.error : []
    })
  }

  /** The errors that have kept a policy from reading an image's data, or a verified payload. */
  failedReads(policy: CompiledPolicy, image: string): AdmissionError[] {
    const payloads = this.#payloadErrors.filter(
      ([question]) => question.policy.hash === policy.hash && question.image === image,
    )
    // Policies with the same logins share the data, so another one may have asked.
    const data = this.#dataErrors.filter(
      ([question]) => valueKey(question) === valueKey({ ...question, policy, image }),
    )
    return [...data, ...payloads].map(([, error]) => error)
  }

  #evidenceOf({ namespace }: CompiledPolicy): Evidence {
    return namespace === undefined ? this.#clusterEvidence : this.#namespacedEvidence
  }

  answer(policy: CompiledPolicy, call: HostCall, pass: Pass): HostAnswer {
    return answerCall(this, policy, call, pass)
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

  readVerifiedPayload(
    query: VerificationQuery & { attestation: string },
    good: Settled,
    attestation: Attestation,
  ): HostAnswer {
    if ('unread' in good && good.unread !== undefined) {
      return toHostError([toInconclusive(query, good.unread)])
    }
    const { blob, bytes } = getPayload(good)
    if (blob === undefined) return unverified(attestation)
    const question = { kind: 'payload', ...query, blob, bytes } as const
    const isParsedNow =
      bytes !== undefined && (bytes.length <= SMALL_PAYLOAD_BYTES || this.#isPeeking)
    if (isParsedNow && !this.#values.has(valueKey(question))) {
      this.settleValue(question, readPayload(bytes, attestation.name))
    }
    return this.readValue(question, '')
  }

  /** Answers with a settled value, or asks for it. A failed lookup is an error, never a value. */
  readValue(question: ValueQuestion, errorPrefix: string): HostAnswer {
    const key = valueKey(question)
    const known = this.#values.get(key)
    if (known instanceof Error) return failure(errorPrefix + known.message, [known])
    if (known !== undefined) return { kind: 'value', value: known }
    const needsRegistry = question.kind !== 'context' && question.kind !== 'payload'
    if (needsRegistry && this.#options.isSealed(question.image)) {
      return failure(describeUncovered(question.image))
    }
    return this.#ask(key, question) === 'pending' ? { kind: 'pending' } : TOO_MANY
  }

  /** Hashing an attestor's inputs is asynchronous, so it is a question like any other. */
  identify({ attestor, texts }: AttestorArgument): CallAttestor | 'pending' | 'too many' {
    if (texts === undefined) return { attestor }
    const json = JSON.stringify(texts)
    const inputs = this.#inputs.get(json)
    if (inputs === undefined) return this.#ask(`inputs|${json}`, { kind: 'inputs', texts })
    return { attestor, inputs }
  }

  find(query: VerificationQuery): Settled | undefined {
    const known = this.#settled.get(query)
    if (known !== undefined) return known
    const sealed = this.#sealed(query)
    if (sealed !== undefined) this.#settled.set(query, sealed)
    return sealed
  }

  lookUp(query: VerificationQuery): AnswerState {
    const known = this.find(query)
    if (known !== undefined) return known
    const { attestation } = query
    return this.#ask(
      verificationKey(query),
      attestation === undefined
        ? { kind: 'signature', ...query }
        : { kind: 'attestation', ...query, attestation },
    )
  }

  #sealed(query: VerificationQuery): Settled | undefined {
    const { policy, image, attestor, attestation, inputs, platform } = query
    const fact = this.#facts.find({
      policyHash: policy.hash,
      function: attestation === undefined ? 'verifyImageSignatures' : 'verifyAttestationSignatures',
      image: replaceDigest(image, platform?.digest),
      attestor,
      attestation,
      inputsHash: inputs?.hash,
    })
    if (fact === undefined) {
      if (!this.#options.isSealed(image)) return undefined
      return { status: 'uncovered', isRejected: !!this.#facts.find(toRejectionFact(query)) }
    }
    return { status: 'sealed', signer: fact.signer, ...(fact.payload && { blob: fact.payload }) }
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

  /** Notes evidence for `required`: real successes only, whatever the pass assumes. */
  noteEvidence(policy: CompiledPolicy, image: string, found: readonly AnswerState[]): void {
    if (found.length === 0 || this.#isPeeking || this.#ofOtherWebhooks.has(policy)) return
    const evidence = this.#evidenceOf(policy)
    const hasVerified = (name?: string) =>
      name === undefined || this.#hasVerified(policy, image, name)
    const verifiers = evidence.get(image) ?? new Set()
    if (found.some(isGood) && this.everyPlatform(policy, image, hasVerified)) verifiers.add(policy)
    evidence.set(image, verifiers)
  }
}

export function createPass({
  assume,
  follows,
  maySkip = false,
}: Partial<Pick<Pass, 'assume' | 'follows' | 'maySkip'>> = {}): Pass {
  return {
    assume,
    follows,
    needsCases: false,
    lacksValue: false,
    maySkip,
    hasSkipped: false,
    sources: new Map(),
    signed: undefined,
    doubt: undefined,
    hasWaited: false,
    isProvisional: false,
  }
}
