import { type Bytes, equal, toHex } from '../../bytes.ts'
import { locateElement, TAG } from '../der.ts'
import { malformed } from '../untrusted.ts'
import type { Certificate } from '../x509/certificate.ts'
import { distributionPointUrls, distributionUrls, readExtensions } from '../x509/extensions.ts'
import { booleanValue, DerReader, dottedOid, readTime } from '../x509/reader.ts'
import {
  asUnknown,
  INVALIDITY_DATE,
  isHeld,
  isSignedBy,
  REASON_CODE,
  readInvalidityDate,
  readReason,
  readSignature,
  unknown,
  unsupported,
  whyNotCurrent,
} from './status.ts'
import type { CertificateStatus } from './types.ts'

const CRL_NUMBER = '2.5.29.20'
const DELTA_INDICATOR = '2.5.29.27'
const ISSUING_DISTRIBUTION_POINT = '2.5.29.28'
const FRESHEST_CRL = '2.5.29.46'

/**
 * Supported entry extensions. Any other critical one invalidates the CRL (RFC 5280 section 5.3).
 */
const ENTRY_EXTENSIONS = [REASON_CODE, INVALIDITY_DATE]

/** The certificate to look up in a CRL. */
export interface CrlQuery {
  certificate: Certificate
  issuer: Certificate
  /** Epoch milliseconds. */
  now: number
  /** Fetches the delta CRL from the first usable URL. Rejects with AdmissionError. */
  fetchDelta(urls: readonly string[]): Promise<Bytes>
}

/**
 * A certificate's status according to a CRL (RFC 5280 section 5). It is `unknown` unless the CRL is
 * the issuer's, covers the certificate and is current. As the Notary Project specifies, an expired
 * CRL still revokes its entries, except those on hold. A delta CRL overrides its base. Throws
 * `SIGNATURE_MALFORMED` for a malformed CRL and `KEY_INVALID` for an unsupported issuer key.
 */
export async function readCrl(bytes: Bytes, query: CrlQuery): Promise<CertificateStatus> {
  const base = await openList(bytes, query, [ISSUING_DISTRIBUTION_POINT])
  if (typeof base === 'string') return unknown(`the CRL ${base}`)
  const found = findIn(base, query)
  if (found === 'removed') throw malformed('a complete CRL has an entry of a delta CRL')
  const freshest = base.extension(FRESHEST_CRL)
  const isOpen = found.status === 'good' || isHeld(found)
  if (freshest === undefined || !isOpen) return found
  const delta = await readDelta(base, distributionUrls(freshest), query).catch(asUnknown)
  // Without the delta CRL the status is unknown, but a hold stays in force.
  if ('status' in delta) return isHeld(found) ? found : delta
  const until = Math.min(base.nextUpdate, delta.nextUpdate)
  const last = delta.number < base.number ? found : findIn(delta, query)
  if (last === 'removed') return { status: 'good', until }
  // A delta CRL lists only changes.
  const said = last.status === 'good' ? found : last
  return 'until' in said ? { ...said, until } : said
}

/** The status according to one list alone; `removed` for a `removeFromCRL` entry. */
function findIn(
  { entries, thisUpdate, nextUpdate }: List,
  { certificate, now }: CrlQuery,
): CertificateStatus | 'removed' {
  const stale = whyNotCurrent(thisUpdate, nextUpdate, now)
  const entry = findEntry(entries, certificate.serial)
  const found = entry && parseEntry(entry, nextUpdate)
  const isRemoved = found?.reason === 'removeFromCRL'
  const outlasts = found && now > nextUpdate && !isRemoved && !isHeld(found)
  if (stale !== undefined && !outlasts) return unknown(`the CRL ${stale}`)
  return isRemoved ? 'removed' : (found ?? { status: 'good', until: nextUpdate })
}

