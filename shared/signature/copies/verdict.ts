import type { AdmissionError } from '../../errors.ts'
import type { ImageReference } from '../../image/types.ts'
import { toRepository } from '../../registry/resolve.ts'
import { formatRepository } from '../../registry/types.ts'
import type { AttestationVerification, Verification } from '../types.ts'

export type Verdict = Verification | AttestationVerification

/** Says in a verdict that it is the origin's, since the Pod names another registry. */
export function nameOrigin<V extends Verdict>(verdict: V, original: ImageReference): V {
  const repository = toRepository(original)
  const place = (location: string) => `${location} at ${formatRepository(repository)}`
  const candidates = verdict.candidates.map((each) => ({ ...each, location: place(each.location) }))
  if (verdict.status !== 'inconclusive')
    return {
      ...verdict,
      candidates,
      ...('location' in verdict && { location: place(verdict.location) }),
    }
  const { error } = verdict
  if (!error.code.startsWith('REGISTRY_') && error.host === undefined)
    return { ...verdict, candidates }
  const remark = `registries.copies names ${formatRepository(repository)} as the image's origin`
  const mirror = error.mirror ?? error.host ?? repository.host
  return { ...verdict, candidates, error: error.append([remark], error.code, { mirror }) }
}

/** One valid signature is enough, and a rejection needs both. */
export function joinVerdicts<V extends Verdict>(copy: V, origin: V): V {
  const candidates = [...copy.candidates, ...origin.candidates]
  if (copy.status === 'rejected' && origin.status === 'rejected') {
    const { summary } = origin.candidates.length > 0 ? origin : copy
    return {
      ...copy,
      candidates,
      summary,
      reason: `${copy.reason}; at its origin: ${origin.reason}`,
    }
  }
  if (copy.status === 'inconclusive' && origin.status === 'inconclusive')
    return { ...copy, candidates, error: joinErrors(copy.error, origin.error) }
  const isOrigins = copy.status !== 'verified' && origin.status !== 'rejected'
  return { ...(isOrigins ? origin : copy), candidates }
}

/** The copy's error leads, unless the copy only lacks what the origin may have. */
export function joinErrors(copy: AdmissionError, origin: AdmissionError): AdmissionError {
  if (copy.message === origin.message) return copy
  const [first, second] = copy.code === 'REGISTRY_NOT_FOUND' ? [origin, copy] : [copy, origin]
  return first.append([second.message], first.code, { others: [...(first.others ?? []), second] })
}
