import type { HostAnswer, HostCall } from '../../cel/types.ts'
import type { AdmissionError } from '../../errors.ts'
import { type JsonValue, stringifyJson } from '../../json.ts'
import { TAG_CALL } from '../../policy/image-library.ts'
import { type CompiledPolicy, draftOf } from '../../policy/types.ts'
import type { FactSet } from '../../seal/facts.ts'
import type { Attestation, AttestedBlob, VerifiedPayload } from '../../signature/types.ts'
import {
  type AnswerState,
  attestorOf,
  type CallTarget,
  failure,
  inconclusiveOf,
  isGood,
  passKey,
  TOO_MANY,
  uncovered,
  unusableOf,
} from './call-parts.ts'
import { describeInconclusive, unread } from './inconclusive.ts'
import { readPayload } from './payload.ts'
import type { Asked, Settled } from './settled.ts'
import type { Pass, Question } from './types.ts'

type ContextQuestion = Question & { kind: 'context' }

/** An image whose tag has to be resolved, and the policy whose logins are used. */
export type TaggedImage = Pick<Question & { kind: 'tag' }, 'policy' | 'image'>

/** The part of `CallCache` that `RareCalls` uses. */
export interface CallCacheCore {
  facts: FactSet
  isSealed: (image: string) => boolean
  countFor(
    name: string,
    about: CallTarget,
    attestors: JsonValue | undefined,
    pass: Pass,
  ): HostAnswer
  lookUp(asked: Asked): AnswerState
  ask(key: string, question: Question): 'pending' | 'too many'
}

/**
 * The host calls that few policies make: attestations and their payloads, image data, exceptions by
 * tag, and context such as cluster resources and HTTP. Kept out of the call cache so that a cold start
 * does not load them.
 */
export class RareCalls {
  readonly #core: CallCacheCore
  readonly #payloads = new Map<string, JsonValue | AdmissionError>()
  readonly #data = new Map<string, JsonValue | AdmissionError>()
  readonly #tags = new Map<string, boolean | AdmissionError>()

  constructor(core: CallCacheCore) {
    this.#core = core
  }

  settlePayload(
    question: Question & { kind: 'payload' },
    result: JsonValue | AdmissionError,
  ): void {
    this.#payloads.set(payloadKey(question, question.blob), result)
  }

  settleData(question: Question & { kind: 'data' }, result: JsonValue | AdmissionError): void {
    this.#data.set(dataKey(question.policy, question.image), result)
  }

  settleContext({ policy, call }: ContextQuestion, result: JsonValue | AdmissionError): void {
    this.#data.set(contextKey(policy, call), result)
  }

  settleTag({ policy, image }: TaggedImage, result: boolean | AdmissionError): void {
    this.#tags.set(tagKey(policy, image), result)
  }

  /**
   * The source of the fact that an image's tag resolves to its digest; undefined if that is unknown
   * or false.
   */
  tag({ policy, image }: TaggedImage): 'sealed' | 'live' | undefined {
    const about = { policyHash: policy.hash, function: TAG_CALL, image, attestor: '' }
    if (this.#core.facts.find(about) !== undefined) return 'sealed'
    return this.#tags.get(tagKey(policy, image)) === true ? 'live' : undefined
  }

  /** Answers as `CallLedger.answer` does. */
  answer(policy: CompiledPolicy, call: HostCall, pass: Pass): HostAnswer {
    if (!ABOUT_IMAGES.has(call.name)) return this.#context({ kind: 'context', policy, call })
    const [image, second, third] = call.args
    if (typeof image !== 'string') return failure(`${call.name}: the image is not a string`)
    switch (call.name) {
      case 'verifyAttestationSignatures':
        return this.#attestations(policy, image, second, third, pass)
      case 'extractPayload':
        return this.#payload(policy, image, second, pass)
      case 'getImageData':
        return this.#imageData(policy, image)
      case TAG_CALL:
        return this.#tag({ kind: 'tag', policy, image })
      default:
        return failure(`${call.name}: no such host function`)
    }
  }

  #attestations(
    policy: CompiledPolicy,
    image: string,
    name: JsonValue | undefined,
    attestors: JsonValue | undefined,
    pass: Pass,
  ): HostAnswer {
    const attestation = attestationOf(policy, name)
    if (attestation === undefined) return failure(`attestation not found in policy: ${name}`)
    const isNotary = (each: JsonValue) => {
      const found = attestorOf(policy, each)
      return found !== undefined && draftOf(found.known).kind === 'notary'
    }
    if ('intoto' in attestation && Array.isArray(attestors) && attestors.some(isNotary)) {
      return failure('notary verifier only supports oci 1.1 referrers as attestations')
    }
    const about = { policy, image, attestation: attestation.name }
    return this.#core.countFor('verifyAttestationSignatures', about, attestors, pass)
  }

