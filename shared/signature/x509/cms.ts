import { type Bytes, concat, equal } from '../../bytes.ts'
import {
  MAX_CERTIFICATE_PARTS,
  MAX_CERTIFICATES,
  MAX_TIMESTAMP_BYTES,
} from '../../limits/signature.ts'
import { type DerElement, TAG } from '../der.ts'
import { computeDigest } from '../keys/key.ts'
import { malformed } from '../untrusted.ts'
import { describeAlgorithm, readHash, readSignatureAlgorithm } from './algorithm.ts'
import { type Certificate, describeCertificate, parseCertificate } from './certificate.ts'
import { verifyUnder } from './chain.ts'
import { type Name, parseName } from './name.ts'
import { DerReader, dottedOid } from './reader.ts'
import { type Failure, whyUnsupportedKey } from './support.ts'

const SIGNED_DATA = '1.2.840.113549.1.7.2'
const CONTENT_TYPE = '1.2.840.113549.1.9.3'
const MESSAGE_DIGEST = '1.2.840.113549.1.9.4'
const SIGNING_CERTIFICATE_V1 = '1.2.840.113549.1.9.16.2.12'
const SIGNING_CERTIFICATE_V2 = '1.2.840.113549.1.9.16.2.47'

/** A CMS SignedData with its content inside and one signer. Nothing about it is verified. */
export interface SignedData {
  /** Dotted object identifier of what the content is. */
  contentType: string
  content: Bytes
  certificates: readonly Certificate[]
  signer: SignerInfo
}

interface SignerInfo {
  id: { issuer: Name; serial: Bytes } | { keyId: Bytes }
  /** Content of the digest's AlgorithmIdentifier. */
  digestAlgorithm: Bytes
  /** The signed attributes as a SET, which is what the signature is over. */
  signedAttributes: Bytes
  attributes: ReadonlyMap<string, DerElement>
  /** Content of the AlgorithmIdentifier. */
  algorithm: Bytes
  signature: Bytes
}

/**
 * The CMS SignedData (RFC 5652) of a DER ContentInfo. Throws `SIGNATURE_MALFORMED` unless it has
 * its content inside, exactly one signer with signed attributes, each attribute once with one
 * value, and at most `MAX_CERTIFICATES` certificates, all of them readable.
 */
export function parseSignedData(bytes: Bytes): SignedData {
  if (bytes.length > MAX_TIMESTAMP_BYTES) throw malformed('CMS is too long')
  const info = DerReader.only(bytes, 'CMS')
  if (dottedOid(info.next(TAG.oid).content) !== SIGNED_DATA)
    throw malformed('CMS is not SignedData')
  const data = DerReader.only(info.next(0xa0).content, 'SignedData')
  info.end()
  data.next(TAG.integer)
  data.next(TAG.set)
  const encapsulated = data.enter()
  const contentType = dottedOid(encapsulated.next(TAG.oid).content)
  const inner = new DerReader(encapsulated.next(0xa0).content, 'CMS content')
  const content = inner.next(TAG.octetString).content
  inner.end()
  encapsulated.end()
  const certificates = data.optional(0xa0)
  data.optional(0xa1)
  const [signer, ...others] = data.enter(TAG.set).rest()
  data.end()
  if (signer?.tag !== TAG.sequence || others.length > 0)
    throw malformed('CMS does not have exactly one signer')
  return {
    contentType,
    content,
    certificates: certificates === undefined ? [] : parseCertificates(certificates.content),
    signer: parseSigner(signer.content),
  }
}

/** The verified signer of a SignedData, or why verification failed. */
export type SignedDataCheck =
  | { status: 'verified'; signer: Certificate }
  /** Nothing that could be checked is wrong, but `signer` is only claimed. */
  | { status: 'unsupported'; signer: Certificate; reason: string }
  | { status: 'refused'; reason: string }

/**
 * Whether the signer's certificate, which must be in the SignedData unless it is pinned, signed the
 * content: the message digest is the content's, the content type is the signed one, and the signing
 * certificate is the one the signed attributes name (ESS signing-certificate-v2, RFC 5035), an
 * attribute that is optional only with a pinned certificate. The caller decides whether the
 * certificate is trusted.
 */
export async function checkSignedData(
  data: SignedData,
  pinned?: Certificate,
): Promise<SignedDataCheck> {
  const { id, attributes } = data.signer
  const known = pinned === undefined ? data.certificates : [pinned]
  const signer = known.find((each) => isNamedBy(each, id))
  if (signer === undefined) {
    return refuse(
      pinned ? 'it has a different signer' : 'the certificate of its signer is not in it',
    )
  }
  const type = attributes.get(CONTENT_TYPE)
  if (type?.tag !== TAG.oid || dottedOid(type.content) !== data.contentType) {
    return refuse('its signed content type does not match')
  }
  const isCertain = pinned !== undefined && !attributes.has(SIGNING_CERTIFICATE_V2)
  const failures = [
    isCertain ? undefined : await checkSigningCertificate(attributes, signer),
    await checkSignature(data, signer),
  ]
  const failure = failures.find((each) => each?.status === 'refused') ?? failures.find(Boolean)
  if (failure === undefined) return { status: 'verified', signer }
  const { status, reason } = failure
  return status === 'refused' ? { status, reason } : { status, reason, signer }
}

const refuse = (reason: string) => ({ status: 'refused' as const, reason })

/** The failure for an algorithm. `use` says what the signer did with it. */
function unsupported(signer: Certificate, use: string, algorithm: string): Failure {
  const reason = `${describeCertificate(signer)} ${use} with ${algorithm}, which is not supported`
  return { status: 'unsupported', reason }
}

