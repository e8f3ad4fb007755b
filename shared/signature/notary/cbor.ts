import { decodeFirst, Tagged, type Token, Tokenizer, Type } from 'cborg'
import type { Bytes } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { malformed, quote } from '../untrusted.ts'

/** Nesting of a CBOR value, levels: a COSE envelope needs four. */
const MAX_CBOR_DEPTH = 8

/** Items of one CBOR value: a COSE envelope has about forty. This also bounds cborg's recursion. */
const MAX_CBOR_ITEMS = 500

/** A CBOR value as COSE headers need it. Map keys are integers or strings, as COSE labels are. */
export type CborValue =
  | number
  | string
  | boolean
  | null
  | Bytes
  | readonly CborValue[]
  | ReadonlyMap<number | string, CborValue>
  | Tagged

const OPTIONS = {
  strict: true,
  useMaps: true,
  allowIndefinite: false,
  allowUndefined: false,
  allowBigInt: false,
  rejectDuplicateMapKeys: true,
  rejectInvalidUtf8: true,
  // cborg refuses a tag that is not listed, but a header that we do not read may have any.
  tags: new Proxy({}, { get: (_, tag) => Tagged.decoder(Number(tag)) }),
}

/**
 * Decodes exactly one value (RFC 8949). Throws `SIGNATURE_MALFORMED` for ambiguous encodings:
 * indefinite lengths, numbers that are not in their shortest form, duplicate keys, trailing bytes,
 * and for floats, integers beyond 2^53, nesting beyond `MAX_CBOR_DEPTH` and more than
 * `MAX_CBOR_ITEMS` items.
 */
export function decodeCbor(bytes: Bytes): CborValue {
  try {
    const tokenizer = new CheckedTokenizer(bytes, OPTIONS)
    const [value, rest] = decodeFirst(bytes, { ...OPTIONS, tokenizer })
    if (rest.length > 0) throw malformed('CBOR is followed by other bytes')
    checkShape(value, 1)
    return value
  } catch (cause) {
    if (cause instanceof AdmissionError) throw cause
    // The message can repeat a key from the input.
    const reason = (cause as Error).message.replace('CBOR decode error: ', '')
    throw malformed(`CBOR cannot be read: ${quote(reason)}`, cause)
  }
}

class CheckedTokenizer extends Tokenizer {
  #items = 0

  override next(): Token {
    if (++this.#items > MAX_CBOR_ITEMS) throw malformed('CBOR has too many items')
    const token = super.next()
    // Once it is decoded, 1.0 cannot be told from the label 1.
    if (token.type === Type.float) throw malformed('CBOR has a float')
    return token
  }
}

function checkShape(value: unknown, depth: number): void {
  if (depth > MAX_CBOR_DEPTH) throw malformed('CBOR is nested too deeply')
  if (value instanceof Tagged) checkShape(value.value, depth + 1)
  if (Array.isArray(value)) for (const item of value) checkShape(item, depth + 1)
  if (!(value instanceof Map)) return
  for (const [key, member] of value) {
    if (typeof key !== 'number' && typeof key !== 'string') {
      throw malformed('a CBOR map has a key that is not an integer or a string')
    }
    checkShape(member, depth + 1)
  }
}
