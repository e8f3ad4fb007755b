import { type Bytes, equal } from '../../bytes.ts'
import { TAG } from '../der.ts'
import { computeDigest } from '../keys/key.ts'
import type { HashAlgorithm } from '../types.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { malformed } from '../untrusted.ts'
import { describeAlgorithm, readHash } from './algorithm.ts'
import { buildChain } from './build-chain.ts'
import { type Certificate, describeCertificate } from './certificate.ts'
import { areValidAt } from './chain.ts'
import { checkSignedData, parseSignedData, type SignedData, type SignedDataCheck } from './cms.ts'
import { readExtensions } from './extensions.ts'
import { TIME_STAMPING, whyNotTimestamper } from './leaf.ts'
import { type Name, parseName, sameName } from './name.ts'
import { ascii, booleanValue, calendarTime, DerReader, dottedOid, smallInteger } from './reader.ts'

const TST_INFO = '1.2.840.113549.1.9.16.1.4'

/** qcStatements (RFC 3739): marks a qualified timestamp, and restricts nothing. */
const QUALIFIED_STATEMENTS = '1.3.6.1.5.5.7.1.3'

/** The baseline policy of RFC 3628 and its accuracy (section 5.2), for tokens that state none. */
const BASELINE_POLICY = '0.4.0.2023.1.1'
const BASELINE_ACCURACY_MS = 1000

/** Reasons for refusing a timestamp that Notary and Sigstore share. */
export const UNCHAINED_AUTHORITY = 'its authority does not chain to a trusted certificate'
export const UNTIMELY_AUTHORITY = 'a certificate of its authority was not valid at its time'

/** The time range that a trusted timestamp proves, or why verification failed. */
export type TimestampCheck =
  | {
      valid: true
      /** The token's time minus and plus its accuracy, epoch milliseconds. */
      earliest: number
      latest: number
      /** The authority's certificates up to the trusted one. */
      chain: readonly Certificate[]
    }
  | { valid: false; reason: string }

/**
 * Whether the RFC 3161 TimeStampToken (the CMS, not the TimeStampResp around it) is about `message`
 * and by an authority that chains to one of the anchors with all certificates valid at its time,
 * under the Notary Project's profile. Throws `SIGNATURE_MALFORMED` for a token that cannot be read,
 * and `UnsupportedForm` for one that may be by such an authority but cannot be checked.
 */
export async function checkTimestamp(
  token: Bytes,
  message: Bytes,
  anchors: readonly Certificate[],
): Promise<TimestampCheck> {
  const no = (reason: string): TimestampCheck => ({ valid: false, reason })
  const opened = openTimestamp(token)
  const { earliest, latest } = opened
  const signed = await checkSigner(opened, message)
  if (signed.status === 'refused') return no(signed.reason)
  const whyNotTimely = (certificate: Certificate) =>
    [earliest, latest].every((at) => areValidAt([certificate], at)) ? undefined : UNTIMELY_AUTHORITY
  const built = await buildChain(signed.signer, {
    intermediates: opened.data.certificates,
    anchors,
    purpose: TIME_STAMPING,
    whyNotIssuer: whyNotTimely,
    profile: 'notary',
  })
  if (built.status === 'unchained') return no(UNCHAINED_AUTHORITY)
  const refusal = built.status === 'refused' ? built.reason : whyNotTimely(signed.signer)
  if (refusal !== undefined) return no(refusal)
  const unsupported = (reason: string) =>
    new UnsupportedForm(`the timestamp cannot be verified: ${reason}`)
  if (signed.status === 'unsupported') throw unsupported(signed.reason)
  if (built.status !== 'found') throw unsupported(built.reason)
  return { valid: true, earliest, latest, chain: built.chain }
}

/** A TimeStampToken. Nothing about it is verified. */
export interface TimestampToken {
  data: SignedData
  hash: HashAlgorithm | undefined
  imprint: Bytes
  /** `genTime`, then that time minus and plus its accuracy, epoch milliseconds. */
  time: number
  earliest: number
  latest: number
  authority?: Name
  /** An imprint hash or a critical extension that is not supported, as the object of a sentence. */
  unsupported: string | undefined
}

/** The token in the DER. Throws `SIGNATURE_MALFORMED`. */
export function openTimestamp(token: Bytes): TimestampToken {
  return parseInfo(parseSignedData(token))
}

/**
 * Verifies that the token covers `message` and is signed by a timestamping certificate: the pinned
 * one, or else the embedded one, whose chain the caller must verify.
 */