/** The delta CRL for this base (RFC 5280 section 5.2.4), or an unknown status with the reason. */
async function readDelta(
  base: List,
  urls: readonly string[],
  query: CrlQuery,
): Promise<List | CertificateStatus> {
  const bytes = await query.fetchDelta(urls)
  const understood = [ISSUING_DISTRIBUTION_POINT, DELTA_INDICATOR]
  const delta = await openList(bytes, query, understood)
  if (typeof delta === 'string') return unknown(`the delta CRL ${delta}`)
  const [from, scope] = [delta.extension(DELTA_INDICATOR), ISSUING_DISTRIBUTION_POINT]
  if (from === undefined) return unknown('the delta CRL has no delta CRL indicator')
  const none = new Uint8Array()
  const sameScope = equal(base.extension(scope) ?? none, delta.extension(scope) ?? none)
  return sameScope && numberOf(from) <= base.number && delta.number >= 0n
    ? delta
    : unknown('the delta CRL does not match the base CRL')
}

type List = Exclude<Awaited<ReturnType<typeof openList>>, string>

/**
 * The CRL if the issuer signed it and its scope covers the certificate, else the reason. The
 * signature is verified before the list is parsed.
 */
async function openList(
  bytes: Bytes,
  { certificate, issuer }: CrlQuery,
  understood: readonly string[],
) {
  const outer = DerReader.only(bytes, 'CRL')
  const tbs = outer.next(TAG.sequence)
  const signed = readSignature(outer)
  outer.end()
  if (issuer.keyUsage?.usages.has('cRLSign') === false)
    return 'is from an issuer that may not sign CRLs'
  if (!(await isSignedBy(issuer.spki, tbs.whole, signed))) return 'is not signed by the issuer'
  const { extensions, ...list } = parseList(tbs.content)
  if (!equal(list.algorithm, signed.algorithm)) throw malformed('a CRL names two algorithms')
  if (!equal(list.issuer, issuer.subject.der)) return 'is from a different issuer'
  const critical = unsupported(extensions, understood)
  if (critical !== undefined) return `has extension ${critical}, not supported`
  const extension = (name: string) => extensions.find(({ oid }) => oid === name)?.value
  const scope = extension(ISSUING_DISTRIBUTION_POINT)
  const foreign = scope && whyNotInScope(scope, certificate)
  if (foreign !== undefined) return foreign
  const number = extension(CRL_NUMBER)
  return { ...list, extension, number: number ? numberOf(number) : -1n }
}

/** A CRL number, of up to twenty bytes. */
function numberOf(value: Bytes): bigint {
  const reader = new DerReader(value, 'CRL number')
  const { content } = reader.next(TAG.integer)
  reader.end()
  if (content.length === 0 || content.length > 21) throw malformed('a CRL number is broken')
  return BigInt(`0x${toHex(content)}`)
}

/** Parses a TBSCertList, leaving its entries as bytes. */
function parseList(content: Bytes) {
  const reader = new DerReader(content, 'CRL')
  const version = reader.optional(TAG.integer)
  if (version !== undefined && !equal(version.content, Uint8Array.of(1))) {
    throw malformed('a CRL has an unknown version')
  }
  const algorithm = reader.next(TAG.sequence).content
  const issuer = reader.next(TAG.sequence).whole
  const [thisUpdate, nextUpdate] = [nextTime(reader), nextTime(reader)]
  const entries = reader.optional(TAG.sequence)?.content ?? new Uint8Array()
  const field = reader.optional(0xa0)
  reader.end()
  if (field !== undefined && version === undefined)
    throw malformed('a version 1 CRL has extensions')
  const extensions = field ? readExtensions(DerReader.only(field.content, 'CRL'), 'a CRL') : []
  return { algorithm, issuer, thisUpdate, nextUpdate, entries, extensions }
}

/** A required time. ASN.1 makes `nextUpdate` optional, but a CRL without it could be replayed. */
function nextTime(reader: DerReader): number {
  return readTime(
    reader.optional(TAG.utcTime) ?? reader.next(TAG.generalizedTime),
    'a time of a CRL',
  )
}

