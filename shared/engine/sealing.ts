import type { AdmissionRequest } from '../admission/types.ts'
import { AdmissionError, toAdmissionError } from '../errors.ts'
import { pinnedDigest, replaceDigest } from '../image/pin.ts'
import { PLATFORMS_CALL, TAG_CALL } from '../policy/host-functions.ts'
import { readsPayload } from '../policy/prepare.ts'
import { type PolicyOutline, policyKey } from '../policy/types.ts'
import type { UnresponsiveTarget } from '../registry/circuit-breaker.ts'
import type { OutcomeAnnotations } from '../seal/annotation.ts'
import { sealContext } from '../seal/context.ts'
import { FactSet } from '../seal/facts.ts'
import type { IncomingSeal } from '../seal/incoming.ts'
import { formatOutcomes, recordHash } from '../seal/record.ts'
import { sealOutcomes } from '../seal/seal.ts'
import type { Fact, KeyRing, OutcomeRecord, Outcomes, SealContext } from '../seal/types.ts'
import { toProperties } from './failures/recorded.ts'
import { type Finding, finding } from './finding.ts'
import type { CallCache } from './host-calls/call-cache.ts'
import { toRejectionFact } from './host-calls/call-parts.ts'
import type { Settled, VerificationQuery } from './host-calls/settled.ts'
import type { EngineOptions } from './instance.ts'
import { NO_SEALING_KEY } from './messages/outage.ts'
import { getRuleName, recordKey } from './messages/reporting.ts'
import type { EngineCall } from './types.ts'

/**
 * A seal names at most this many repositories and registries that did not answer. That is more than
 * a review has time to wait for.
 */
const MAX_UNRESPONSIVE_TARGETS = 20

export interface SealingOptions {
  callCache: CallCache
  /** The findings of policies that were run only for other policies' `required`. */
  unreported: readonly Finding[]
  /** Repositories and registries that did not answer this request. */
  silent: readonly UnresponsiveTarget[]
  /** The digests of tags that were resolved and left as written. */
  tags: readonly Fact[]
  /** The images to which this call, or an earlier one of the request, has added their digests. */
  added: readonly string[]
  /** The incoming seal, which is reused if it proves the same, with what it says that this request has pinned. */
  incoming: IncomingSeal & { added: readonly string[] }
  policies: readonly PolicyOutline[]
  /** The findings to record and to seal. */
  reported: readonly Finding[]
  keyRing?: KeyRing
  /** The ring's current key, if it has been asked for already. */
  key: ReturnType<KeyRing['current']> | undefined
  outcomes: EngineOptions['outcomes']
  now: () => number
}

/** The annotations that mutate writes, and the error if sealing failed. */
export interface Sealed {
  annotations: OutcomeAnnotations
  error?: AdmissionError
}

/**
 * The outcomes annotation and the seal for the findings.
 *
 * An incoming seal that proves the same is reused byte for byte, so that reinvocation changes
 * nothing. A new seal that borrows facts from the old one never outlives it. Facts and records of
 * policies outside this call are carried over: an earlier webhook wrote them.
 */
