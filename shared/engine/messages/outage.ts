import type { AdmissionError } from '../../errors.ts'
import { apiHost, parseReference } from '../../image/reference.ts'

/** What the record says of each policy where validate takes nothing without a seal, and there was no key to make one. */
export const NO_SEALING_KEY = 'the key service is unavailable: the mutate phase could not seal'

/**
 * Who does not answer, for the beginning of a message about an image; empty for any other fault. Events of controllers and narrow terminals show
 * the beginning only, and it has to say who can mend it.
 */
export function outage({ code, message }: AdmissionError, image: string): string {
  if (code === 'KMS_UNAVAILABLE') return 'the key service is unavailable: '
  // Whatever asked a registry has parsed the reference.
  const registry = () => apiHost(parseReference(image))
  if (code === 'REGISTRY_UNREACHABLE') return `registry ${registry()} is unavailable: `
  if (code === 'REGISTRY_THROTTLED') return `registry ${registry()} throttles: `
  const isLate = code === 'DEADLINE_EXCEEDED' && message.includes(` ${registry()}/`)
  return isLate ? `registry ${registry()} did not answer in time: ` : ''
}

/** Why these images could not be pinned: who does not answer, then upstream's text. */
export function unpinnedText(
  failures: readonly { image: string; error: AdmissionError }[],
): string {
  const outages = new Set(failures.map(({ image, error }) => outage(error, image)))
  const texts = failures.map(
    ({ image, error }) => `failed to resolve digest for image ${image}: ${error.message}`,
  )
  return `${[...outages].join('')}failed to update digest: ${texts.join('; ')}`
}