/** Why a list with this IssuingDistributionPoint (RFC 5280 section 5.2.5) leaves this certificate out, or undefined. */
function whyNotInScope(
  value: Bytes,
  { basicConstraints, crlUrls = [] }: Certificate,
): string | undefined {
  const reader = DerReader.only(value, 'issuingDistributionPoint')
  const flag = (tag: number) => {
    const element = reader.optional(tag)
    return element !== undefined && booleanValue(element.content, 'issuingDistributionPoint')
  }
  const point = reader.optional(0xa0)
  const [usersOnly, authoritiesOnly] = [flag(0x81), flag(0x82)]
  const someReasons = reader.optional(0x83) !== undefined
  const [indirect, attributesOnly] = [flag(0x84), flag(0x85)]
  reader.end()
  const isAuthority = basicConstraints?.ca === true
  if (someReasons) return 'covers only some revocation reasons'
  if (indirect) return 'is indirect, which is not supported'
  if (attributesOnly || (isAuthority ? usersOnly : authoritiesOnly)) {
    return 'is for another kind of certificates'
  }
  if (point === undefined) return undefined
  const shared = distributionPointUrls(point.content).some((url) => crlUrls.includes(url))
  return shared ? undefined : 'is for another distribution point'
}

/**
 * The entry with this serial number, if any. Scans all entries in place, since there may be a
 * hundred thousand. Throws `SIGNATURE_MALFORMED` if any of them is malformed or has an unsupported
 * critical extension.
 */
function findEntry(entries: Bytes, serial: Bytes): Bytes | undefined {
  const expected = withoutZeros(serial)
  let found: Bytes | undefined
  for (let at = 0; at < entries.length;) {
    const entry = locate(entries, at, TAG.sequence)
    const number = locate(entries, entry.start, TAG.integer)
    const time = locateElement(entries, number.end)
    if (time === undefined || time.end > entry.end) throw broken()
    if (time.end < entry.end) assertSupportedExtensions(entries, time.end, entry.end)
    if (equal(withoutZeros(entries.subarray(number.start, number.end)), expected)) {
      found ??= entries.subarray(entry.start, entry.end)
    }
    at = entry.end
  }
  return found
}

function assertSupportedExtensions(entries: Bytes, from: number, end: number): void {
  const list = locate(entries, from, TAG.sequence)
  if (list.end !== end) throw broken()
  for (let at = list.start; at < list.end;) {
    const extension = locate(entries, at, TAG.sequence)
    const oid = locate(entries, extension.start, TAG.oid)
    if (extension.end > list.end || oid.end > extension.end) throw broken()
    if (oid.end < extension.end && entries[oid.end] === TAG.boolean) {
      const name = dottedOid(entries.subarray(oid.start, oid.end))
      if (!ENTRY_EXTENSIONS.includes(name)) {
        throw malformed(`an entry of the CRL has extension ${name}, not supported`)
      }
    }
    at = extension.end
  }
}

function locate(bytes: Bytes, at: number, tag: number): { start: number; end: number } {
  const found = locateElement(bytes, at)
  if (found?.tag !== tag) throw broken()
  return found
}

function parseEntry(content: Bytes, until: number) {
  const reader = new DerReader(content, 'CRL entry')
  reader.next(TAG.integer)
  nextTime(reader)
  const field = reader.optional(TAG.sequence)
  reader.end()
  const extensions = field ? readExtensions(new DerReader(field.content, 'CRL entry')) : []
  const code = extensions.find(({ oid }) => oid === REASON_CODE)
  const reason = code ? readReason(new DerReader(code.value, 'CRL entry')) : 'unspecified'
  return { status: 'revoked' as const, reason, ...readInvalidityDate(extensions), until }
}

function withoutZeros(number: Bytes): Bytes {
  let start = 0
  while (start < number.length - 1 && number[start] === 0) start++
  return number.subarray(start)
}

function broken() {
  return malformed('CRL entries are not strict DER')
}