export async function sealFindings(
  findings: readonly Finding[],
  request: AdmissionRequest,
  call: EngineCall,
  options: SealingOptions,
): Promise<Sealed> {
  const { keyRing, incoming, added, tags } = options
  const hasTags = added.length + tags.length > 0
  const others = ofOthers(incoming, findings)
  // A policy that failed open was not evaluated, so there is nothing to record.
  const reported = options.reported.filter((finding) => !finding.failedOpen)
  const records = new Map(incoming.records)
  for (const { prepared } of findings) records.delete(recordKey(prepared.policy, options.policies))
  for (const key of records.keys()) if (isSkipped(key, findings)) records.delete(key)
  if (reported.length === 0 && records.size === 0 && isEmpty(others) && !hasTags)
    return { annotations: {} }
  for (const finding of reported)
    records.set(recordKey(finding.prepared.policy, options.policies), record(finding, options))
  const outcomes = formatOutcomes(records)
  const evaluated = reported.filter((finding) => !finding.exempt)
  // A webhook that names its policies may be followed by others, which keep its records only if a
  // seal vouches for them.
  const isAlone =
    call.policies.length === 0 &&
    evaluated.length === 0 &&
    incoming.records.size === 0 &&
    !hasTags &&
    isEmpty(others)
  if (isAlone || keyRing === undefined) return { annotations: { outcomes } }
  const context = sealContext(request, call.cluster)
  try {
    const beside = {
      ...(outcomes !== undefined && { record: await recordHash(outcomes) }),
      silent: options.silent.slice(0, MAX_UNRESPONSIVE_TARGETS),
      added,
    }
    const proven = provenBy(evaluated, options, others)
    const key = () => options.key ?? keyRing.current(options.now(), call.signal)
    const seal = await sealed(proven, beside, context, key, options).catch((thrown) => {
      const isTooLarge = thrown instanceof AdmissionError && thrown.code === 'SEAL_TOO_LARGE'
      if (!isTooLarge || isEmpty(others)) throw thrown
      return sealed(provenBy(evaluated, options, NO_OUTCOMES), beside, context, key, options)
    })
    return { annotations: seal === undefined ? { outcomes } : { outcomes, seal } }
  } catch (thrown) {
    const error = toAdmissionError(thrown, 'sealing outcomes')
    if (error.code === 'SEAL_KEY_UNAVAILABLE' && options.outcomes.onMissing === 'deny') {
      for (const each of evaluated)
        records.set(
          recordKey(each.prepared.policy, options.policies),
          record(
            {
              ...finding(each.prepared, 'error', NO_SEALING_KEY),
              auditAnnotations: each.auditAnnotations,
            },
            options,
          ),
        )
    }
    return { annotations: { outcomes: formatOutcomes(records) }, error }
  }
}

/**
 * The text of the seal, or undefined if the facts it would borrow have expired. Throws as
 * `sealOutcomes` and the key ring do.
 */
async function sealed(
  { facts, isBorrowed }: Proven,
  beside: Pick<Outcomes, 'record' | 'silent' | 'added'>,
  context: SealContext,
  currentKey: () => ReturnType<KeyRing['current']>,
  { incoming, outcomes, now }: SealingOptions,
): Promise<string | undefined> {
  const { opened: seal } = incoming
  const isReusable =
    seal !== undefined &&
    seal.record === beside.record &&
    String(incoming.added) === String(beside.added)
  if (isReusable && isSame(facts, incoming.facts)) return seal.text
  const at = now()
  const lifetime = isBorrowed
    ? Math.min(outcomes.lifetimeMs, (seal?.expiresAt ?? at) - at)
    : outcomes.lifetimeMs
  if (lifetime <= 0) return undefined
  return sealOutcomes(
    Object.assign(facts.outcomes(), beside),
    context,
    await currentKey(),
    at,
    lifetime,
  )
}

const NO_OUTCOMES: Outcomes = { policies: [], facts: [] }

/** The part of the incoming seal about policies that have no finding in this call. */
function ofOthers({ opened, facts }: IncomingSeal, findings: readonly Finding[]): Outcomes {
  if (opened === undefined) return NO_OUTCOMES
  const own = new Set(findings.map(({ prepared }) => policyKey(prepared.policy)))
  const isOther = ({ policy }: { policy: string }) =>
    !own.has(policy) && !isSkipped(policy, findings)
  const all = facts.outcomes()
  return { policies: all.policies.filter(isOther), facts: all.facts.filter(isOther) }
}

/** True for a policy of this call in whose place another was evaluated. */
function isSkipped(key: string, findings: readonly Finding[]): boolean {
  return findings.some(({ prepared }) => prepared.standsFor?.has(key))
}

function isEmpty({ policies, facts }: Outcomes): boolean {
  return policies.length + facts.length === 0
}

interface Proven {
  facts: FactSet
  /** Some of the facts come from the incoming seal. */
  isBorrowed: boolean
}

/**
 * The facts and policies to seal, added to those of other webhooks. A policy that ended in an error
 * is not listed as evaluated, and an unpinned image gets no facts because its tag may move.
 */
