import type { Bytes } from '../../bytes.ts'
import { toAdmissionError } from '../../errors.ts'
import { decodeJson, isJsonObject, type JsonObject, type JsonValue } from '../../json.ts'
import { malformed } from '../untrusted.ts'

/** Nesting of a JWS envelope and of what it carries, levels: four are needed. */
const MAX_NOTARY_JSON_DEPTH = 16

/** Values in one JSON document of a JWS envelope. */
const MAX_NOTARY_JSON_VALUES = 1000

/** The JSON object in a part of a signature, which `what` names in messages. Throws `SIGNATURE_MALFORMED`. */
export function parseObject(bytes: Bytes, what: string): JsonObject {
  let value: JsonValue
  try {
    value = decodeJson(bytes, {
      maxDepth: MAX_NOTARY_JSON_DEPTH,
      maxValues: MAX_NOTARY_JSON_VALUES,
    })
  } catch (thrown) {
    const cause = toAdmissionError(thrown, what)
    throw malformed(`${what}: ${cause.message}`, cause)
  }
  if (!isJsonObject(value)) throw malformed(`${what} is not a JSON object`)
  return value
}
