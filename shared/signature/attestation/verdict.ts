import { AdmissionError } from '../../errors.ts'
import type { ImageSubject } from '../content.ts'
import type { LayoutResult } from '../layouts/examine.ts'
import type { AttestationVerification, Candidate, VerifiedPayload } from '../types.ts'
import { chooseError } from '../untrusted.ts'
import {
  describeCandidates,
  describeOmitted,
  describeSubject,
  describeTypes,
  summarizeCandidates,
} from '../verdict.ts'
import { byAge, type Examined } from './newest.ts'

/** The requested attestation, for the rejection message. */
export interface Wanted {
  subject: ImageSubject
  /** `predicate type https://…`. */
  type: string
}

/**
 * The verdict over all layouts. Where nothing tells which attestation is newer, the first layout
 * wins. Throws what `payloadOf` throws.
 */
export async function conclude<Content>(
  examined: readonly Examined<Content>[],
  expected: Wanted,
  payloadOf: (content: Content) => Promise<VerifiedPayload>,
): Promise<AttestationVerification> {
  const results = examined.map(({ result }) => result)
  const candidates = results.flatMap((result) => result.candidates)
  const errors = examined.flatMap(({ result, newest }) => {
    // The layers that a bound leaves out of a tag are the oldest.
    const isComplete = newest !== undefined && result.source === 'tag'
    return result.error ?? (isComplete ? [] : beyond(result, expected))
  })
  const unread = chooseError(...errors)
  const [newest] = examined.flatMap((each) => each.newest ?? []).sort(byAge)
  if (newest !== undefined) {
    const { signer, keyVersion, location, content, stated, witnessedAt, createdAt } = newest
    const payload = await payloadOf(content)
    const { fingerprint } = newest
    const older = examined
      .flatMap((each) => each.fingerprints)
      .filter((each) => each !== fingerprint)
    return {
      status: 'verified',
      signer,
      location,
      payload,
      dates: { stated, witnessedAt, createdAt },
      candidates,
      ...(fingerprint && { history: { newest: fingerprint, older } }),
      ...(keyVersion && { keyVersion }),
      ...(unread && { unread }),
    }
  }
  return unread === undefined
    ? { status: 'rejected', ...explain(candidates, results, expected), candidates }
    : { status: 'inconclusive', error: unread, candidates }
}

/**
 * The error for a truncated search. Anyone with push access can push a valid attestation past the
 * limit, so this is not a rejection.
 */
function beyond({ omitted }: LayoutResult, { subject }: Wanted): AdmissionError[] {
  if (omitted.length === 0) return []
  return [new AdmissionError('REGISTRY_TOO_LARGE', describeOmitted(omitted, subject))]
}

function explain(
  candidates: readonly Candidate[],
  results: readonly LayoutResult[],
  { subject, type }: Wanted,
): { reason: string; summary: string } {
  if (candidates.length === 0) {
    const found = describeTypes(results.flatMap(({ others }) => others))
    const summary = `required ${type} not found${found && `, found [${found}]`}`
    return {
      reason: `required ${type} not found, found [${found}] for ${describeSubject(subject)}`,
      summary,
    }
  }
  return {
    reason: `no valid attestation of ${type} for ${describeSubject(subject)} (${candidates.length} checked): ${describeCandidates(candidates)}`,
    summary: `no valid attestation (${summarizeCandidates(candidates)})`,
  }
}
