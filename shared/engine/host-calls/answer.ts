import type { HostError } from '../../cel/fault.ts'
import type { HostAnswer, HostCall } from '../../cel/types.ts'
import { isOutage } from '../../errors.ts'
import type { JsonValue } from '../../json.ts'
import { COUNTS, IMAGE_CALLS, type Read } from '../../policy/host-functions.ts'
import type { PlatformList } from '../../policy/platforms.ts'
import { type CompiledPolicy, getDraft } from '../../policy/types.ts'
import type { Attestation } from '../../signature/types.ts'
import {
  type AnswerState,
  type AttestorArgument,
  type CallTarget,
  describeUncovered,
  failure,
  findAttestation,
  findInconclusive,
  findUnusable,
  isGood,
  isUncovered,
  parseAttestor,
  parseAttestors,
  passKey,
  SKIPPED,
  TOO_MANY,
  verificationKey,
} from './call-parts.ts'
import { toHostError, toInconclusive } from './inconclusive.ts'
import { unverified } from './payload.ts'
import type { Learned, Settled, VerificationQuery } from './settled.ts'
import type { CallAttestor, Pass, ValueQuestion } from './types.ts'

/** What answering needs of a request's `CallCache`. What is not known yet is queued there. */
export interface KnownCalls {
  tag(policy: CompiledPolicy, image: string): 'sealed' | 'live' | undefined
  platforms(policy: CompiledPolicy, image: string): { list: PlatformList } | undefined
  readValue(question: ValueQuestion, errorPrefix: string): HostAnswer
  readVerifiedPayload(
    query: VerificationQuery & { attestation: string },
    good: Settled,
    attestation: Attestation,
  ): HostAnswer
  identify(attestor: AttestorArgument): CallAttestor | 'pending' | 'too many'
  /** Unlike `lookUp`, it queues nothing. */
  find(query: VerificationQuery): Settled | undefined
  lookUp(query: VerificationQuery): AnswerState
  canSkip(query: VerificationQuery): boolean
  settle(query: VerificationQuery, result: Exclude<Settled, { status: 'sealed' }>): void
  noteEvidence(policy: CompiledPolicy, image: string, found: readonly AnswerState[]): void
}

/** Answers a host call from what is known, or queues a question and answers `pending`. */
export function answerCall(
  calls: KnownCalls,
  policy: CompiledPolicy,
  call: HostCall,
  pass: Pass,
): HostAnswer {
  const read = IMAGE_CALLS.get(call.name)
  const answer = answerRead(calls, read, policy, call, pass)
  if (answer.kind === 'pending') pass.hasWaited = true
  if (answer.kind === 'error' && hidesValue(answer, read)) noteUnknown(pass, answer, read)
  return answer
}

function noteUnknown(pass: Pass, error: HostError, read: Read | undefined): void {
  pass.lacksValue = true
  if (read !== 'payload' || pass.follows !== 'payloads') pass.doubt ??= error
}

/** True for an error in place of an answer that an expression may get another time. */
function hidesValue(answer: HostError, read: Read | undefined): boolean {
  const { causes = [] } = answer
  if (read === 'tag' || read === 'platforms') return false
  if (answer === TOO_MANY) return true
  if (read === undefined || read === 'manifest') return causes.some(isOutage)
  return causes.some(({ code }) => code !== 'JSON_INVALID')
}

function answerRead(
  calls: KnownCalls,
  read: Read | undefined,
  policy: CompiledPolicy,
  call: HostCall,
  pass: Pass,
): HostAnswer {
  const { name, args } = call
  // Time, random values and cluster state are read once per request, and are never sealed.
  if (read === undefined) return calls.readValue({ kind: 'context', policy, call }, `${name}: `)
  const [image] = args
  if (typeof image !== 'string') return failure(`${name}: the image is not a string`)
  const about: CallTarget = { policy, image }
  if (read === 'platforms' || call.platform !== undefined) {
    const list = calls.platforms(policy, image)?.list
    if (list === undefined) return askForPlatforms(calls, about, call)
    if (read === 'platforms') return { kind: 'value', value: list }
    if (typeof list === 'string') return failure(list)
    about.platform = list.find((each) => each.name === call.platform) ?? list[0]
  }
  return answerAbout(calls, read, about, call, pass)
}

