import type { Bytes } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { decodeJson } from '#shared/json.ts'
import { MAX_POLICY_BUNDLE_BYTES } from '#shared/limits/policy-bundle.ts'
import { type Envelope, openEnvelope } from '#shared/signature/dsse.ts'
import { refused } from './errors.ts'
import type { BundleKey } from './key.ts'
import { PAYLOAD_TYPE } from './payload.ts'

/** Limits the JSON values in an envelope, which needs only a type, a payload and one signature. */
const MAX_VALUES = 50

/**
 * Verifies a policy bundle and returns its payload. Throws `POLICY_BUNDLE_REFUSED` unless it is a
 * DSSE envelope of our type with one signature by `key`. Errors in fetching the key propagate.
 */
export async function openBundle(
  file: Uint8Array,
  key: BundleKey,
  signal: AbortSignal,
): Promise<Bytes> {
  const { payload, message, signature } = open(file)
  if (await key.verify(message, signature, signal)) return payload
  throw refused(`it is not signed by ${key.name}`)
}

function open(file: Uint8Array): Envelope {
  try {
    const envelope = decodeJson(file, { maxValues: MAX_VALUES })
    return openEnvelope(envelope, MAX_POLICY_BUNDLE_BYTES, PAYLOAD_TYPE)
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    throw refused(thrown.message)
  }
}
