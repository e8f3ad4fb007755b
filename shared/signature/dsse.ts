import { type Bytes, concat, fromBase64, utf8 } from '../bytes.ts'
import { fieldAt } from '../json/fields.ts'
import type { JsonValue } from '../json.ts'
import { MAX_ATTESTATION_BYTES } from '../limits/registry.ts'
import { plainString, readJsonWithout, valueAt } from './json-span.ts'
import { UnsupportedForm } from './unsupported.ts'
import { malformed, quote, readSignature } from './untrusted.ts'

/** Payload type of an in-toto statement. */
export const IN_TOTO = 'application/vnd.in-toto+json'

/** An opened DSSE envelope: nothing about it is verified yet. */
export interface Envelope {
  /** Decoded once; what is parsed is what was signed. */
  payload: Bytes
  /** The signed bytes: the pre-authentication encoding. */
  message: Bytes
  signature: Bytes
}

/** Base64 is decoded in pieces of so many characters, a multiple of four. */
const PIECE_CHARS = 1 << 16

/** A parsed envelope, or Sigstore bundle around one. */
export interface Enveloping {
  json: JsonValue
  /** The base64 of the payload, if it was left out of `json`. */
  encoded?: Bytes
}

/**
 * Parses a DSSE envelope or a Sigstore bundle, but for the payload: as a string, that would be
 * copied three times before it is decoded. Throws `JSON_INVALID`, and `SIGNATURE_MALFORMED` for
 * what could be read as either: a seal names only the blob, so the payload that is read from it
 * later must be the one that was verified.
 */
export function readEnveloping(bytes: Bytes, kind: 'envelope' | 'bundle'): Enveloping {
  const value = valueAt(bytes, kind === 'bundle' ? ['dsseEnvelope', 'payload'] : ['payload'])
  const encoded = plainString(value)
  const json = readJsonWithout(bytes, encoded && value)
  if (fieldAt(json, 'payload') !== undefined && fieldAt(json, 'dsseEnvelope') !== undefined) {
    throw malformed('it has both a payload and a dsseEnvelope, expected one')
  }
  return { json, ...(encoded && { encoded }) }
}

/**
 * The parts of a DSSE envelope that carries a payload of this type, an in-toto statement by
 * default, of at most `maxBytes`. Throws `SIGNATURE_MALFORMED` unless the payload type is exactly
 * that, the base64 is strict and there is exactly one signature. `encoded` is from
 * `readEnveloping`.
 */
export function openEnvelope(
  envelope: JsonValue,
  maxBytes = MAX_ATTESTATION_BYTES,
  expected = IN_TOTO,
  encoded = encodedIn(envelope),
): Envelope {
  const payloadType = fieldAt(envelope, 'payloadType')
  if (payloadType !== expected) {
    throw new UnsupportedForm(`DSSE payload type is ${quote(payloadType)}, expected ${expected}`)
  }
  const signatures = fieldAt(envelope, 'signatures')
  const count = Array.isArray(signatures) ? signatures.length : 0
  if (!Array.isArray(signatures) || count !== 1) {
    const reason = `DSSE envelope has ${count} signatures, expected one`
    throw count === 0 ? malformed(reason) : new UnsupportedForm(reason)
  }
  const signature = readSignature(fieldAt(signatures[0], 'sig'), 'DSSE signature')
  if (encoded === undefined) throw malformed('DSSE payload is missing')
  if (encoded.length > 4 * Math.ceil(maxBytes / 3)) {
    throw new UnsupportedForm(`DSSE payload is larger than ${maxBytes} bytes`)
  }
  return { ...decode(encoded, expected), signature }
}

/** DSSE's pre-authentication encoding (PAE): type and body, each preceded by its byte length. */
export function preAuthenticationEncoding(payloadType: string, payload: Uint8Array): Bytes {
  return concat(headOf(payloadType, payload.length), payload)
}

function headOf(payloadType: string, length: number): Bytes {
  return utf8(`DSSEv1 ${utf8(payloadType).length} ${payloadType} ${length} `)
}

function encodedIn(envelope: JsonValue): Bytes | undefined {
  const payload = fieldAt(envelope, 'payload')
  return typeof payload === 'string' ? utf8(payload) : undefined
}

/** Decodes straight into the message, whose end is the payload, so that it is in memory once. */
function decode(encoded: Bytes, payloadType: string): Omit<Envelope, 'signature'> {
  // A payload that is in no spelling of base64 has no claims, and so is rejected.
  const invalid = () => new UnsupportedForm('DSSE payload is not strict base64')
  if (encoded.length % 4 !== 0) throw invalid()
  const padding = encoded.subarray(-2).filter((byte) => byte === 0x3d).length
  const length = (encoded.length / 4) * 3 - padding
  const head = headOf(payloadType, length)
  const message = new Uint8Array(head.length + length)
  message.set(head)
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
  let end = head.length
  for (let at = 0; at < encoded.length; at += PIECE_CHARS) {
    const piece = fromBase64(decoder.decode(encoded.subarray(at, at + PIECE_CHARS)))
    if (piece === undefined) throw invalid()
    message.set(piece, end)
    end += piece.length
  }
  // Padding at the end of an earlier piece leaves a gap.
  if (end !== message.length) throw invalid()
  return { message, payload: message.subarray(head.length) }
}
