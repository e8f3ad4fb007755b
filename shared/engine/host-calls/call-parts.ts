import type { HostError } from '../../cel/fault.ts'
import type { HostAnswer } from '../../cel/types.ts'
import type { AdmissionError } from '../../errors.ts'
import { replaceDigest } from '../../image/pin.ts'
import { type JsonValue, stringifyJson } from '../../json.ts'
import { MAX_HOST_CALLS } from '../../limits/cel.ts'
import type { CompiledPolicy, PolicyAttestor } from '../../policy/types.ts'
import type { Attestation } from '../../signature/types.ts'
import { type Inconclusive, toInconclusive } from './inconclusive.ts'
import type { Settled, VerificationQuery } from './settled.ts'
import type { CallAttestor, ValueQuestion } from './types.ts'

/** The policy, image and attestation of a call. */
export type CallTarget = Omit<VerificationQuery, keyof CallAttestor>
/** The state of one question; `too many` is past `MAX_HOST_CALLS`. */
export type AnswerState = Settled | 'pending' | 'too many'

/** A host answer that becomes a CEL error. */
export function failure(message: string, causes: readonly AdmissionError[] = []): HostError {
  return { kind: 'error', message, causes }
}

/** The answer to every call past the limit. */
export const TOO_MANY = failure(`more than ${MAX_HOST_CALLS} image checks in one request`)

/** The answer that depends on a skipped attestor. Nobody sees it: unless the policy passes, all are asked. */
export const SKIPPED = failure('not asked')

/** The message for an image that the seal does not cover under `onMissing: deny`. */
export function describeUncovered(image: string): string {
  return `the mutate phase sealed no result for image ${image}`
}

/** True for a signature or attestation that was verified, live or by the seal. */
export function isGood(found: AnswerState): boolean {
  return typeof found === 'object' && (found.status === 'verified' || found.status === 'sealed')
}

/** True where only the seal may answer, and it says neither yes nor no. */
export function isUncovered(found: AnswerState): boolean {
  return typeof found === 'object' && found.status === 'uncovered' && !found.isRejected
}

/**
 * The error for the first attestor whose computed key or certificate is invalid. That is an error
 * of the policy, not a missing signature.
 */
export function findUnusable(
  who: readonly CallAttestor[],
  found: readonly AnswerState[],
): HostAnswer | undefined {
  for (const [index, settled] of found.entries()) {
    if (typeof settled !== 'object' || settled.status !== 'unusable') continue
    return failure(`attestor ${who[index]?.attestor} cannot be used: ${settled.error.message}`)
  }
  return undefined
}

/** The inconclusive verifications of a call. */
export function findInconclusive(
  { image, attestation }: CallTarget,
  who: readonly CallAttestor[],
  found: readonly AnswerState[],
): Inconclusive[] {
  return found.flatMap((settled, index) => {
    if (typeof settled !== 'object' || settled.status !== 'inconclusive') return []
    const attestor = who[index]?.attestor ?? ''
    return [toInconclusive({ image, attestor, ...(attestation && { attestation }) }, settled.error)]
  })
}

/** An attestor as a host call passes it: its name, and the results of its expressions if any. */
export interface AttestorArgument {
  attestor: string
  texts?: readonly string[]
}

/** The attestors in a call's list, or undefined if an element is not an attestor of the policy. */
export function parseAttestors(
  policy: CompiledPolicy,
  list: JsonValue | undefined,
): AttestorArgument[] | undefined {
  if (!Array.isArray(list)) return undefined
  const named = list.map((each) => parseAttestor(policy, each)?.named)
  return named.every((each) => each !== undefined) ? named : undefined
}

/** Reads `name`, or `[name, text, …]` if and only if the attestor has expressions. */
export function parseAttestor(
  { attestors }: CompiledPolicy,
  each: JsonValue,
): { known: PolicyAttestor; named: AttestorArgument } | undefined {
  const [attestor, ...texts] = Array.isArray(each) ? each : [each]
  const known = attestors.find(({ name }) => name === attestor)
  const strings = texts.filter((text) => typeof text === 'string')
  const requested = known?.kind === 'unresolved' ? known.expressions.length : undefined
  if (known === undefined || Array.isArray(each) !== (requested !== undefined)) return undefined
  const named = { attestor: known.name }
  if (requested === undefined) return { known, named }
  return strings.length === requested ? { known, named: { ...named, texts: strings } } : undefined
}

export function findAttestation(
  { attestations }: CompiledPolicy,
  name: JsonValue | undefined,
): Attestation | undefined {
  return attestations.find((attestation) => attestation.name === name)
}

/**
 * The map key of a value. It includes the credentials or the namespace, so that a policy is never
 * shown data that it could not read itself. Payloads go by digest: policies share one parsed SBOM.
 */
export function valueKey(question: ValueQuestion): string {
  const { kind, policy } = question
  if (kind === 'context') {
    const { name, args } = question.call
    return stringifyJson([kind, policy.namespace ?? null, name, [...args]])
  }
  const subject =
    kind === 'payload'
      ? [findAttestation(policy, question.attestation), question.blob.digest]
      : [question.image, kind === 'data' && (question.platform?.digest ?? question.node)]
  return JSON.stringify([kind, policy.credentials ?? null, subject])
}

/** The map key of a verification. */
export function verificationKey({
  policy,
  image,
  attestor,
  attestation,
  inputs,
  platform,
}: VerificationQuery): string {
  const whose = inputs === undefined ? attestor : [attestor, inputs.hash]
  return JSON.stringify([policy.hash, image, whose, attestation ?? null, platform?.name])
}

/** Identifies the fact that a verification was rejected. Its `attestor` also names the attestation. */
export function toRejectionFact(query: VerificationQuery) {
  const { policy, image, platform, attestor, attestation, inputs } = query
  return {
    policyHash: policy.hash,
    function: 'rejected',
    image: replaceDigest(image, platform?.digest),
    attestor: JSON.stringify([attestor, attestation ?? null, inputs?.hash ?? null]),
  }
}

/** The key of `Pass.sources`. */
export function passKey({ image, attestation, platform }: CallTarget): string {
  return JSON.stringify([image, attestation, platform?.name])
}

/** The key of an image in `KnownIndexes`. */
export function toIndexKey(scope: string, image: string): string {
  return JSON.stringify([scope, image])
}
