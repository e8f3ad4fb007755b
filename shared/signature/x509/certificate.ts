import { type Bytes, equal } from '../../bytes.ts'
import { MAX_CERTIFICATE_BYTES } from '../../limits/signature.ts'
import { quote, truncate } from '../../truncate.ts'
import { TAG } from '../der.ts'
import { malformed } from '../untrusted.ts'
import { type Extensions, parseExtensions } from './extensions.ts'
import { type Name, parseName, printName } from './name.ts'
import { DerReader, readTime, smallInteger } from './reader.ts'

/** The characters of a subject that a message shows: real ones have about a hundred. */
const MAX_SHOWN_NAME_CHARS = 200

/** A parsed certificate. Nothing about it is verified. */
export interface Certificate extends Extensions {
  /** The whole certificate as received; trust stores compare these bytes. */
  der: Bytes
  /** The signed part, as received. */
  tbs: Bytes
  /** Content of the INTEGER. */
  serial: Bytes
  issuer: Name
  subject: Name
  /** The validity period in epoch milliseconds, both ends inclusive. */
  notBefore: number
  notAfter: number
  /** SubjectPublicKeyInfo. */
  spki: Bytes
  /** Content of the AlgorithmIdentifier the certificate was signed with. */
  algorithm: Bytes
  signature: Bytes
}

/**
 * The certificate in strict DER (RFC 5280 section 4.1). Throws `SIGNATURE_MALFORMED` for anything
 * else: trailing bytes, an extension that occurs twice, an inner algorithm unlike the outer one,
 * more than `MAX_CERTIFICATE_BYTES`.
 */
export function parseCertificate(bytes: Bytes): Certificate {
  if (bytes.length > MAX_CERTIFICATE_BYTES) {
    throw malformed(`a certificate has more than ${MAX_CERTIFICATE_BYTES} bytes`)
  }
  const der = bytes.slice()
  const outer = DerReader.only(der, 'certificate')
  const tbs = outer.next(TAG.sequence)
  const algorithm = outer.next(TAG.sequence)
  const [unused, ...signature] = outer.next(TAG.bitString).content
  outer.end()
  if (unused !== 0) throw malformed('the signature of a certificate is not whole bytes')
  const { inner, ...fields } = parseTbs(new DerReader(tbs.content, 'certificate'))
  if (!equal(inner, algorithm.whole)) {
    throw malformed('a certificate names two signature algorithms')
  }
  return {
    ...fields,
    der,
    tbs: tbs.whole,
    algorithm: algorithm.content,
    signature: Uint8Array.from(signature),
  }
}

/** The certificate's name for a message. Fulcio's certificates have only an alternative name. */
export function describeCertificate({ subject, subjectAltNames }: Certificate): string {
  const name = printName(subject)
  if (name !== '') return truncate(name, MAX_SHOWN_NAME_CHARS)
  const alternative = subjectAltNames?.find(({ value }) => value !== '')
  return alternative
    ? `the certificate for ${quote(alternative.value)}`
    : 'a certificate without a name'
}

function parseTbs(reader: DerReader) {
  const version = parseVersion(reader)
  const serial = reader.next(TAG.integer).content
  if (serial.length === 0 || serial.length > 21) throw malformed('a serial number is too long')
  const inner = reader.next(TAG.sequence).whole
  const issuer = parseName(reader.next(TAG.sequence), 'issuer')
  const [from, to, ...more] = reader.enter().rest()
  if (from === undefined || to === undefined || more.length > 0)
    throw malformed('validity is broken')
  const subject = parseName(reader.next(TAG.sequence), 'subject')
  const spki = reader.next(TAG.sequence).whole
  // Skip the obsolete issuerUniqueID and subjectUniqueID.
  reader.optional(0x81)
  reader.optional(0x82)
  const field = reader.optional(0xa3)
  reader.end()
  if (field !== undefined && version !== 3)
    throw malformed('extensions need a version 3 certificate')
  return {
    inner,
    serial,
    issuer,
    subject,
    spki,
    notBefore: readTime(from, 'notBefore'),
    notAfter: readTime(to, 'notAfter'),
    ...(field
      ? parseExtensions(DerReader.only(field.content, 'extensions'))
      : { unhandled: [], values: new Map() }),
  }
}

function parseVersion(reader: DerReader): number {
  const field = reader.optional(0xa0)
  if (field === undefined) return 1
  const inner = new DerReader(field.content, 'version')
  const version = smallInteger(inner.next(TAG.integer).content, 'version')
  inner.end()
  if (version !== 1 && version !== 2) throw malformed('a certificate has an unknown version')
  return version + 1
}