export async function checkSigner(
  { data, hash, imprint, authority, unsupported }: TimestampToken,
  message: Bytes,
  pinned?: Certificate,
): Promise<SignedDataCheck> {
  const no = (reason: string): SignedDataCheck => ({ status: 'refused', reason })
  if (hash !== undefined && !equal(imprint, await computeDigest(hash, message)))
    return no('its imprint does not match the signature')
  const signed = await checkSignedData(data, pinned)
  if (signed.status === 'refused') return signed
  const error = whyNotTimestamper(signed.signer)
  if (error !== undefined) return no(error)
  if (authority && !sameName(authority, signed.signer.subject)) {
    return no('it names another authority than its signer')
  }
  if (unsupported === undefined) return signed
  const reason = `${describeCertificate(signed.signer)} made it with ${unsupported}, which is not supported`
  return { status: 'unsupported', signer: signed.signer, reason }
}

/** TSTInfo (RFC 3161 section 2.4.2). */
function parseInfo(data: SignedData): TimestampToken {
  const { contentType, content } = data
  if (contentType !== TST_INFO) throw malformed('CMS is not a timestamp token')
  const reader = DerReader.only(content, 'TSTInfo')
  if (smallInteger(reader.next(TAG.integer).content, 'TSTInfo version') !== 1) {
    throw malformed('TSTInfo has an unknown version')
  }
  const policy = dottedOid(reader.next(TAG.oid).content)
  const imprint = reader.enter()
  const algorithm = imprint.next(TAG.sequence).content
  const hash = readHash(algorithm, 'message imprint')
  const digest = imprint.next(TAG.octetString).content
  imprint.end()
  reader.next(TAG.integer)
  const time = genTime(reader.next(TAG.generalizedTime).content)
  const accuracy = reader.optional(TAG.sequence)
  const unsaid = policy === BASELINE_POLICY ? BASELINE_ACCURACY_MS : 0
  const margin = accuracy === undefined ? unsaid : accuracyMs(accuracy.content)
  const ordering = reader.optional(TAG.boolean)
  if (ordering !== undefined) booleanValue(ordering.content, 'TSTInfo ordering')
  reader.optional(TAG.integer)
  const authority = reader.optional(0xa0)
  const extensions = reader.optional(0xa1)
  const critical = extensions && describeCritical(extensions.content)
  reader.end()
  return {
    data,
    hash,
    imprint: digest,
    unsupported: hash === undefined ? `an imprint in ${describeAlgorithm(algorithm)}` : critical,
    time,
    // Rounded outwards, so that rounding never moves a time into a validity period.
    earliest: Math.floor(time - margin),
    latest: Math.ceil(time + margin),
    ...(authority === undefined ? {} : { authority: authorityName(authority.content) }),
  }
}

function describeCritical(extensions: Bytes): string | undefined {
  const unknown = readExtensions(new DerReader(extensions, 'TSTInfo extensions'), 'TSTInfo').find(
    ({ oid, critical }) => critical && oid !== QUALIFIED_STATEMENTS,
  )
  return unknown && `the critical extension ${unknown.oid}`
}

function authorityName(content: Bytes): Name {
  const directory = new DerReader(content, 'TSTInfo authority').next(0xa4)
  return parseName(new DerReader(directory.content, 'TSTInfo authority').next(TAG.sequence), 'tsa')
}

/** Fractional epoch milliseconds. RFC 3161 allows fractions of a second without trailing zeros. */
function genTime(content: Bytes): number {
  const text = ascii(content)
  const fraction = /^\d{14}(?:\.(\d{0,8}[1-9]))?Z$/.exec(text)
  if (fraction === null) throw malformed('genTime is not a time in UTC')
  return calendarTime(text, 'genTime') + Number(`0.${fraction[1] ?? '0'}`) * 1000
}

/** Accuracy: seconds, `[0]` milliseconds and `[1]` microseconds, each optional, in milliseconds. */
function accuracyMs(content: Bytes): number {
  const reader = new DerReader(content, 'accuracy')
  const seconds = reader.optional(TAG.integer)
  const millis = reader.optional(0x80)
  const micros = reader.optional(0x81)
  reader.end()
  const value = (element: { content: Bytes } | undefined) =>
    element === undefined ? 0 : smallInteger(element.content, 'accuracy')
  return value(seconds) * 1000 + value(millis) + value(micros) / 1000
}
