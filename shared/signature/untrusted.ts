import { type Bytes, digestBytes, equal, fromBase64, toHex } from '../bytes.ts'
import { AdmissionError, type ErrorCode } from '../errors.ts'
import { fieldAt } from '../json/fields.ts'
import { decodeJson, type JsonValue } from '../json.ts'
import { MAX_SIGNATURE_BYTES } from '../limits/signature.ts'
import { getMaxValues } from '../registry/json-object.ts'
import type { Descriptor } from '../registry/types.ts'
import { quote as quoteText } from '../truncate.ts'
import { fromAnyBase64 } from './spelling.ts'
import { UnsupportedForm } from './unsupported.ts'

/**
 * Codes that mean the published content is not a valid signature, now or later. Anyone with push
 * access can cause them, so they must never be treated as an outage. A digest mismatch, a missing
 * blob and an oversized response are not among them: the content remains unknown.
 */
const CONTENT_ERRORS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'SIGNATURE_MALFORMED',
  'JSON_INVALID',
  'REGISTRY_RESPONSE_INVALID',
])

/** True when the error lies in the published content, false when the content could not be read. */
export function isContentError(error: AdmissionError): boolean {
  return CONTENT_ERRORS.has(error.code)
}

/** The result of a strict reader, or undefined if it refuses its input. */
export function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (thrown) {
    if (thrown instanceof AdmissionError && isContentError(thrown)) return undefined
    throw thrown
  }
}

/** True for a signature that names the attestor, but is in a log that no trusted root lists. */
export function isUnknownLog({ code }: Pick<AdmissionError, 'code'>): boolean {
  return code === 'SIGNATURE_LOG_UNKNOWN'
}

/**
 * True for an error about one signature that could be the attestor's but cannot be verified. The
 * image's other signatures may still verify.
 */
export function isUnverifiable(error: AdmissionError): boolean {
  return error.code === 'SIGNATURE_UNSUPPORTED' || isUnknownLog(error)
}

/** True for an error that follows from what is published, and so is cached like a rejection. */
export function willRecur(error: AdmissionError): boolean {
  return error.code === 'REGISTRY_TOO_LARGE' || isUnverifiable(error)
}

/**
 * Chooses which of several errors to report. A failed call comes before an unverifiable signature,
 * because the call may have hidden a valid signature that a retry would find.
 */
export function chooseError(
  ...errors: readonly (AdmissionError | undefined)[]
): AdmissionError | undefined {
  return errors.find((each) => each !== undefined && !isUnverifiable(each)) ?? errors.find(Boolean)
}

/** The error for published content that is malformed or does not sign this image. */
export function malformed(reason: string, cause?: unknown): AdmissionError {
  return new AdmissionError('SIGNATURE_MALFORMED', reason, { cause })
}

/** The error for a value that is not strict base64. Another spelling of base64 may still be valid. */
export function notBase64(value: JsonValue | undefined, reason: string): AdmissionError {
  const isOtherSpelling =
    typeof value === 'string' && fromBase64(value) === undefined && fromAnyBase64(value)
  return isOtherSpelling ? new UnsupportedForm(reason) : malformed(reason)
}

/** Parses untrusted JSON. Throws `JSON_INVALID`, also for too many values for its size. */
export function readJson(bytes: Uint8Array): JsonValue {
  return decodeJson(bytes, { maxValues: getMaxValues(bytes) })
}

/** A value from a registry for a message: JSON, cut to a readable length. */
export function quote(value: JsonValue | undefined): string {
  if (typeof value === 'string') return quoteText(value)
  return value === undefined
    ? 'nothing'
    : `a value of type ${Array.isArray(value) ? 'list' : typeof value}`
}

/** A descriptor of a manifest. Throws `SIGNATURE_MALFORMED` unless its fields have the right form. */
export function readDescriptor(value: JsonValue | undefined): Descriptor {
  const mediaType = fieldAt(value, 'mediaType')
  const digest = fieldAt(value, 'digest')
  const size = fieldAt(value, 'size')
  if (typeof mediaType !== 'string') throw malformed(`layer media type is ${quote(mediaType)}`)
  if (typeof digest !== 'string' || digestBytes(digest) === undefined) {
    throw malformed(`layer digest is ${quote(digest)}, expected sha256:<64 hex>`)
  }
  if (typeof size !== 'number' || !Number.isSafeInteger(size) || size < 0) {
    throw malformed('layer size is not a non-negative integer')
  }
  return { mediaType, digest, size }
}

/** The bytes of a base64 signature. Throws `SIGNATURE_MALFORMED` unless it is strict and of a sane size. */
export function readSignature(value: JsonValue | undefined, what: string): Bytes {
  if (typeof value !== 'string' || value === '') throw malformed(`${what} is missing`)
  const bytes = value.length > 2 * MAX_SIGNATURE_BYTES ? undefined : fromBase64(value)
  if (bytes !== undefined && bytes.length <= MAX_SIGNATURE_BYTES) return bytes
  const reason = `${what} is not base64 of at most ${MAX_SIGNATURE_BYTES} bytes`
  // Post-quantum signatures are longer.
  throw fromAnyBase64(value) === undefined ? malformed(reason) : new UnsupportedForm(reason)
}

/** True when the text is exactly this digest (lower case), compared as bytes. */
export function equalsDigest(text: JsonValue | undefined, digest: string): boolean {
  const actual = typeof text === 'string' ? digestBytes(text) : undefined
  const expected = digestBytes(digest)
  return actual !== undefined && expected !== undefined && equal(actual, expected)
}

/** `sha256:<hex>` without its prefix. */
export function digestHex(digest: string): string {
  return toHex(digestBytes(digest) ?? new Uint8Array())
}

/**
 * An RFC 3339 time as epoch milliseconds. Undefined for anything else, and for the zero times that
 * Go and reproducible builds write in place of none.
 */
export function parseInstant(value: JsonValue | undefined): number | undefined {
  if (typeof value !== 'string') return undefined
  const isTime = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/.test(value)
  const at = isTime ? Date.parse(value) : Number.NaN
  return at > 0 ? at : undefined
}