function answerAbout(
  calls: KnownCalls,
  read: Exclude<Read, 'platforms'>,
  about: CallTarget,
  { name, args: [, second, third], node }: HostCall,
  pass: Pass,
): HostAnswer {
  const { policy, image } = about
  switch (read) {
    case 'signatures':
      return countVerified(calls, name, about, second, pass)
    case 'attestations':
      return countAttestations(calls, about, second, third, pass)
    case 'payload':
      return answerPayload(calls, about, second, pass)
    case 'manifest':
      return calls.readValue({ kind: 'data', ...about, node }, 'failed to get image data: ')
    case 'tag': {
      if (calls.tag(policy, image) !== undefined) return { kind: 'value', value: true }
      const context = `could not check whether the tag of image ${image} points to its digest: `
      return calls.readValue({ kind: 'tag', policy, image }, context)
    }
  }
}

/**
 * Answers a call while the image's platforms are unknown. If they cannot be had, that is the result
 * of each verification in the call, so that an outage is treated as for any other policy.
 */
function askForPlatforms(
  calls: KnownCalls,
  about: CallTarget,
  { name, args }: HostCall,
): HostAnswer {
  const answer = calls.readValue({ kind: 'platforms', ...about }, 'failed to list platforms: ')
  if (answer.kind !== 'error' || answer === TOO_MANY || !COUNTS.has(name)) return answer
  const [error] = answer.causes ?? []
  const attestation = args.length > 2 && { attestation: String(args[1]) }
  const queries = (parseAttestors(about.policy, args.at(-1)) ?? []).map(({ attestor }) => ({
    ...about,
    ...attestation,
    attestor,
  }))
  const settled: Settled = error
    ? { status: 'inconclusive', error, candidates: [] }
    : { status: 'uncovered' }
  for (const query of queries) calls.settle(query, settled)
  return error ? toHostError(queries.map((query) => toInconclusive(query, error))) : answer
}

function countAttestations(
  calls: KnownCalls,
  target: CallTarget,
  name: JsonValue | undefined,
  attestors: JsonValue | undefined,
  pass: Pass,
): HostAnswer {
  const { policy } = target
  const attestation = findAttestation(policy, name)
  if (attestation === undefined) return failure(`attestation not found in policy: ${name}`)
  const isNotary = (each: JsonValue) => {
    const found = parseAttestor(policy, each)
    return found !== undefined && getDraft(found.known).kind === 'notary'
  }
  if ('intoto' in attestation && Array.isArray(attestors) && attestors.some(isNotary)) {
    return failure('notary verifier only supports oci 1.1 referrers as attestations')
  }
  const about = { ...target, attestation: attestation.name }
  return countVerified(calls, 'verifyAttestationSignatures', about, attestors, pass)
}

/**
 * The payload of the last call that has verified this attestation of this image, and there that of
 * the first attestor which has. Which call is the last depends on all the answers before, so it is
 * not known after one that was skipped, pending or inconclusive.
 */
function answerPayload(
  calls: KnownCalls,
  target: CallTarget,
  name: JsonValue | undefined,
  pass: Pass,
): HostAnswer {
  if (pass.hasSkipped) return SKIPPED
  const attestation = findAttestation(target.policy, name)
  if (attestation === undefined) return failure(`attestation not found in policy: ${name}`)
  const about = { ...target, attestation: attestation.name }
  pass.isProvisional ||= pass.hasWaited
  const source = pass.sources.get(passKey(about))
  const isVerified = source !== undefined && 'settled' in source
  if (pass.doubt !== undefined) {
    pass.needsCases ||= isVerified
    return pass.doubt
  }
  if (source === undefined) return unverified(attestation)
  if (!isVerified) {
    if (source.kind === 'error') noteUnknown(pass, source, 'payload')
    return source
  }
  return calls.readVerifiedPayload({ ...source.query, ...about }, source.settled, attestation)
}

