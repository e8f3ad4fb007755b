import type { HostError } from '../../cel/fault.ts'
import type { AdmissionError } from '../../errors.ts'

/** A check of a signature or an attestation that could not be finished, and why. */
export interface Inconclusive {
  image: string
  attestor: string
  attestation?: string
  error: AdmissionError
}

/** How many verifications one message lists; they usually share one cause. */
const MAX_DESCRIBED = 3

/** An Inconclusive without any other member of its argument. */
export function toInconclusive(
  { image, attestor, attestation }: Omit<Inconclusive, 'error'>,
  error: AdmissionError,
): Inconclusive {
  return { image, attestor, error, ...(attestation === undefined ? {} : { attestation }) }
}

/** The error for inconclusive checks. It lists the first few, each once, with their errors. */
export function toHostError(unknown: readonly Inconclusive[]): HostError {
  const lines = [...new Set(unknown.map(describe))]
  const shown = lines.slice(0, MAX_DESCRIBED)
  const more = lines.length > shown.length ? [`${lines.length - shown.length} more`] : []
  return {
    kind: 'error',
    message: `could not verify ${[...shown, ...more].join('; ')}`,
    causes: unknown.filter((each) => shown.includes(describe(each))).map(({ error }) => error),
  }
}

function describe({ image, attestor, attestation, error }: Inconclusive): string {
  const what = attestation === undefined ? '' : `attestation ${attestation}, `
  return `image ${image}, ${what}attestor ${attestor}: ${error.message}`
}
