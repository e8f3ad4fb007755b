import { AdmissionError, toAdmissionError } from '../../errors.ts'
import {
  MAX_DETAIL_CHARS,
  MAX_SIGNATURE_ATTEMPTS,
  MAX_SIGNATURE_READS,
  SIGNATURE_BATCH,
} from '../../limits/signature.ts'
import type { FoundSignature, FoundSignatures } from '../content.ts'
import type { Candidate, CheckStep } from '../types.ts'
import { isContentFault } from '../untrusted.ts'

/** The result of examining one layout. */
export interface LayoutResult {
  source: Candidate['source']
  signer?: string
  candidates: Candidate[]
  /** The first error that may have hidden a valid signature. */
  fault?: AdmissionError
  omitted: number
}

/** The verdict on one signature. */
export type SignatureVerdict = (
  | { kind: 'verified'; signer: string; detail: string }
  | { kind: 'rejected'; detail: string }
  /** The key or trust is unavailable. Ends the search, since other signatures would fail alike. */
  | { kind: 'inconclusive'; error: AdmissionError }
) & {
  /** The checks made, including the deciding one. Defaults to a single `signature` step. */
  steps?: readonly CheckStep[]
}

/** One way of storing signatures in a registry, and how to find and check them. */
export interface Layout<Content> {
  source: Candidate['source']
  /** For messages: `referrers of sha256:…`. */
  where: string
  find(): Promise<FoundSignatures<Content>>
  check(content: Content): Promise<SignatureVerdict>
  /** Signatures checked at most; `MAX_SIGNATURE_ATTEMPTS` by default. */
  maxAttempts?: number
}

/**
 * Reads and checks the signatures of one layout, a few at a time, until one verifies or, with `thorough`, all of them. Never
 * rejects.
 */
export async function examineLayout<Content>(
  layout: Layout<Content>,
  thorough: boolean,
): Promise<LayoutResult> {
  const { source, where } = layout
  const result: LayoutResult = { source, candidates: [], omitted: 0 }
  try {
    const { signatures, omitted } = await layout.find()
    result.omitted = omitted
    await examineAll(signatures, result, layout, thorough)
  } catch (thrown) {
    recordError(
      result,
      { source, location: where },
      toAdmissionError(thrown, `looking for signatures at ${where}`),
      thorough,
    )
  }
  return result
}

async function examineAll<Content>(
  signatures: readonly FoundSignature<Content>[],
  result: LayoutResult,
  { check, maxAttempts = MAX_SIGNATURE_ATTEMPTS }: Layout<Content>,
  thorough: boolean,
): Promise<void> {
  let attempts = 0
  const examineOne = async (found: FoundSignature<Content>): Promise<Outcome<Content>> => {
    try {
      const nested = await found.nested?.()
      if (nested !== undefined) return nested
      const content = await found.read()
      if (content === undefined) return undefined
      return ++attempts > maxAttempts ? 'omitted' : await check(content)
    } catch (thrown) {
      return toAdmissionError(thrown, found.location)
    }
  }
  const queue = signatures.slice()
  for (let at = 0; at < queue.length; ) {
    const batch = queue.slice(at, Math.min(at + SIGNATURE_BATCH, MAX_SIGNATURE_READS))
    if (batch.length === 0) {
      result.omitted += queue.length - at
      return
    }
    at += batch.length
    const outcomes = await Promise.all(batch.map(examineOne))
    for (const [index, outcome] of outcomes.entries()) {
      const found = batch[index]
      if (found !== undefined) queue.push(...record(result, found, outcome, thorough))
    }
    if (result.signer !== undefined && !thorough) return
    if (outcomes.some((outcome) => isVerdict(outcome) && outcome.kind === 'inconclusive')) return
  }
}

/**
 * A verdict, nested signatures, a read error, `omitted` past the limit, or undefined for an
 * artifact that is not a signature.
 */
type Outcome<Content> =
  | SignatureVerdict
  | FoundSignatures<Content>
  | AdmissionError
  | 'omitted'
  | undefined

function isVerdict<Content>(outcome: Outcome<Content>): outcome is SignatureVerdict {
  return typeof outcome === 'object' && 'kind' in outcome
}

/** Records the outcome and returns any nested signatures to examine. */
function record<Content>(
  result: LayoutResult,
  { location, source = result.source }: FoundSignature<Content>,
  outcome: Outcome<Content>,
  thorough: boolean,
): readonly FoundSignature<Content>[] {
  if (outcome === undefined) return []
  if (outcome === 'omitted') result.omitted++
  else if (outcome instanceof AdmissionError)
    recordError(result, { source, location }, outcome, thorough)
  else if (isVerdict(outcome)) {
    const verified = outcome.kind === 'verified'
    const detail = truncate(
      outcome.kind === 'inconclusive' ? describeError(outcome.error) : outcome.detail,
    )
    const candidate = { source, location, verified, detail }
    const checks = thorough ? { checks: stepsOf(outcome, detail) } : {}
    result.candidates.push({ ...candidate, ...checks })
    if (outcome.kind === 'verified') result.signer ??= outcome.signer
    if (outcome.kind === 'inconclusive') result.fault ??= outcome.error
  } else {
    result.omitted += outcome.omitted
    return outcome.signatures
  }
  return []
}

function stepsOf({ kind, steps }: SignatureVerdict, detail: string): readonly CheckStep[] {
  const decisive = { check: 'signature', passed: kind === 'verified', detail }
  const made = (steps ?? [decisive]).map((step) => ({ ...step, detail: truncate(step.detail) }))
  return [{ check: 'content', passed: true, detail: 'about this image' }, ...made]
}

/**
 * Records an error. A content fault only rejects its signature, since anyone with push access can
 * cause one. Any other error may have hidden a valid signature.
 */
function recordError(
  result: LayoutResult,
  where: Pick<Candidate, 'source' | 'location'>,
  error: AdmissionError,
  thorough: boolean,
): void {
  const isContent = isContentFault(error)
  const detail = truncate(isContent ? error.message : describeError(error))
  const checks = thorough ? { checks: [{ check: 'content', passed: false, detail }] } : {}
  result.candidates.push({ ...where, verified: false, detail, ...checks })
  if (!isContent) result.fault ??= error
}

/** Details are cached with the verdict, and may quote certificate names of any length. */
function truncate(detail: string): string {
  return detail.length > MAX_DETAIL_CHARS ? `${detail.slice(0, MAX_DETAIL_CHARS)}…` : detail
}

function describeError(error: AdmissionError): string {
  return `${error.code}: ${error.message}`
}