function provenBy(
  findings: readonly Finding[],
  { callCache, tags, unreported, outcomes, incoming }: SealingOptions,
  others: Outcomes,
): Proven {
  const facts = FactSet.of(others)
  for (const fact of tags) facts.add(fact)
  let isBorrowed = !isEmpty(others) || incoming.added.length > 0
  for (const { prepared, status, images, exempted = NONE } of [...findings, ...unreported]) {
    const { policy } = prepared
    if (status !== 'error') facts.addPolicy(policyKey(policy), policy.hash)
    for (const image of exempted.keys()) {
      const digest = pinnedDigest(image)
      const known = callCache.tag(policy, image)
      if (digest === undefined || known === undefined) continue
      isBorrowed ||= known === 'sealed'
      const about = { policy: policyKey(policy), policyHash: policy.hash, image, digest }
      facts.add({ ...about, attestor: '', function: TAG_CALL })
    }
    for (const image of images) {
      const digest = pinnedDigest(image)
      if (digest === undefined) continue
      const platforms = callCache.platforms(policy, image)
      if (platforms !== undefined) {
        isBorrowed ||= platforms.isSealed
        const about = { policy: policyKey(policy), policyHash: policy.hash, image, digest }
        facts.add({ ...about, function: PLATFORMS_CALL, attestor: JSON.stringify(platforms.list) })
      }
      for (const { query, settled } of callCache.learned(policy, image)) {
        const fact =
          settled.status === 'rejected' && outcomes.onMissing === 'deny'
            ? rejectionOf(query, digest)
            : factOf(query, digest, settled)
        if (fact === undefined) continue
        isBorrowed ||= settled.status === 'sealed'
        facts.add(fact)
      }
    }
  }
  return { facts, isBorrowed }
}

const NONE: ReadonlyMap<string, string> = new Map()

/**
 * Which payload a policy reads depends on who has not signed, and under `onMissing: deny` validate
 * cannot ask. Without this fact, it could not tell that from a key that mutate could not read.
 */
function rejectionOf(query: VerificationQuery, digest: string): Fact | undefined {
  const { policy, platform } = query
  if (!policy.moreNeverHurts || !readsPayload(policy)) return undefined
  return {
    ...toRejectionFact(query),
    policy: policyKey(policy),
    digest: platform?.digest ?? digest,
  }
}

/** Undefined if it was not verified, or if it is uncertain which payload the attestation has. */
function factOf(
  { policy, image, attestor, attestation, inputs, platform }: VerificationQuery,
  digest: string,
  settled: Settled,
): Fact | undefined {
  if (settled.status !== 'verified' && settled.status !== 'sealed') return undefined
  const fact: Fact = {
    policy: policyKey(policy),
    policyHash: policy.hash,
    function: 'verifyImageSignatures',
    image: replaceDigest(image, platform?.digest),
    digest: platform?.digest ?? digest,
    attestor,
    ...(inputs && { inputsHash: inputs.hash }),
    ...(settled.signer && { signer: settled.signer }),
  }
  if (attestation === undefined) return fact
  if ('unread' in settled) return undefined
  const blob = 'payload' in settled ? settled.payload.blob : undefined
  const payload = settled.status === 'sealed' && 'blob' in settled ? settled.blob : blob
  return payload && { ...fact, function: 'verifyAttestationSignatures', attestation, payload }
}

function isSame(a: FactSet, b: FactSet): boolean {
  const [left, right] = [a.outcomes(), b.outcomes()]
  return (
    left.facts.length === right.facts.length &&
    left.policies.length === right.policies.length &&
    left.facts.every((fact) => {
      const other = b.find(fact)
      return other !== undefined && other.payload?.digest === fact.payload?.digest
    }) &&
    left.policies.every(({ policy, policyHash }) => b.covers(policy, policyHash))
  )
}

/** One policy's entry in the outcomes annotation, with Kyverno's fields; `name` is the rule's. */
function record(finding: Finding, { outcomes }: SealingOptions): OutcomeRecord {
  const { prepared, status, message, auditAnnotations } = finding
  const isBad = status === 'fail' || status === 'error'
  const warns = isBad && prepared.policy.validationActions.includes('Warn')
  // Validate can rebuild the summary of a failure, unless it lacks the digests or may not verify.
  const needsSummary =
    status === 'error' || finding.isByName === true || outcomes.onMissing === 'deny'
  return {
    name: getRuleName(finding),
    ruleType: finding.exempt ? 'Validation' : 'ImageVerify',
    message,
    status,
    ...(warns ? { emitWarning: true } : {}),
    properties: { ...auditAnnotations, ...toProperties(finding, needsSummary) },
  }
}
