import type { AdmissionError } from '../errors.ts'
import { apiHost, parseReference } from '../image/reference.ts'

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
