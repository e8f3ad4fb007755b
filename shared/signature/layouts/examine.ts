import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { MAX_SIGNATURE_READS, SIGNATURE_BATCH } from '../../limits/signature.ts'
import { truncate } from '../../truncate.ts'
import {
  DELETE_OLDER,
  type FoundSignature,
  type FoundSignatures,
  type Omission,
  type StatedType,
} from '../content.ts'
import { UnwantedPredicate } from '../statement.ts'
import type { Candidate, CheckStep, KeyVersion, SignerIdentity } from '../types.ts'
import { type Claim, toUnsupportedError, UnsupportedForm } from '../unsupported.ts'
import { chooseError, isContentError } from '../untrusted.ts'

/** Signatures or attestations that are verified for one image and attestor before giving up. */
export const MAX_SIGNATURE_ATTEMPTS = 250

/**
 * The detail reported for one candidate signature, characters: a full identity and issuer, but not
 * all names of a hostile certificate.
 */
export const MAX_DETAIL_CHARS = 1000

/** From this many reads of one layout on, their number is named as a cause of a missed deadline. */
const MANY_READS = 20

/** The result of examining one layout. */
export interface LayoutResult {
  source: Candidate['source']
  signer?: string
  /** That of `signer`. */
  keyVersion?: KeyVersion | undefined
  /** When a trusted log or timestamp authority saw the signature of `signer`, epoch milliseconds. */
  witnessedAt?: number | undefined
  candidates: Candidate[]
  /** An error that may have hidden a valid signature. */
  error?: AdmissionError | undefined
  omitted: Omission[]
  /** The types of attestations that were not asked for. */
  others: StatedType[]
}

/** The verdict on one signature. */
export type SignatureVerdict =
  /** `witnessedAt`: the earliest time by a trusted log or timestamp authority, epoch milliseconds. */
  (
    | {
        kind: 'verified'
        signer: string
        detail: string
        witnessedAt?: number | undefined
        keyVersion?: KeyVersion | undefined
      }
    | { kind: 'rejected'; detail: string }
    /**
     * The key or trust is unavailable. Ends the search, since other signatures would fail alike,
     * unless only some versions of the key are lacking, or the cause is in this signature (`isPartial`).
     */
    | { kind: 'inconclusive'; error: AdmissionError; isPartial?: true }
  ) & {
    /** The checks made, including the deciding one. Defaults to a single `signature` step. */
    steps?: readonly CheckStep[]
    /** Set once it is proved who signed, even if that is not the attestor. */
    identity?: SignerIdentity | undefined
  }

/** One way of storing signatures in a registry, and how to find and check them. */
export interface Layout<Content> {
  source: Candidate['source']
  /** For messages: `referrers of sha256:…`. */
  where: string
  find(): Promise<FoundSignatures<Content>>
  check(content: Content): Promise<SignatureVerdict>
  /**
   * True if a signature in an unsupported form could be the attestor's. If this method is absent,
   * all such signatures are rejected.
   */
  fitsAttestor?(claim: Claim): Promise<boolean>
  /** Called once signatures are listed, so that what `check` needs is fetched beside them. */
  prepare?(): void
  /** Signatures checked at most; `MAX_SIGNATURE_ATTEMPTS` by default. */
  maxAttempts?: number
  /** How many to examine next from this index on; 0 ends the search. By default a success does. */
  batchAt?(at: number): number
}

/**
 * Reads and checks the signatures of one layout, a few at a time, until one verifies or, with
 * `thorough`, all of them. Never rejects.
 */
