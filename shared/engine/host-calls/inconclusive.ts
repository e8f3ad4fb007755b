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

/** Inconclusive checks for a message: the first few, each once, with their errors. */
export function describeInconclusive(unknown: readonly Inconclusive[]): string {
  const lines = new Set(
    unknown.map(({ image, attestor, attestation, error }) => {
      const what = attestation === undefined ? '' : `attestation ${attestation}, `
      return `image ${image}, ${what}attestor ${attestor}: ${error.message}`
    }),
  )
  const shown = [...lines].slice(0, MAX_DESCRIBED)
  return [
    ...shown,
    ...(lines.size > shown.length ? [`${lines.size - shown.length} more`] : []),
  ].join('; ')
}