  /**
   * The payload of the first attestor that verified, in the order in which this pass asked. If any
   * of them, or any earlier count, was inconclusive, the true payload might be another one, so the
   * answer is an error under either bound.
   */
  #payload(
    policy: CompiledPolicy,
    image: string,
    name: JsonValue | undefined,
    pass: Pass,
  ): HostAnswer {
    const attestation = attestationOf(policy, name)
    if (attestation === undefined) return failure(`attestation not found in policy: ${name}`)
    const about = { policy, image, attestation: attestation.name }
    const asked = [...(pass.asked.get(passKey(image, attestation.name))?.values() ?? [])]
    const found = asked.map((who) => this.#core.lookUp({ ...about, ...who }))
    if (found.includes('too many')) return TOO_MANY
    if (found.includes('pending')) return { kind: 'pending' }
    const unusable = unusableOf(asked, found)
    if (unusable !== undefined) return unusable
    const unknown = [...inconclusiveOf(about, asked, found), ...pass.seen]
    if (unknown.length > 0) return failure(`could not verify ${describeInconclusive(unknown)}`)
    const first = found.findIndex(isGood)
    const [who, good] = [asked[first], found[first]]
    if (who === undefined || typeof good !== 'object') return unverified(attestation)
    return this.#payloadOf({ ...about, ...who }, good, attestation)
  }

  #payloadOf(
    asked: Asked & { attestation: string },
    good: Settled,
    attestation: Attestation,
  ): HostAnswer {
    if ('unread' in good && good.unread !== undefined) {
      return failure(`could not verify ${describeInconclusive([unread(asked, good.unread)])}`)
    }
    const { blob, bytes } = payloadOf(good)
    if (blob === undefined) return unverified(attestation)
    const key = payloadKey(asked, blob)
    if (bytes !== undefined && !this.#payloads.has(key)) {
      this.#payloads.set(key, readPayload(bytes, attestation.name))
    }
    const known = this.#payloads.get(key)
    if (known instanceof Error) return failure(known.message)
    if (known !== undefined) return { kind: 'value', value: known }
    return this.#ask(key, { kind: 'payload', ...asked, blob })
  }

  #imageData(policy: CompiledPolicy, image: string): HostAnswer {
    const key = dataKey(policy, image)
    const known = this.#data.get(key)
    if (known instanceof Error) return failure(`failed to get image data: ${known.message}`)
    if (known !== undefined) return { kind: 'value', value: known }
    if (this.#core.isSealed(image)) return failure(uncovered(image))
    return this.#ask(key, { kind: 'data', policy, image })
  }

  /**
   * Answered once per request and policy namespace, so that all evaluations see the same time,
   * random values and cluster state. Never sealed.
   */
  #context(question: ContextQuestion): HostAnswer {
    const { policy, call } = question
    const key = contextKey(policy, call)
    const known = this.#data.get(key)
    if (known instanceof Error) return failure(`${call.name}: ${known.message}`)
    if (known !== undefined) return { kind: 'value', value: known }
    return this.#ask(key, question)
  }

  /**
   * Whether the tag still resolves to the image's digest, for `policy/exemption.ts`. A failed
   * lookup is an error, never a yes or a no.
   */
  #tag(question: Question & { kind: 'tag' }): HostAnswer {
    const { policy, image } = question
    const key = tagKey(policy, image)
    const known = this.tag(question) !== undefined || this.#tags.get(key)
    if (typeof known === 'boolean') return { kind: 'value', value: known }
    if (known !== undefined) {
      return failure(
        `could not check whether the tag of image ${image} points to its digest: ${known.message}`,
      )
    }
    if (this.#core.isSealed(image)) return failure(uncovered(image))
    return this.#ask(key, question)
  }

  #ask(key: string, question: Question): HostAnswer {
    return this.#core.ask(key, question) === 'pending' ? { kind: 'pending' } : TOO_MANY
  }
}

/** Host calls whose first argument is an image. All others are context calls. */
export const ABOUT_IMAGES: ReadonlySet<string> = new Set([
  'verifyAttestationSignatures',
  'extractPayload',
  'getImageData',
  TAG_CALL,
])

/** Kyverno's message. For a referrer Kyverno would return an unverified payload instead. */
function unverified(attestation: Attestation): HostAnswer {
  return failure(
    'intoto' in attestation
      ? 'failed to get payload: intoto attestation payload cannot be fetch before verifying intoto attestation'
      : 'failed to get payload: referrer attestation payload cannot be fetch before verifying referrer attestation',
  )
}

function attestationOf(
  { attestations }: CompiledPolicy,
  name: JsonValue | undefined,
): Attestation | undefined {
  return attestations.find((attestation) => attestation.name === name)
}

function payloadOf(good: Settled): Partial<VerifiedPayload> {
  if (good.status === 'sealed') return good
  return 'payload' in good ? good.payload : {}
}

/** By digest, so that policies share one parsed SBOM. */
function payloadKey({ policy, attestation }: Asked, { digest }: AttestedBlob): string {
  const named = attestationOf(policy, attestation)
  return JSON.stringify(['payload', policy.credentials ?? null, named, digest])
}

/** Includes the logins: data read with one policy's login is not shown to another policy. */
function dataKey({ credentials }: CompiledPolicy, image: string): string {
  return JSON.stringify(['data', credentials ?? null, image])
}

function contextKey({ namespace }: CompiledPolicy, { name, args }: HostCall): string {
  return stringifyJson(['context', namespace ?? null, name, [...args]])
}

function tagKey({ credentials }: CompiledPolicy, image: string): string {
  return JSON.stringify(['tag', credentials ?? null, image])
}