export async function examineLayout<Content>(
  layout: Layout<Content>,
  thorough: boolean,
): Promise<LayoutResult> {
  const { source, where } = layout
  const result: LayoutResult = { source, candidates: [], omitted: [], others: [] }
  const recording: Recording = { result, thorough, reads: 0 }
  try {
    const { signatures, likely, reads = 0, omitted, others = [], error } = await layout.find()
    recording.reads = reads
    if (error !== undefined) result.error = error
    result.omitted.push(...omitted)
    result.others = [...others]
    if (signatures.length > 0) layout.prepare?.()
    await examineAll(signatures, layout, recording, likely)
  } catch (thrown) {
    const error = toAdmissionError(thrown, `looking for signatures at ${where}`)
    recordError({ source, location: where }, error, recording)
  }
  if (result.signer === undefined && recording.lost)
    result.error = chooseError(result.error, recording.lost)
  if (result.error?.reason === 'deadline' && recording.reads >= MANY_READS)
    result.error = result.error.append(adviseOnSlowSearch(source))
  return result
}

function adviseOnSlowSearch(source: Candidate['source']): string[] {
  const change = 'use "countersign attest", which writes the type and date of each into their list'
  return [
    'the image has too many signatures and attestations to read one by one',
    ...(source === 'tag' ? [] : [change]),
    DELETE_OLDER,
  ]
}

/** Where outcomes are recorded, and how. */
interface Recording {
  result: LayoutResult
  thorough: boolean
  /** The signatures that were asked for before the first error. */
  reads: number
  /** A signature is listed, but the registry lacks it. That matters unless another one verifies. */
  lost?: AdmissionError
}

async function examineAll<Content>(
  signatures: readonly FoundSignature<Content>[],
  { check, fitsAttestor, maxAttempts = MAX_SIGNATURE_ATTEMPTS, batchAt }: Layout<Content>,
  recording: Recording,
  likely = SIGNATURE_BATCH,
): Promise<void> {
  const { result, thorough } = recording
  const omit = (count: number, bound: number) => {
    result.omitted.push({ what: 'signatures', count, bound: `${bound}` })
  }
  let attempts = 0
  let claimCount = 0
  const examineSupported = async (found: FoundSignature<Content>) => {
    const nested = await found.nested?.()
    if (nested !== undefined) return nested
    const content = await found.read()
    if (content === undefined) return undefined
    if (++attempts <= maxAttempts) return check(content)
    omit(1, maxAttempts)
    return undefined
  }
  /** Rejects a signature in an unsupported form, unless it could be the attestor's. */
  const examineUnsupported = async (thrown: unknown) => {
    if (!(thrown instanceof UnsupportedForm) || fitsAttestor === undefined) throw thrown
    const claims = await thrown.readClaims()
    claimCount += claims.length
    if (claims.length > 0 && claimCount > MAX_SIGNATURE_ATTEMPTS) {
      omit(1, MAX_SIGNATURE_ATTEMPTS)
      return undefined
    }
    for (const claim of claims)
      if (await fitsAttestor(claim)) return toUnsupportedError(thrown.message)
    return thrown
  }
  const examineOne = (found: FoundSignature<Content>): Promise<Outcome<Content>> =>
    examineSupported(found)
      .catch(examineUnsupported)
      .catch((thrown: unknown) => toAdmissionError(thrown, found.location))
  const queue = signatures.slice()
  for (let at = 0; at < queue.length;) {
    const usual = at === 0 ? Math.min(likely, SIGNATURE_BATCH) : SIGNATURE_BATCH
    const size = batchAt?.(at) ?? (result.signer === undefined || thorough ? usual : 0)
    if (size === 0) return
    if (attempts > maxAttempts) return omit(queue.length - at, maxAttempts)
    if (at === MAX_SIGNATURE_READS) return omit(queue.length - at, MAX_SIGNATURE_READS)
    const batch = queue.slice(at, Math.min(at + size, MAX_SIGNATURE_READS))
    at += batch.length
    if (result.error === undefined) recording.reads += batch.length
    const outcomes = await Promise.all(batch.map(examineOne))
    for (const [index, outcome] of outcomes.entries()) {
      const found = batch[index]
      if (found !== undefined) queue.push(...record(found, outcome, recording))
    }
    if (outcomes.some(endsSearch)) return
  }
}

/** A verdict, nested signatures, a read error, or undefined for what is no signature or not checked. */
type Outcome<Content> = SignatureVerdict | FoundSignatures<Content> | AdmissionError | undefined

