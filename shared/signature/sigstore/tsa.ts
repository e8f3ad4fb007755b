import { type Bytes, toHex } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { TAG } from '../der.ts'
import { isContentError, malformed } from '../untrusted.ts'
import type { Certificate } from '../x509/certificate.ts'
import { areValidAt, buildChain } from '../x509/chain.ts'
import { TIME_STAMPING } from '../x509/leaf.ts'
import { DerReader, smallInteger } from '../x509/reader.ts'
import { checkSigner, openTimestamp, type TimestampToken } from '../x509/timestamp.ts'
import { isWithin, type Validity } from './authority.ts'

/** A trusted RFC 3161 timestamp authority (TSA). */
export interface TimestampAuthority extends Validity {
  /**
   * From the TSA's certificate to the anchor, verified except for time. Undefined when timestamps
   * must embed that certificate.
   */
  chain: readonly Certificate[] | undefined
  intermediates: readonly Certificate[]
  anchors: readonly Certificate[]
}

/** A verified time and its TSA's public key, or why the timestamp is not trusted. */
export type TimestampResult = { time: number; witness: string } | { refused: string }

/**
 * A TSA from these certificates, or undefined when they do not chain. A given leaf is pinned: no
 * other certificate may sign timestamps. Throws `KEY_INVALID` for an unsupported key.
 */
export async function createTimestampAuthority({
  leaf,
  ...parts
}: Omit<TimestampAuthority, 'chain'> & { leaf: Certificate | undefined }): Promise<
  TimestampAuthority | undefined
> {
  if (leaf === undefined) return { ...parts, chain: undefined }
  const chain = await buildChain(leaf, { ...parts, purpose: TIME_STAMPING })
  return chain && { ...parts, chain }
}

/**
 * Verifies an RFC 3161 response over these bytes against the trusted TSAs. The time ignores the
 * stated accuracy, as elsewhere in Sigstore. A bad response is returned as `refused`, not thrown.
 */
export async function verifyTimestamp(
  response: Bytes,
  signed: Bytes,
  authorities: readonly TimestampAuthority[],
): Promise<TimestampResult> {
  try {
    const timestamp = openTimestamp(tokenOf(response))
    let refused = 'timestamp is not from a trusted authority'
    for (const authority of authorities) {
      const checked = await checkBy(authority, timestamp, signed)
      if (typeof checked !== 'string') {
        return { time: timestamp.time, witness: toHex(checked.spki) }
      }
      refused = `timestamp: ${checked}`
    }
    return { refused }
  } catch (thrown) {
    const isPublished =
      thrown instanceof AdmissionError && (isContentError(thrown) || thrown.code === 'KEY_INVALID')
    if (!isPublished) throw thrown
    return { refused: `timestamp: ${thrown.message}` }
  }
}

/** The certificate that signed the timestamp, or why this TSA did not issue the timestamp. */
async function checkBy(
  authority: TimestampAuthority,
  timestamp: TimestampToken,
  signed: Bytes,
): Promise<Certificate | string> {
  const { time } = timestamp
  const [pinned] = authority.chain ?? []
  const checked = await checkSigner(timestamp, signed, pinned)
  if (!checked.valid) return checked.reason
  const { signer } = checked
  const chain = authority.chain ?? (await chainUp(signer, authority, timestamp))
  if (chain === undefined) return 'its authority does not chain to a trusted certificate'
  if (!isWithin(authority, time)) return 'its authority was not trusted at that time'
  return areValidAt(chain, time)
    ? signer
    : 'a certificate of its authority was not valid at its time'
}

function chainUp(
  signer: Certificate,
  { intermediates, anchors }: TimestampAuthority,
  { data }: TimestampToken,
): Promise<readonly Certificate[] | undefined> {
  const all = [...intermediates, ...data.certificates]
  return buildChain(signer, { intermediates: all, anchors, purpose: TIME_STAMPING })
}

/** The token inside a TimeStampResp whose status says granted (RFC 3161 section 2.4.2). */
function tokenOf(response: Bytes): Bytes {
  const reader = DerReader.only(response, 'timestamp response')
  const status = smallInteger(reader.enter().next(TAG.integer).content, 'timestamp status')
  if (status > 1) throw malformed('timestamp response has a status other than granted')
  const { whole } = reader.next(TAG.sequence)
  reader.end()
  return whole
}
