import { type BytesCoder, base64, base64urlnopad, hex } from '@scure/base'
import { AdmissionError, type ErrorSubject } from './errors.ts'
import { MAX_HASHED_IN_PLACE_BYTES } from './limits/registry.ts'
import { quote } from './truncate.ts'

/** Bytes whose buffer is an ArrayBuffer, as WebCrypto requires. */
export type Bytes = Uint8Array<ArrayBuffer>

const encoder = new TextEncoder()
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** The UTF-8 bytes of a string. */
export function utf8(text: string): Bytes {
  return encoder.encode(text) as Bytes
}

/** Decodes UTF-8, keeping a BOM. Throws `TypeError` on an invalid sequence. */
export function fromUtf8(bytes: Uint8Array): string {
  return strictDecoder.decode(bytes)
}

/** Lower-case hexadecimal. */
export function toHex(bytes: Uint8Array): string {
  return hex.encode(bytes)
}

/** The bytes of a hexadecimal string, or undefined when it is not one. */
export function fromHex(text: string): Bytes | undefined {
  return tryDecode(hex, text)
}

/** Standard base64 with padding (RFC 4648 section 4). */
export function toBase64(bytes: Uint8Array): string {
  return base64.encode(bytes)
}

/**
 * The bytes of strict standard base64, or undefined. Strict: padding required, no white space, no
 * other alphabet, and the unused bits of the last character are zero, so that one byte string has
 * one spelling.
 */
export function fromBase64(text: string): Bytes | undefined {
  return tryDecode(base64, text)
}

/** base64url without padding (RFC 4648 section 5). */
export function toBase64Url(bytes: Uint8Array): string {
  return base64urlnopad.encode(bytes)
}

/** The bytes of strict unpadded base64url, or undefined. */
export function fromBase64Url(text: string): Bytes | undefined {
  return tryDecode(base64urlnopad, text)
}

function tryDecode(coder: BytesCoder, text: string): Bytes | undefined {
  try {
    return coder.decode(text) as Bytes
  } catch {
    return undefined
  }
}

/** All parts one after the other in a new array. */
export function concat(...parts: readonly Uint8Array[]): Bytes {
  const out = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    out.set(part, at)
    at += part.length
  }
  return out
}

/** True when both hold the same bytes; takes the same time wherever they differ. */
export function equal(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  let difference = 0
  for (let i = 0; i < a.length; i++) difference |= (a[i] as number) ^ (b[i] as number)
  return difference === 0
}

let inPlace: ((message: Uint8Array) => Bytes) | undefined

/**
 * Has `sha256` hash short messages with this function from now on. For Node, whose WebCrypto hands
 * each one to another thread. It changes no result, so it is set for the process and not passed on.
 */
export function hashInPlaceWith(hash: (message: Uint8Array) => Bytes): void {
  inPlace = hash
}

/** SHA-256 of the bytes. */
export async function sha256(bytes: Uint8Array): Promise<Bytes> {
  if (inPlace !== undefined && bytes.length <= MAX_HASHED_IN_PLACE_BYTES) return inPlace(bytes)
  return new Uint8Array(await crypto.subtle.digest('SHA-256', bytes as Bytes))
}

/** SHA-256 of the bytes as `sha256:<hex>`, the form of OCI digests. */
export async function sha256Digest(bytes: Uint8Array): Promise<string> {
  return `sha256:${toHex(await sha256(bytes))}`
}

/** SHA-256 hex of a value's JSON. The order of an object's keys counts. */
export async function hashJson(value: unknown): Promise<string> {
  return toHex(await sha256(utf8(JSON.stringify(value))))
}

/** True for exactly `sha256:<64 lower-case hex>`. */
export function isDigest(text: string): boolean {
  return text.length === 71 && /^sha256:[0-9a-f]+$/.test(text)
}

/** Returns the 32 bytes of a `sha256:<64 lower-case hex>` digest, or else undefined. */
export function digestBytes(digest: string): Bytes | undefined {
  return isDigest(digest) ? fromHex(digest.slice(7)) : undefined
}

/** Throws `REGISTRY_DIGEST_MISMATCH` unless the bytes hash to the digest. */
export async function assertDigest(
  bytes: Uint8Array,
  digest: string,
  what: ErrorSubject | string,
): Promise<void> {
  const expected = digestBytes(digest)
  if (expected === undefined) {
    throw AdmissionError.about(
      what,
      'REGISTRY_RESPONSE_INVALID',
      `digest ${quote(digest)} is not sha256:<64 hex>`,
    )
  }
  const actual = await sha256(bytes)
  if (!equal(actual, expected)) {
    throw AdmissionError.about(
      what,
      'REGISTRY_DIGEST_MISMATCH',
      `content hashes to sha256:${toHex(actual)}, expected ${digest}`,
    )
  }
}
