import { sha256 } from '@noble/hashes/sha2.js'
import { type Bytes, concat, equal, toHex } from '../../bytes.ts'
import { encodeDer, TAG } from '../der.ts'
import type { VerifyingKey } from '../keys/key.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { malformed } from '../untrusted.ts'
import type { Certificate } from '../x509/certificate.ts'
import { DerReader, dottedOid } from '../x509/reader.ts'
import { isWithin, type Validity } from './authority.ts'

/** Signed certificate timestamps of one certificate: real ones have one to three. */
const MAX_CERTIFICATE_TIMESTAMPS = 32

/** A certificate transparency log. */
export interface CertificateLog extends Validity {
  id: Bytes
  key: VerifyingKey
}

/** The extension with the signed certificate timestamps (RFC 6962 section 3.3). */
const SCT_LIST = '1.3.6.1.4.1.11129.2.4.2'
const EXTENSIONS = 0xa3

/** A signed certificate timestamp of version 1. */
interface Sct {
  logId: Bytes
  /** Eight bytes: milliseconds. */
  time: Bytes
  extensions: Bytes
  signature: Bytes
}

/**
 * Why the certificate has valid SCTs from fewer than `wanted` distinct trusted CT logs, or
 * undefined. SCTs of unknown logs are ignored. Throws `SIGNATURE_MALFORMED`.
 */
export async function sctError(
  certificate: Certificate,
  issuer: Certificate,
  logs: readonly CertificateLog[],
  expected: number,
): Promise<string | undefined> {
  if (expected === 0) return undefined
  const seen = new Set<string>()
  let error = ''
  const list = certificate.values.get(SCT_LIST)
  const entry = list && precertificateEntry(certificate, issuer)
  const all = list === undefined ? [] : readScts(list)
  for (const each of all.filter((sct) => sct !== undefined)) {
    for (const log of logs.filter(({ id }) => equal(id, each.logId))) {
      if (entry === undefined || !isWithin(log, milliseconds(each.time))) {
        error = ': a log key was not valid when the certificate was logged'
      } else if (
        (await log.key.verify(signedBytes(each, entry), each.signature, 'sha256')) === undefined
      ) {
        error = ': a signed certificate timestamp does not verify'
      } else seen.add(toHex(log.id))
    }
  }
  if (seen.size >= expected) return undefined
  if (all.includes(undefined)) {
    const supported = 'version 1, signed with SHA-256 and ECDSA or RSA'
    throw new UnsupportedForm(`a signed certificate timestamp is not of ${supported}`)
  }
  return `seen by ${seen.size} known certificate logs, expected ${expected}${error}`
}

/** The IDs of the logs that the certificate has SCTs from, unverified. Throws `SIGNATURE_MALFORMED`. */
export function listSctLogs({ values }: Certificate): Bytes[] {
  const list = values.get(SCT_LIST)
  return list === undefined ? [] : readScts(list).flatMap((each) => each?.logId ?? [])
}

/** The entry that CT logs sign: the issuer's key hash and the TBSCertificate without its SCTs. */
function precertificateEntry(certificate: Certificate, issuer: Certificate): Bytes {
  const fields = DerReader.only(certificate.tbs, 'certificate').rest()
  const parts = fields.map(({ tag, content, whole }) => {
    if (tag !== EXTENSIONS) return whole
    const kept = DerReader.only(content, 'extensions').rest().filter(isNotSctList)
    return encodeDer(EXTENSIONS, encodeDer(TAG.sequence, ...kept.map((each) => each.whole)))
  })
  const precertificate = encodeDer(TAG.sequence, ...parts)
  return concat(sha256(issuer.spki), uint24(precertificate.length), precertificate)
}

function isNotSctList({ content }: { content: Bytes }): boolean {
  return dottedOid(new DerReader(content, 'extension').next(TAG.oid).content) !== SCT_LIST
}

/**
 * The bytes that an SCT signs: version, signature type, time, precertificate entry and extensions
 * (RFC 6962 section 3.2).
 */
function signedBytes({ time, extensions }: Sct, entry: Bytes): Bytes {
  const size = Uint8Array.of(extensions.length >> 8, extensions.length & 0xff)
  return concat(Uint8Array.of(0, 0), time, Uint8Array.of(0, 1), entry, size, extensions)
}

const uint24 = (value: number) => Uint8Array.of(value >> 16, (value >> 8) & 0xff, value & 0xff)

/** Inexact beyond 2^53, which is far past any real time. */
const milliseconds = (time: Bytes) => time.reduce((value, byte) => value * 256 + byte, 0)

/**
 * The timestamps in the list, with undefined for each that is not supported. Throws
 * `SIGNATURE_MALFORMED` unless every length fits.
 */
function readScts(value: Bytes): readonly (Sct | undefined)[] {
  const octets = new DerReader(value, 'certificate timestamps')
  const outer = new Vector(octets.next(TAG.octetString).content)
  octets.end()
  const list = new Vector(outer.sized())
  outer.end()
  const found: (Sct | undefined)[] = []
  for (let count = 0; !list.done; count++) {
    if (count === MAX_CERTIFICATE_TIMESTAMPS) throw malformed('too many certificate timestamps')
    found.push(readSct(new Vector(list.sized())))
  }
  return found
}

/** Parses a version 1 SCT signed with SHA-256 and RSA or ECDSA; undefined for any other. */
function readSct(vector: Vector): Sct | undefined {
  const [version] = vector.take(1)
  if (version !== 0) return undefined
  const logId = vector.take(32)
  const time = vector.take(8)
  const extensions = vector.sized()
  const [hash, algorithm] = vector.take(2)
  const signature = vector.sized()
  vector.end()
  const isKnown = hash === 4 && (algorithm === 1 || algorithm === 3)
  return isKnown ? { logId, time, extensions, signature } : undefined
}

/** Reads TLS-encoded fields: of fixed length, or with a two-byte length prefix. */
class Vector {
  readonly #bytes: Bytes
  #at = 0

  constructor(bytes: Bytes) {
    this.#bytes = bytes
  }

  take(length: number): Bytes {
    const taken = this.#bytes.subarray(this.#at, this.#at + length)
    if (taken.length !== length) throw malformed('a certificate timestamp is cut off')
    this.#at += length
    return taken
  }

  sized(): Bytes {
    const [high = 0, low = 0] = this.take(2)
    return this.take(high * 256 + low)
  }

  get done(): boolean {
    return this.#at === this.#bytes.length
  }

  end(): void {
    if (!this.done) throw malformed('a certificate timestamp has trailing bytes')
  }
}
