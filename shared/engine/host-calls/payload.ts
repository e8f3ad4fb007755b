import { withDoubles } from '../../cel/doubles.ts'
import type { HostAnswer } from '../../cel/types.ts'
import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { decodeJson, type JsonValue } from '../../json.ts'
import { DOCUMENT_BYTES_PER_VALUE, MAX_DOCUMENT_VALUES } from '../../limits/registry.ts'
import type { Attestation, VerifiedPayload } from '../../signature/types.ts'
import { failure } from './call-parts.ts'
import type { Settled } from './settled.ts'

/**
 * The value of `extractPayload`: the attested JSON with every number a double, as Go decodes it.
 * Invalid JSON gives the error with Kyverno's message.
 */
export function readPayload(bytes: Uint8Array, attestation: string): JsonValue | AdmissionError {
  // The attestor has signed it, so it may have as many values as its size allows.
  const maxValues = Math.max(
    MAX_DOCUMENT_VALUES,
    Math.floor(bytes.length / DOCUMENT_BYTES_PER_VALUE),
  )
  try {
    return withDoubles(decodeJson(bytes, { maxValues }))
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'reading a payload')
    const text = `failed to get payload: failed to unmarshal json for attestation ${attestation}: ${message}`
    return new AdmissionError('JSON_INVALID', text)
  }
}

/** Kyverno's message. For a referrer Kyverno would return an unverified payload instead. */
export function unverified(attestation: Attestation): HostAnswer {
  return failure(
    'intoto' in attestation
      ? 'failed to get payload: intoto attestation payload cannot be fetch before verifying intoto attestation'
      : 'failed to get payload: referrer attestation payload cannot be fetch before verifying referrer attestation',
  )
}

/** The payload of a verified or sealed attestation; a seal has only its blob. */
export function getPayload(good: Settled): Partial<VerifiedPayload> {
  if (good.status === 'sealed') return good
  return 'payload' in good ? good.payload : {}
}