const NOT_ASKED: Settled = { status: 'uncovered' }

function countVerified(
  calls: KnownCalls,
  name: string,
  about: CallTarget,
  attestors: JsonValue | undefined,
  pass: Pass,
): HostAnswer {
  const { policy, image, attestation, platform } = about
  const named = parseAttestors(policy, attestors)
  if (named === undefined) return failure(`${name}: the attestors are not a list of attestors`)
  const known = named.map((each) => calls.identify(each))
  const identified = known.filter((each) => typeof each === 'object')
  const all = identified.map((each) => ({
    policy,
    image,
    ...(attestation !== undefined && { attestation }),
    ...(platform && { platform }),
    ...each,
  }))
  // The sealed attestor may be the last in the list.
  if (pass.maySkip) for (const each of all) calls.find(each)
  const who = pass.maySkip ? all.filter((each) => !calls.canSkip(each)) : all
  const hasSkipped = who.length < all.length
  pass.hasSkipped ||= hasSkipped
  const found = [
    ...who.map((each) => (pass.signed ? (calls.find(each) ?? NOT_ASKED) : calls.lookUp(each))),
    ...known.filter((each) => typeof each === 'string'),
  ]
  if (found.includes('too many')) return TOO_MANY
  if (found.includes('pending')) {
    if (attestation !== undefined) pass.sources.set(passKey(about), { kind: 'pending' })
    return { kind: 'pending' }
  }
  if (hasSkipped && !found.some(isGood)) return SKIPPED
  calls.noteEvidence(policy, image, found)
  if (attestation === undefined && !pass.signed && found.every(isGood))
    return { kind: 'value', value: found.length }
  const settled = found.filter((each) => typeof each === 'object')
  return findUnusable(who, found) ?? countSettled(about, who, settled, pass)
}

/** Counts the attestors that have signed, or are assumed to have, and notes whose payload counts. */
function countSettled(
  about: CallTarget,
  who: readonly VerificationQuery[],
  found: readonly Settled[],
  pass: Pass,
): HostAnswer {
  const inconclusive = findInconclusive(about, who, found)
  const isUnsealed = found.some(isUncovered)
  const error = isUnsealed
    ? failure(describeUncovered(about.image))
    : inconclusive.length > 0 && toHostError(inconclusive)
  if (error && pass.follows === undefined) pass.doubt ??= error
  // What a seal does not have is not signed, if that can only fail the policy.
  if (error && pass.assume === undefined && !(isUnsealed && about.policy.moreNeverHurts)) {
    // A registry that does not answer about an image is reported, whatever else is wrong.
    pass.needsCases ||=
      isUnsealed ||
      found.some(isGood) ||
      inconclusive.some((each) => !each.error.code.startsWith('REGISTRY_'))
    return error
  }
  const isAssumed = ({ query, settled }: Learned) =>
    (settled.status === 'inconclusive' || isUncovered(settled)) &&
    pass.assume?.(verificationKey(query))
  const counted = who
    .flatMap((query, at) => (found[at] ? { query, settled: found[at] } : []))
    .filter((each) => isGood(each.settled) || isAssumed(each))
  const [first] = counted
  if (first !== undefined) pass.signed?.add(about.image)
  // A call that verifies nothing leaves the payload as it is.
  if (first !== undefined && about.attestation !== undefined)
    pass.sources.set(passKey(about), error && !isGood(first.settled) ? error : first)
  return { kind: 'value', value: counted.length }
}
