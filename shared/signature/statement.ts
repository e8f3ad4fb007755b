import type { Bytes } from '../bytes.ts'
import { AdmissionError } from '../errors.ts'
import { fieldAt } from '../json/fields.ts'
import { isJsonObject, type JsonValue } from '../json.ts'
import type { StatedType } from './content.ts'
import { readJsonWithout, valueAt } from './json-span.ts'
import { UnsupportedForm } from './unsupported.ts'
import { digestHex, malformed, quote } from './untrusted.ts'

/** Predicate type of the statement that signs an image; every other type is an attestation, not a signature. */
export const SIGN_PREDICATE = 'https://sigstore.dev/cosign/sign/v1'

/** The accepted values of `_type`. */
export const STATEMENT_TYPES: ReadonlySet<string> = new Set([
  'https://in-toto.io/Statement/v0.1',
  'https://in-toto.io/Statement/v1',
])

/** An in-toto statement whose subject and predicate type match. Its signature is not verified. */
export interface Statement {
  predicateType: string
  /** The string-valued `annotations` of the subject that is the image. */
  annotations: Readonly<Record<string, string>>
}

/**
 * Parses a statement about this digest. Throws `SIGNATURE_MALFORMED` or `JSON_INVALID` unless it is
 * an in-toto statement v0.1 or v1 of one of the wanted predicate types and one of its subjects has
 * the digest. Without the predicate type, a provenance or even a failed scan by the same key would
 * pass as a signature.
 */
export function readStatement(
  payload: Bytes,
  digest: string,
  required: readonly string[],
): Statement {
  const statement = readWithoutPredicate(payload)
  const type = fieldAt(statement, '_type')
  if (typeof type !== 'string' || !STATEMENT_TYPES.has(type)) {
    const reason = `statement type is ${quote(type)}, expected an in-toto Statement v0.1 or v1`
    throw new UnsupportedForm(reason)
  }
  const predicateType = fieldAt(statement, 'predicateType')
  if (predicateType === undefined && fieldAt(statement, 'predicate_type') !== undefined) {
    throw new UnsupportedForm('statement has the field "predicate_type", expected predicateType')
  }
  if (typeof predicateType !== 'string' || !required.includes(predicateType)) {
    throw unwantedPredicate(predicateType, required)
  }
  const subjects = fieldAt(statement, 'subject')
  const hex = digestHex(digest)
  const named = Array.isArray(subjects) ? subjects : []
  const subject = named.find((each) => fieldAt(each, 'digest', 'sha256') === hex)
  if (subject === undefined) {
    const first = fieldAt(named[0], 'digest', 'sha256')
    throw malformed(`statement is for sha256 ${quote(first)}, expected ${hex}`)
  }
  return { predicateType, annotations: stringMembers(fieldAt(subject, 'annotations')) }
}

/**
 * A statement with `null` for its predicate, which verification does not need and which may be
 * megabytes. Throws `JSON_INVALID`.
 */
export function readWithoutPredicate(payload: Bytes): JsonValue {
  return readJsonWithout(payload, valueAt(payload, ['predicate']))
}

/** Thrown for a statement or referrer whose type was not requested. */
export class UnwantedPredicate extends AdmissionError {
  readonly predicateType: StatedType

  constructor(predicateType: StatedType, message: string) {
    super('SIGNATURE_MALFORMED', message)
    this.predicateType = predicateType
  }
}

/** An `UnwantedPredicate` whose message names the type found and those expected. */
export function unwantedPredicate(
  found: JsonValue | undefined,
  required: readonly string[],
): UnwantedPredicate {
  const expected = required.includes(SIGN_PREDICATE)
    ? 'not an image signature'
    : `expected ${required.join(' or ')}`
  return new UnwantedPredicate(found, `an attestation of type ${quote(found)}, ${expected}`)
}

/**
 * The string members of an object; none for other values. Keys are untrusted, so the record has no
 * prototype.
 */
export function stringMembers(value: JsonValue | undefined): Readonly<Record<string, string>> {
  const strings: Record<string, string> = Object.create(null)
  if (!isJsonObject(value)) return strings
  for (const [key, member] of Object.entries(value)) {
    if (typeof member === 'string') strings[key] = member
  }
  return strings
}
