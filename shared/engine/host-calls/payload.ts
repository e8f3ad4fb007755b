import { withDoubles } from '../../cel/doubles.ts'
import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { decodeJson, type JsonValue } from '../../json.ts'
import { DOCUMENT_BYTES_PER_VALUE, MAX_DOCUMENT_VALUES } from '../../limits/registry.ts'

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
