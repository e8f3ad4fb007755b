import { AdmissionError } from '../errors.ts'
import type { Subject } from './content.ts'
import type { LayoutResult } from './layouts/examine.ts'
import type { Candidate, Verification } from './types.ts'

/**
 * The verdict over all layouts: verified if any signature is, else inconclusive if one could not be
 * read or was omitted, else rejected.
 */
export function conclude(
  subject: Subject,
  results: readonly LayoutResult[],
  where: string,
): Verification {
  const candidates = results.flatMap((result) => result.candidates)
  const signer = results.find((result) => result.signer !== undefined)?.signer
  if (signer !== undefined) return { status: 'verified', signer, candidates }
  const error = results.find((result) => result.fault !== undefined)?.fault
  if (error !== undefined) return { status: 'inconclusive', error, candidates }
  const omitted = results.reduce((sum, result) => sum + result.omitted, 0)
  const reason = explain(subject, candidates, omitted, where)
  if (omitted === 0) return { status: 'rejected', reason, candidates }
  // Not a rejection: anyone with push access can push a valid signature past the limit.
  const beyond = new AdmissionError('REGISTRY_TOO_LARGE', reason)
  return { status: 'inconclusive', error: beyond, candidates }
}

/** Says which digest was looked up: a signature of an index does not cover its platform manifests. */
function explain(
  { repository, digest }: Subject,
  candidates: readonly Candidate[],
  omitted: number,
  where: string,
): string {
  const image = `${repository.host}/${repository.repository}@${digest}`
  const shown = candidates.slice(0, 3).map(({ location, detail }) => `${location}: ${detail}`)
  const hidden = candidates.length - shown.length
  return [
    candidates.length === 0
      ? `no signature found for ${image}: ${where}`
      : `none of ${candidates.length} signatures of ${image} counts: ${shown.join('; ')}`,
    ...(hidden > 0 ? [`${hidden} more`] : []),
    ...(omitted > 0 ? [`at least ${omitted} beyond the bound were not looked at`] : []),
  ].join('; ')
}
