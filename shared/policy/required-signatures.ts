import type { Host } from '../cel/types.ts'
import { CEL_POLICY_COST } from '../limits/cel.ts'
import { namesMaker } from './default-deny.ts'
import { createValidationEvaluator, evaluateEachConfig } from './evaluate.ts'
import { COUNTS } from './host-functions.ts'
import { AttestorValue } from './image-library.ts'
import { getImages } from './images.ts'
import type { ImageLists, PreparedPolicy } from './prepare.ts'
import type { RequestView } from './request-view.ts'

// Only a policy's CEL knows which signatures it needs. To find out, each validation is evaluated as
// if an image had certain signatures. No registry is asked, and exceptions play no part.

/** An attestor's signature of an image, or else of this attestation. */
export interface Signature {
  attestor: string
  attestation?: string | undefined
}

type Signatures = readonly Signature[]
type Validation = PreparedPolicy['validations'][number]

/**
 * True if the policy has a validation that is false while this image is unsigned, but not once one
 * or all of the attestors have signed it. A block list has no such validation. Nothing is looked up,
 * so the result is false where only the cluster could tell.
 */
export function requiresSignature(
  prepared: PreparedPolicy,
  view: RequestView,
  image: string,
): boolean {
  const all = listSignatures(prepared)
  const names = prepared.policy.attestors.map(({ name }) => name)
  const assumed = assumeWithoutLookups(prepared, view, image, all)
  if (assumed === undefined) return false
  const { holds, allImages } = assumed
  const signed = [all, ...names.map((name) => all.filter(({ attestor }) => attestor === name))]
  return prepared.validations.some(
    (each) =>
      holds(each, []) === false &&
      // This rules out a validation that passes as long as another image is signed.
      holds(each, [], allImages) === false &&
      signed.some((some) => holds(each, some) !== false),
  )
}

/**
 * True if every validation passes an image that has no signature, and only attestations which do not
 * name its maker, such as a scan. False where only a lookup could tell.
 */
export function passesWithoutSigner(
  prepared: PreparedPolicy,
  view: RequestView,
  image: string,
): boolean {
  const all = listSignatures(prepared)
  const scans = all.filter(
    (each) => each.attestation && !namesMaker(prepared.policy, each.attestation),
  )
  const signatures = all.filter(({ attestation }) => attestation === undefined)
  const assumed = assumeWithoutLookups(prepared, view, image, signatures)
  if (assumed === undefined) return true
  const { holds, allImages, readingPayload } = assumed
  return prepared.validations.every(
    (each) =>
      holds(each, scans) ||
      // A validation may pass as long as another image is signed. That image's payload proves nothing.
      (holds(each, scans, allImages) && !readingPayload.has(each)),
  )
}

/** What a request has found out so far. */
export interface Verified {
  listVerified(image: string): Signatures
  /** Answers the policy's other calls from what is known. */
  lookUp: Host
  /**
   * If given, it gets each verification that the policy would try on an unsigned image. A sealed
   * attestation ends `attested || signed` before the signature is asked for.
   */
  verify?: Host | undefined
}

/**
 * True if the policy has verified who made the image, and relies on that: a validation holds with
 * it, and is false without it. A block list looks for signatures too, but has no such validation.
 * An attestation counts only if it names the image's maker, and the policy requires no signature.
 */
export function hasVerifiedSigner(
  prepared: PreparedPolicy,
  view: RequestView,
  image: string,
  { listVerified, lookUp, verify }: Verified,
): boolean {
  if (listVerified(image).length === 0) return false
  const unsigned =
    verify && assumeSignatures(prepared, view, image, { lookUp, verify, ofOther: () => [] })
  if (unsigned) for (const each of prepared.validations) unsigned.holds(each, [])
  const verified = listVerified(image)
  const assumed = assumeSignatures(prepared, view, image, {
    lookUp,
    ofOther: (other, own) => [...own, ...verified, ...listVerified(other)],
  })
  if (assumed === undefined) return false
  const signatures = verified.filter(({ attestation }) => attestation === undefined)
  if (reliesOn(signatures, verified, prepared, assumed)) return true
  const ofMaker = verified.filter(
    ({ attestation }) => attestation && namesMaker(prepared.policy, attestation),
  )
  return (
    reliesOn(ofMaker, verified, prepared, assumed) &&
    !wantsMoreThanAttestations(verified, prepared, assumed)
  )
}

/** True if `some` of the image's `verified` signatures help it to pass a validation. */
function reliesOn(
  some: Signatures,
  verified: Signatures,
  prepared: PreparedPolicy,
  { holds, allImages }: Assumed,
): boolean {
  if (some.length === 0) return false
  const rest = verified.filter((each) => !some.includes(each))
  const isHelped = (each: Validation, images?: ImageLists) =>
    holds(each, [], images) === false &&
    holds(each, verified, images) &&
    (rest.length === 0 || holds(each, some, images) || holds(each, rest, images) === false)
  if (prepared.validations.some((each) => isHelped(each))) return true
  // A validation that counts the images, or takes one by its position, holds only with all of them.
  if (prepared.validations.some((each) => isHelped(each, allImages))) return true
  // The image has only a part of what a validation wants, such as one of two signatures. That part
  // is required if the least that is missing would not be enough without it.
  const lacking = listSignatures(prepared).filter((each) => !includes(verified, each))
  return prepared.validations.some((each) => {
    const passesWith = (more: Signatures) => holds(each, [...verified, ...more])
    if (holds(each, []) !== false || !passesWith(lacking)) return false
    const least = lacking.reduce((kept, one) => {
      const fewer = kept.filter((other) => other !== one)
      return passesWith(fewer) ? fewer : kept
    }, lacking)
    return holds(each, [...rest, ...least]) === false
  })
}