async function checkSignature(
  { signer, content }: SignedData,
  certificate: Certificate,
): Promise<Failure | undefined> {
  const { digestAlgorithm, attributes, signedAttributes, signature } = signer
  const hash = readHash(digestAlgorithm, 'digest algorithm')
  if (hash === undefined) {
    return unsupported(certificate, 'hashed it', describeAlgorithm(digestAlgorithm))
  }
  const digest = attributes.get(MESSAGE_DIGEST)
  if (
    digest?.tag !== TAG.octetString ||
    !equal(digest.content, await computeDigest(hash, content))
  ) {
    return refuse('its message digest is not that of its content')
  }
  const reason = await whyUnsupportedKey(certificate)
  if (reason !== undefined) return { status: 'unsupported', reason }
  const algorithm = readSignatureAlgorithm(signer.algorithm, 'CMS signature algorithm', hash)
  if (algorithm === undefined) {
    return unsupported(certificate, 'signed it', describeAlgorithm(signer.algorithm))
  }
  if (!(await verifyUnder(certificate.spki, algorithm, signedAttributes, signature))) {
    return refuse('its signature does not match the certificate of its signer')
  }
  const { hash: signedHash = hash } = algorithm
  return signedHash === hash
    ? undefined
    : unsupported(certificate, 'signed it', `${signedHash} over a ${hash} digest`)
}

function parseCertificates(content: Bytes): readonly Certificate[] {
  const elements = new DerReader(content, 'CMS certificates').rest()
  if (elements.length > MAX_CERTIFICATES) throw malformed('CMS has too many certificates')
  return elements.map(({ tag, whole }) => {
    if (tag !== TAG.sequence) throw malformed('CMS has a certificate that is not X.509')
    return parseCertificate(whole)
  })
}

function parseSigner(content: Bytes): SignerInfo {
  const reader = new DerReader(content, 'SignerInfo')
  reader.next(TAG.integer)
  const id = parseSignerId(reader)
  const digestAlgorithm = reader.next(TAG.sequence).content
  const signed = reader.next(0xa0)
  const algorithm = reader.next(TAG.sequence).content
  const signature = reader.next(TAG.octetString).content
  reader.optional(0xa1)
  reader.end()
  return {
    id,
    digestAlgorithm,
    // The signature covers them with the SET tag, not the implicit tag that they are sent with.
    signedAttributes: concat(Uint8Array.of(TAG.set), signed.whole.subarray(1)),
    attributes: parseAttributes(signed.content),
    algorithm,
    signature,
  }
}

function parseSignerId(reader: DerReader): SignerInfo['id'] {
  const keyId = reader.optional(0x80)
  if (keyId !== undefined) return { keyId: keyId.content }
  const id = reader.enter()
  const issuer = parseName(id.next(TAG.sequence), 'signer')
  const serial = id.next(TAG.integer).content
  id.end()
  return { issuer, serial }
}

function parseAttributes(content: Bytes): ReadonlyMap<string, DerElement> {
  const elements = new DerReader(content, 'signed attributes').rest()
  if (elements.length > MAX_CERTIFICATE_PARTS) throw malformed('CMS has too many attributes')
  const attributes = new Map<string, DerElement>()
  for (const { tag, content: inner } of elements) {
    if (tag !== TAG.sequence) throw malformed('a signed attribute is not a sequence')
    const reader = new DerReader(inner, 'signed attribute')
    const type = dottedOid(reader.next(TAG.oid).content)
    const [value, ...more] = reader.enter(TAG.set).rest()
    reader.end()
    if (value === undefined || more.length > 0 || attributes.has(type)) {
      throw malformed('a signed attribute does not have exactly one value')
    }
    attributes.set(type, value)
  }
  return attributes
}

function isNamedBy(certificate: Certificate, id: SignerInfo['id']): boolean {
  if ('keyId' in id) {
    const { subjectKeyId } = certificate
    return subjectKeyId !== undefined && equal(subjectKeyId, id.keyId)
  }
  return equal(certificate.issuer.der, id.issuer.der) && equal(certificate.serial, id.serial)
}

/** The first ESSCertIDv2 must be this certificate: its hash, and its issuer and serial number where they are given. */
async function checkSigningCertificate(
  attributes: SignerInfo['attributes'],
  certificate: Certificate,
): Promise<Failure | undefined> {
  const mismatch = refuse('its signed attributes do not name the certificate of its signer')
  const attribute = attributes.get(SIGNING_CERTIFICATE_V2)
  if (attribute === undefined && attributes.has(SIGNING_CERTIFICATE_V1)) {
    return unsupported(certificate, 'named its certificate', 'SHA-1')
  }
  if (attribute?.tag !== TAG.sequence) return mismatch
  const id = new DerReader(attribute.content, 'signing certificate').enter().enter()
  const algorithm = id.optional(TAG.sequence)
  const certHash = id.next(TAG.octetString).content
  const issuerSerial = id.optional(TAG.sequence)
  id.end()
  const hash = algorithm && readHash(algorithm.content, 'certificate hash')
  if (algorithm !== undefined && hash === undefined) {
    return unsupported(certificate, 'named its certificate', describeAlgorithm(algorithm.content))
  }
  if (!equal(certHash, await computeDigest(hash ?? 'sha256', certificate.der))) return mismatch
  if (issuerSerial === undefined) return undefined
  const reader = new DerReader(issuerSerial.content, 'issuerSerial')
  const names = reader.enter()
  const directory = new DerReader(names.next(0xa4).content, 'issuer').next(TAG.sequence)
  const isSame =
    equal(directory.whole, certificate.issuer.der) &&
    equal(reader.next(TAG.integer).content, certificate.serial)
  return isSame ? undefined : mismatch
}
