import { AdmissionError, type CallFailure } from '../../errors.ts'
import type { OutcomeRecord } from '../../seal/types.ts'

// An image that its registry lacks keeps a policy from a verdict, as an outage does. But only the
// author of the manifest can fix it, so the denial says that first, and no alarm is raised.

const REASONS: readonly CallFailure[] = ['tag-not-found', 'digest-not-found']

/** The property of a policy's outcome by which mutate tells validate. */
const PROPERTY = 'countersign.dev/cause'

function getPrefix({ code, reason }: AdmissionError): string {
  const isNotFound = code === 'REGISTRY_NOT_FOUND' && reason && REASONS.includes(reason)
  return isNotFound ? `${reason.replaceAll('-', ' ')}: ` : ''
}

/** The start of a message about these errors; empty unless an image is not found. */
export function describeNotFound(causes: readonly AdmissionError[]): string {
  return [...new Set(causes.map(getPrefix))].join('')
}

/** What a policy's outcome keeps of its errors, for `readCauses`. */
export function toProperties(causes: readonly AdmissionError[] = []): Record<string, string> {
  const reason = isOnlyNotFound(causes) && causes[0]?.reason
  return reason ? { [PROPERTY]: reason } : {}
}

/** The errors that are known of a sealed outcome. */
export function readCauses({ properties, message }: OutcomeRecord): AdmissionError[] {
  const reason = REASONS.find((each) => each === properties?.[PROPERTY])
  return reason ? [new AdmissionError('REGISTRY_NOT_FOUND', message, { reason })] : []
}

/** True if there are errors, and each is about an image that is not found. */
export function isOnlyNotFound(causes: readonly AdmissionError[] = []): boolean {
  return causes.length > 0 && causes.every((each) => getPrefix(each) !== '')
}