/** True if a validation asks for a signature of the image, and no attestation can take its place. */
function wantsMoreThanAttestations(
  verified: Signatures,
  prepared: PreparedPolicy,
  { holds, allImages, askingForSignature }: Assumed,
): boolean {
  const unsigned = [[], verified, listSignatures(prepared)].map((some) =>
    some.filter(({ attestation }) => attestation !== undefined),
  )
  return prepared.validations.some(
    (each) =>
      !unsigned.some((some) => holds(each, some) || holds(each, some, allImages)) &&
      askingForSignature.has(each),
  )
}

interface Assumed {
  /**
   * Evaluates a validation as if the image had only these signatures, and were the policy's only
   * image unless `images` is given. Undefined is an error.
   */
  holds(validation: Validation, own: Signatures, images?: ImageLists): boolean | undefined
  allImages: ImageLists
  /** The validations that have called `verifyImageSignatures` for the image so far. */
  askingForSignature: ReadonlySet<Validation>
  /** The validations that have called `extractPayload` so far. */
  readingPayload: ReadonlySet<Validation>
}

interface Assumptions extends Pick<Verified, 'lookUp' | 'verify'> {
  /** A policy that reads the object's images by itself still sees the others, which must not fail it. */
  ofOther(image: string, own: Signatures): Signatures
}

const NOT_ASKED = { kind: 'error', message: 'this is not looked up' } as const

function assumeWithoutLookups(
  prepared: PreparedPolicy,
  view: RequestView,
  image: string,
  ofOthers: Signatures,
): Assumed | undefined {
  // It does not matter here which key an attestor has, so one from a ConfigMap need not be read.
  const attestors = () =>
    Object.fromEntries(prepared.policy.attestors.map(({ name }) => [name, new AttestorValue(name)]))
  return assumeSignatures({ ...prepared, attestors }, view, image, {
    lookUp: () => NOT_ASKED,
    ofOther: () => ofOthers,
  })
}

/** Undefined if the policy cannot list its images. */
function assumeSignatures(
  prepared: PreparedPolicy,
  view: RequestView,
  image: string,
  { lookUp, verify, ofOther }: Assumptions,
): Assumed | undefined {
  const found = getImages(prepared, view)
  if (found.status === 'error') return undefined
  const alone: ImageLists = Object.fromEntries(
    Object.entries(found.map).map(([name, list]) => [name, list.filter((each) => each === image)]),
  )
  const askingForSignature = new Set<Validation>()
  const readingPayload = new Set<Validation>()
  const holds: Assumed['holds'] = (validation, own, images = alone) => {
    let readsPayload = false
    const host: Host = (call) => {
      const { name, args } = call
      readsPayload ||= name === 'extractPayload'
      if (!COUNTS.has(name)) return name === 'extractPayload' ? NOT_ASKED : lookUp(call)
      const attestation = name === 'verifyImageSignatures' ? undefined : String(args[1])
      if (args[0] === image) verify?.(call)
      if (args[0] === image && attestation === undefined) askingForSignature.add(validation)
      const has = args[0] === image ? own : ofOther(String(args[0]), own)
      // An attestor with expressions is a list that starts with its name.
      const attestors = [args.at(-1)].flat().map((each) => String([each].flat()[0]))
      const signing = attestors.filter((attestor) => includes(has, { attestor, attestation }))
      return { kind: 'value', value: signing.length }
    }
    const create = () => createValidationEvaluator(prepared, view, images, undefined)
    const { status } = evaluateEachConfig(prepared, view, create, (evaluate) => {
      const budget = { limit: CEL_POLICY_COST, spent: 0 }
      const result = evaluate(validation.program, { host, budget })
      if (result.kind !== 'value') return { status: 'error' }
      return { status: result.value === true ? 'pass' : 'fail' }
    })
    if (readsPayload) readingPayload.add(validation)
    // What an attestation says does not change that the policy requires it.
    return status === 'error' ? readsPayload || undefined : status === 'pass'
  }
  return { holds, allImages: found.map, askingForSignature, readingPayload }
}

function listSignatures({ policy: { attestors, attestations } }: PreparedPolicy): Signature[] {
  const kinds = [undefined, ...attestations.map(({ name }) => name)]
  return attestors.flatMap(({ name }) =>
    kinds.map((attestation) => ({ attestor: name, attestation })),
  )
}

function includes(all: Signatures, { attestor, attestation }: Signature): boolean {
  return all.some((each) => each.attestor === attestor && each.attestation === attestation)
}
