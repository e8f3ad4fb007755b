import { type AdmissionError, classifyError } from '../../errors.ts'
import { apiHost, parseReference } from '../../image/reference.ts'
import { isNotFound } from './failure.ts'

/**
 * Every policy's recorded message when `onMissing: deny` needs a seal and there is no key for it.
 * Validate recognises it, since the outcomes annotation has Kyverno's format and no field for a code.
 */
export const NO_SEALING_KEY = 'the key service is unavailable: the mutate phase could not seal'

/**
 * Names the cause, such as the service which is down; empty for a cause without a name.
 * It comes first in a message, because controller events and narrow terminals cut messages short.
 */
export function describeCause(error: AdmissionError, image: string): string {
  const { code, host, reason, mirror } = error
  if (code === 'REGISTRY_NOT_FOUND') return describeNotFound(error)
  if (code === 'SIGNATURE_UNSUPPORTED') return 'a signature is not supported'
  if (code === 'KMS_UNAVAILABLE') return 'the key service is unavailable'
  if (code === 'SECRET_UNAVAILABLE') return 'a secret of Countersign is unavailable'
  if (code === 'SIGNATURE_LOG_UNKNOWN') return 'a transparency log is not in the trusted root'
  // The host may be a token service, or hold only signatures. The reference has been parsed before.
  const registry = () => mirror ?? host ?? apiHost(parseReference(image))
  if (code === 'REGISTRY_UNREACHABLE') return `registry ${registry()} is unavailable`
  if (code === 'REGISTRY_REFUSED') return `registry ${registry()} refuses the image`
  if (code === 'REGISTRY_THROTTLED') return `registry ${registry()} is rate limiting requests`
  if (code === 'REGISTRY_DIGEST_MISMATCH') return `registry ${registry()} sent a corrupt response`
  const isLate =
    code === 'DEADLINE_EXCEEDED' &&
    reason === 'deadline' &&
    host === (mirror ?? apiHost(parseReference(image)))
  return isLate ? `registry ${registry()} did not answer in time` : ''
}

/** Returns `tag not found` or `digest not found`, and an empty text for any other error. */
export function describeNotFound(error: AdmissionError): string {
  const cause = classifyError(error)
  return isNotFound(cause) ? cause.replaceAll('-', ' ') : ''
}

/** Starts a message with its causes, each of them once. */
export function prependCauses(causes: readonly string[], message: string): string {
  return [...new Set(causes), message].filter(Boolean).join('; ')
}

/** Adds a detail after a colon, or in parentheses if it has a colon itself, so that colons do not chain. */
export function appendDetail(text: string, detail: string): string {
  if (text === '' || detail === '') return text + detail
  return detail.includes(': ') ? `${text} (${detail})` : `${text}: ${detail}`
}

/** Why these images could not be pinned: what is down or not found, then Kyverno's message. */
export function describeUnpinned(
  failures: readonly { image: string; error: AdmissionError }[],
): string {
  const causes = failures.map(({ image, error }) => describeCause(error, image))
  const texts = failures.map(
    ({ image, error }) => `failed to resolve digest for image ${image}: ${error.message}`,
  )
  return prependCauses(causes, `failed to update digest: ${texts.join('; ')}`)
}
