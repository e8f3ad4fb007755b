import { type Bytes, fromUtf8, toBase64, toHex } from '../bytes.ts'
import { withDoubles } from '../cel/doubles.ts'
import { type Library, overload, string } from '../cel/run/implementation.ts'
import { CelError, type CelResult } from '../cel/values.ts'
import { AdmissionError } from '../errors.ts'
import type { JsonObject } from '../json.ts'
import { MAX_CERTIFICATE_BYTES } from '../limits/signature.ts'
import { decodePem, findPemBlocks } from '../pem.ts'
import { type DerElement, TAG } from '../signature/der.ts'
import { malformed } from '../signature/untrusted.ts'
import { ascii, DerReader, dottedOid, readTime, smallInteger } from '../signature/x509/reader.ts'
import {
  type Extension,
  getAlternativeNames,
  getCertificateFields,
  getRequestedUris,
  listExtensions,
  orNull,
  toArcs,
  toExtensionValues,
} from './x509-extensions.ts'

/**
 * Kyverno's `x509.decode`. Its result has the members of Go's `crypto/x509` types after a round
 * trip through JSON, so numbers are doubles and empty lists are null. Nothing is verified.
 */
export const X509_LIBRARY: Library = {
  x509_decode_string: overload('x509.decode', [string], decode),
}

function decode(text: string): CelResult {
  const block = findPemBlocks(text).find(({ startsLine, isClosed }) => startsLine && isClosed)
  const der = block && decodePem(block)
  if (block === undefined || der === undefined) return new CelError('failed to decode PEM block')
  const { label } = block
  if (label !== 'CERTIFICATE' && label !== 'CERTIFICATE REQUEST') {
    return new CelError('PEM block neither contains a CERTIFICATE or CERTIFICATE REQUEST')
  }
  if (der.length > MAX_CERTIFICATE_BYTES) {
    return new CelError(`x509: the PEM block has more than ${MAX_CERTIFICATE_BYTES} bytes`)
  }
  try {
    return withDoubles(label === 'CERTIFICATE' ? readCertificate(der) : readRequest(der))
  } catch (error) {
    if (error instanceof AdmissionError) return new CelError(error.message)
    throw error
  }
}

/** Kyverno gives a certificate's subject as `RawSubject` only. */
function readCertificate(der: Bytes): JsonObject {
  const { signed, fields, common } = readSigned(der, 'certificate')
  fields.optional(0xa0)
  const serial = toBigInt(fields.next(TAG.integer).content)
  fields.next(TAG.sequence)
  const issuer = fields.next(TAG.sequence)
  const [from, to] = fields.enter().rest()
  if (from === undefined || to === undefined) throw malformed('certificate has no validity')
  const subject = fields.next(TAG.sequence)
  const key = readKey(fields.next(TAG.sequence))
  fields.optional(0x81)
  fields.optional(0x82)
  const extensions = listExtensions(fields.optional(0xa3)?.content)
  return {
    ...common,
    ...key,
    RawTBSCertificate: signed,
    RawSubject: toBase64(subject.whole),
    RawIssuer: toBase64(issuer.whole),
    SerialNumber: Number(BigInt.asIntN(64, serial)),
    Issuer: readName(issuer),
    NotBefore: formatTime(from),
    NotAfter: formatTime(to),
    ...toExtensionValues(extensions),
    ...getAlternativeNames(extensions),
    ...getCertificateFields(extensions),
  }
}

/** Go's deprecated `Attributes` is left out; `Extensions` has the same content. */
function readRequest(der: Bytes): JsonObject {
  const { signed, fields, algorithm, common } = readSigned(der, 'certificate request')
  const version = smallInteger(fields.next(TAG.integer).content, 'version')
  const subject = fields.next(TAG.sequence)
  const key = readKey(fields.next(TAG.sequence))
  const extensions = fields.enter(0xa0).rest().flatMap(readRequestedExtensions)
  return {
    ...common,
    ...key,
    RawTBSCertificateRequest: signed,
    RawSubject: toBase64(subject.whole),
    Version: version,
    SignatureAlgorithm: readSignatureAlgorithm(algorithm),
    Subject: readName(subject),
    ...toExtensionValues(extensions),
    ...getAlternativeNames(extensions),
    URIs: getRequestedUris(extensions),
  }
}

