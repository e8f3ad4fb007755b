import type { Bytes } from '../../bytes.ts'
import { openEnvelope } from '../dsse.ts'
import type { Attestation } from '../types.ts'
import { dig, readJson } from '../untrusted.ts'

/**
 * The attestation payload in a blob: a referrer's layer as it is, or the statement in a DSSE
 * envelope or Sigstore bundle. Verifies nothing. Throws `SIGNATURE_MALFORMED` or `JSON_INVALID`.
 */
export function payloadIn(blob: Bytes, attestation: Attestation): Bytes {
  if ('referrer' in attestation) return blob
  const json = readJson(blob)
  return openEnvelope(dig(json, 'dsseEnvelope') ?? json).payload
}