function isVerdict<Content>(outcome: Outcome<Content>): outcome is SignatureVerdict {
  return typeof outcome === 'object' && 'kind' in outcome
}

/**
 * True if the review's calls have ended. Letting a thousand more fail one by one would take longer
 * than the review waits for its result, and the denial would lose its cause.
 */
export function isTooLate(thrown: unknown): boolean {
  return thrown instanceof AdmissionError && ['deadline', 'cancelled'].includes(thrown.reason ?? '')
}

function endsSearch<Content>(outcome: Outcome<Content>): boolean {
  if (isTooLate(outcome)) return true
  return isVerdict(outcome) && outcome.kind === 'inconclusive' && !outcome.isPartial
}

/** Records the outcome and returns any nested signatures to examine. */
function record<Content>(
  { location, source: own }: FoundSignature<Content>,
  outcome: Outcome<Content>,
  recording: Recording,
): readonly FoundSignature<Content>[] {
  const { result, thorough } = recording
  const source = own ?? result.source
  if (outcome === undefined) return []
  if (outcome instanceof UnwantedPredicate) result.others.push(outcome.predicateType)
  else if (outcome instanceof AdmissionError) recordError({ source, location }, outcome, recording)
  else if (isVerdict(outcome)) {
    const verified = outcome.kind === 'verified'
    const detail = cutDetail(
      outcome.kind === 'inconclusive' ? describeError(outcome.error) : outcome.detail,
    )
    const candidate = { source, location, verified, detail }
    const checks = thorough ? { ...outcome.identity, checks: stepsOf(outcome, detail) } : {}
    result.candidates.push({ ...candidate, ...checks })
    if (
      outcome.kind === 'verified' &&
      (result.signer === undefined || byVersion(outcome, result) < 0)
    ) {
      result.signer = outcome.signer
      if (outcome.witnessedAt !== undefined) result.witnessedAt = outcome.witnessedAt
      if (outcome.keyVersion) result.keyVersion = outcome.keyVersion
    }
    if (outcome.kind === 'inconclusive') result.error = chooseError(result.error, outcome.error)
  } else {
    result.omitted.push(...outcome.omitted)
    return outcome.signatures
  }
  return []
}

/** Sorts what the newest version of a key has signed first. */
export function byVersion(a: Pick<LayoutResult, 'keyVersion'>, b: typeof a): number {
  return (a.keyVersion?.rank ?? 0) - (b.keyVersion?.rank ?? 0)
}

function stepsOf({ kind, steps }: SignatureVerdict, detail: string): readonly CheckStep[] {
  const decisive = { check: 'signature', passed: kind === 'verified', detail }
  const made = (steps ?? [decisive]).map((step) => ({ ...step, detail: cutDetail(step.detail) }))
  return [{ check: 'content', passed: true, detail: 'about this image' }, ...made]
}

/**
 * Records an error. A content error only rejects its signature, since anyone with push access can
 * cause one. Any other error may have hidden a valid signature.
 */
function recordError(
  where: Pick<Candidate, 'source' | 'location'>,
  error: AdmissionError,
  recording: Recording,
): void {
  const { result, thorough } = recording
  const isContent = isContentError(error)
  const detail = cutDetail(isContent ? error.message : describeError(error))
  const checks = thorough ? { checks: [{ check: 'content', passed: false, detail }] } : {}
  result.candidates.push({ ...where, verified: false, detail, ...checks })
  if (error.code === 'REGISTRY_NOT_FOUND') {
    const message = `${error.message}, although the registry lists it as part of a signature or attestation; push that again, or delete it unless a block list needs it`
    recording.lost ??= new AdmissionError('REGISTRY_INCOMPLETE', message, { cause: error })
  } else if (!isContent) result.error = chooseError(result.error, error)
}

/** Details are cached with the verdict, and may quote certificate names of any length. */
function cutDetail(detail: string): string {
  return truncate(detail, MAX_DETAIL_CHARS)
}

function describeError(error: AdmissionError): string {
  return `${error.code}: ${error.message}`
}
