import { withDoubles } from '../../cel/doubles.ts'
import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { decodeJson, type JsonValue } from '../../json.ts'
import { maxValuesOf } from '../../registry/json-object.ts'

/**
 * The value of `extractPayload`: the attested JSON with every number a double, as Go decodes it.
 * Invalid JSON gives the error with Kyverno's message.
 */
export function readPayload(bytes: Uint8Array, attestation: string): JsonValue | AdmissionError {
  try {
    return withDoubles(decodeJson(bytes, { maxValues: maxValuesOf(bytes) }))
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'reading a payload')
    const text = `failed to get payload: failed to unmarshal json for attestation ${attestation}: ${message}`
    return new AdmissionError('JSON_INVALID', text)
  }
}