function readSigned(der: Bytes, what: string) {
  const outer = DerReader.only(der, what)
  const signed = outer.next(TAG.sequence)
  const algorithm = outer.enter()
  const signature = outer.next(TAG.bitString).content.subarray(1)
  return {
    signed: toBase64(signed.whole),
    fields: new DerReader(signed.content, what),
    algorithm,
    common: { Raw: toBase64(der), Signature: toBase64(signature) },
  }
}

const EXTENSION_REQUEST = '1.2.840.113549.1.9.14'

function readRequestedExtensions({ content }: DerElement): Extension[] {
  const attribute = new DerReader(content, 'attribute')
  if (dottedOid(attribute.next(TAG.oid).content) !== EXTENSION_REQUEST) return []
  return listExtensions(attribute.enter(TAG.set).rest()[0]?.whole)
}

const PKCS1 = '1.2.840.113549.1.1'

/** Go's numbers for the signature algorithms of RSA keys; 0 is unknown. */
const SIGNATURE_ALGORITHMS: Readonly<Record<string, number>> = {
  [`${PKCS1}.4`]: 2,
  [`${PKCS1}.5`]: 3,
  [`${PKCS1}.11`]: 4,
  [`${PKCS1}.12`]: 5,
  [`${PKCS1}.13`]: 6,
}
/** The same for RSASSA-PSS, by the hash in its parameters. */
const PSS_ALGORITHMS: Readonly<Record<string, number>> = {
  '2.16.840.1.101.3.4.2.1': 13,
  '2.16.840.1.101.3.4.2.2': 14,
  '2.16.840.1.101.3.4.2.3': 15,
}

function readSignatureAlgorithm(algorithm: DerReader): number {
  const oid = dottedOid(algorithm.next(TAG.oid).content)
  if (oid !== `${PKCS1}.10`) return SIGNATURE_ALGORITHMS[oid] ?? 0
  const hash = algorithm.enter().optional(0xa0)
  if (hash === undefined) return 0
  return PSS_ALGORITHMS[dottedOid(DerReader.only(hash.content, 'hash').next(TAG.oid).content)] ?? 0
}

function readKey({ whole, content }: DerElement): JsonObject {
  const info = new DerReader(content, 'public key')
  if (dottedOid(info.enter().next(TAG.oid).content) !== `${PKCS1}.1`) {
    throw malformed('certificate should use rsa algorithm')
  }
  const key = DerReader.only(info.next(TAG.bitString).content.subarray(1), 'public key')
  const modulus = toBigInt(key.next(TAG.integer).content)
  return {
    RawSubjectPublicKeyInfo: toBase64(whole),
    PublicKeyAlgorithm: 1,
    PublicKey: { N: String(modulus), E: smallInteger(key.next(TAG.integer).content, 'exponent') },
  }
}

function readName({ content }: DerElement): JsonObject {
  const attributes = new DerReader(content, 'name').rest().flatMap((set) =>
    new DerReader(set.content, 'name').rest().map((pair) => {
      const [type, value] = new DerReader(pair.content, 'name').rest()
      if (type?.tag !== TAG.oid || value === undefined) throw malformed('name is incomplete')
      return { oid: dottedOid(type.content), text: readText(value) }
    }),
  )
  const all = (arc: number) =>
    attributes.filter(({ oid }) => oid === `2.5.4.${arc}`).map(({ text }) => text)
  return {
    Country: orNull(all(6)),
    Organization: orNull(all(10)),
    OrganizationalUnit: orNull(all(11)),
    Locality: orNull(all(7)),
    Province: orNull(all(8)),
    StreetAddress: orNull(all(9)),
    PostalCode: orNull(all(17)),
    SerialNumber: all(5).at(-1) ?? '',
    CommonName: all(3).at(-1) ?? '',
    Names: orNull(attributes.map(({ oid, text }) => ({ Type: toArcs(oid), Value: text }))),
    ExtraNames: null,
  }
}

const UTF8_STRING = 0x0c
const BMP_STRING = 0x1e

function readText({ tag, content }: DerElement): string {
  if (tag === BMP_STRING) {
    const join = (pair: string) =>
      String.fromCharCode(pair.charCodeAt(0) * 256 + pair.charCodeAt(1))
    return ascii(content).replace(/../gs, join)
  }
  try {
    return tag === UTF8_STRING ? fromUtf8(content) : ascii(content)
  } catch {
    throw malformed('name is not UTF-8')
  }
}

function formatTime(element: DerElement): string {
  return new Date(readTime(element, 'validity')).toISOString().replace('.000', '')
}

function toBigInt(bytes: Bytes): bigint {
  return BigInt(`0x0${toHex(bytes)}`)
}
