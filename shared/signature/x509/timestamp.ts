import { type Bytes, equal } from '../../bytes.ts'
import { TAG } from '../der.ts'
import { computeDigest } from '../keys/key.ts'
import type { HashAlgorithm } from '../types.ts'
import { malformed } from '../untrusted.ts'
import { readHash } from './algorithm.ts'
import { type Certificate, underNotaryProfile } from './certificate.ts'
import { areValidAt, buildChain } from './chain.ts'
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
 * under the Notary Project's profile. Throws `SIGNATURE_MALFORMED` for a token that cannot be read
 * and `KEY_INVALID` for a key outside the algorithm table.
 */
export async function checkTimestamp(
  token: Bytes,
  message: Bytes,
  anchors: readonly Certificate[],
): Promise<TimestampCheck> {
  const no = (reason: string): TimestampCheck => ({ valid: false, reason })
  const opened = openTimestamp(token)
  const { earliest, latest } = opened
  const intermediates = opened.data.certificates.map(underNotaryProfile)
  const data = { ...opened.data, certificates: intermediates }
  const signed = await checkSigner({ ...opened, data }, message)
  if (!signed.valid) return signed
  const pool = { intermediates, anchors: anchors.map(underNotaryProfile), purpose: TIME_STAMPING }
  const chain = await buildChain(signed.signer, pool)
  if (chain === undefined) return no('its authority does not chain to a trusted certificate')
  if (!areValidAt(chain, earliest) || !areValidAt(chain, latest)) {
    return no('a certificate of its authority was not valid at its time')
  }
  return { valid: true, earliest, latest, chain }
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
}

/** The token in the DER. Throws `SIGNATURE_MALFORMED`. */
export function openTimestamp(token: Bytes): TimestampToken {
  return parseInfo(parseSignedData(token))
}

/**
 * Verifies that the token covers `message` and is signed by a timestamping certificate: the pinned
 * one, or else the embedded one, whose chain the caller must verify. Throws `KEY_INVALID` for an
 * unsupported key.
 */
export async function checkSigner(
  { data, hash, imprint, authority }: TimestampToken,
  message: Bytes,
  pinned?: Certificate,
): Promise<SignedDataCheck> {
  const no = (reason: string): SignedDataCheck => ({ valid: false, reason })
  if (hash === undefined) return no('its imprint is not SHA-256, SHA-384 or SHA-512')
  if (!equal(imprint, await computeDigest(hash, message)))
    return no('its imprint does not match the signature')
  const signed = await checkSignedData(data, pinned)
  if (!signed.valid) return signed
  const error = whyNotTimestamper(signed.signer)
  if (error !== undefined) return no(error)
  if (authority && !sameName(authority, signed.signer.subject)) {
    return no('it names another authority than its signer')
  }
  return signed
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
  const hash = readHash(imprint.next(TAG.sequence).content, 'message imprint')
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
  if (extensions !== undefined) refuseCritical(extensions.content)
  reader.end()
  return {
    data,
    hash,
    imprint: digest,
    time,
    // Rounded outwards, so that rounding never moves a time into a validity period.
    earliest: Math.floor(time - margin),
    latest: Math.ceil(time + margin),
    ...(authority === undefined ? {} : { authority: authorityName(authority.content) }),
  }
}

function refuseCritical(extensions: Bytes): void {
  const unknown = readExtensions(new DerReader(extensions, 'TSTInfo extensions'), 'TSTInfo').find(
    ({ oid, critical }) => critical && oid !== QUALIFIED_STATEMENTS,
  )
  if (unknown !== undefined) throw malformed(`TSTInfo has extension ${unknown.oid}, not supported`)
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
