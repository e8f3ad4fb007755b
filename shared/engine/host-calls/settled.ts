import type { AdmissionError } from '../../errors.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import type { Platform } from '../../signature/attestation/platforms.ts'
import type { AttestationVerification, AttestedBlob, Verification } from '../../signature/types.ts'

/**
 * The answer for one image and attestor, and attestation if any. `uncovered`: only the seal may
 * answer, and it has no such signature.
 */
export type Settled =
  | Verification
  | AttestationVerification
  | { status: 'sealed'; blob?: AttestedBlob; signer?: string | undefined }
  /** With `isRejected`, the seal says that mutate has looked, and found no such signature. */
  | { status: 'uncovered'; isRejected?: boolean }
  /** The attestor's expressions gave an invalid key or certificate. */
  | { status: 'unusable'; error: AdmissionError }

/** The error that prevented a verification, or the reading of a verified attestation's payload. */
export function unreadOf(settled: Settled): AdmissionError | undefined {
  if (settled.status === 'inconclusive') return settled.error
  return 'unread' in settled ? settled.unread : undefined
}

/** The strings that an attestor's expressions gave in this request, such as a PEM key. */
export interface AttestorInputs {
  texts: readonly string[]
  /** SHA-256 hex of `texts` as JSON. */
  hash: string
}

/**
 * A verification to make: an image's signature, or one of the policy's attestations, by one
 * attestor.
 */
export interface VerificationQuery {
  policy: CompiledPolicy
  image: string
  /** The image in this index that is verified in its place. */
  platform?: Platform | undefined
  attestor: string
  /** Present if and only if the attestor has expressions. */
  inputs?: AttestorInputs
  attestation?: string
}

/** A verification with its answer. */
export interface Learned {
  query: VerificationQuery
  settled: Settled
}

/**
 * Answers by policy hash, image and attestor; policies that differ only in name share them. Nested
 * maps, because this is looked up for every policy, image and attestor of a review.
 */
export class SettledCalls {
  readonly #all = new Map<string, Map<string, Map<string, Learned>>>()

  get(query: VerificationQuery): Settled | undefined {
    return this.#all.get(query.policy.hash)?.get(query.image)?.get(keyOf(query))?.settled
  }

  set(query: VerificationQuery, settled: Settled): void {
    const { policy, image } = query
    const images = this.#all.get(policy.hash) ?? new Map<string, Map<string, Learned>>()
    this.#all.set(policy.hash, images)
    const known = images.get(image) ?? new Map<string, Learned>()
    images.set(image, known)
    known.set(keyOf(query), { query, settled })
  }

  /** The answers for one image, whichever policy has asked. */
  aboutImage(image: string): Learned[] {
    return [...this.#all.values()].flatMap((images) => [...(images.get(image)?.values() ?? [])])
  }

  /**
   * The answers for one image, in the policy's order: signatures, then attestations, each by
   * attestor.
   */
  about(policy: CompiledPolicy, image: string): readonly Learned[] {
    const known = this.#all.get(policy.hash)?.get(image)
    if (known === undefined) return []
    const found = [...known.values()].map((each) =>
      each.query.policy === policy
        ? each
        : { query: { ...each.query, policy }, settled: each.settled },
    )
    return found.length < 2 ? found : found.sort((a, b) => compare(policy, a.query, b.query))
  }
}

function keyOf({ attestor, attestation, inputs, platform }: VerificationQuery): string {
  // The bare name is a safe key unless it could be taken for the JSON below.
  if (attestation === undefined && inputs === undefined && !platform && !attestor.startsWith('[')) {
    return attestor
  }
  return JSON.stringify([attestor, attestation ?? null, inputs?.hash ?? null, platform?.name])
}

function compare(
  { attestors, attestations }: CompiledPolicy,
  a: VerificationQuery,
  b: VerificationQuery,
): number {
  const place = (list: readonly { name: string }[], requested: string | undefined) =>
    list.findIndex(({ name }) => name === requested)
  const toRest = ({ inputs, platform }: VerificationQuery) => `${inputs?.hash}${platform?.name}`
  const [left, right] = [toRest(a), toRest(b)]
  return (
    place(attestations, a.attestation) - place(attestations, b.attestation) ||
    place(attestors, a.attestor) - place(attestors, b.attestor) ||
    (left < right ? -1 : Number(left > right))
  )
}
