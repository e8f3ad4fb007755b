import { type Bytes, toHex } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { TAG } from '../der.ts'
import { isContentError, malformed } from '../untrusted.ts'
import { buildChain, type ChainResult } from '../x509/build-chain.ts'
import type { Certificate } from '../x509/certificate.ts'
import { areValidAt } from '../x509/chain.ts'
import { TIME_STAMPING } from '../x509/leaf.ts'
import { DerReader, smallInteger } from '../x509/reader.ts'
import type { Failure } from '../x509/support.ts'
import {
  checkSigner,
  openTimestamp,
  type TimestampToken,
  UNCHAINED_AUTHORITY,
  UNTIMELY_AUTHORITY,
} from '../x509/timestamp.ts'
import { isWithin, type Validity } from './authority.ts'

/** A trusted RFC 3161 timestamp authority (TSA). */
export interface TimestampAuthority extends Validity {
  /** The only certificate that may sign timestamps. Undefined when timestamps must embed theirs. */
  leaf: Certificate | undefined
  /** From `leaf` to the anchor, verified except for time. Undefined if no chain is valid. */
  chain: readonly Certificate[] | undefined
  intermediates: readonly Certificate[]
  anchors: readonly Certificate[]
}

/** A verified time and its TSA's public key, or why the timestamp is not trusted. */
export type TimestampResult =
  | { time: number; witness: string }
  | { refused: string }
  /** The timestamp may be by a trusted TSA, but cannot be checked. */
  | { unsupported: string }

/**
 * A TSA from these certificates, or undefined when no names and signatures lead from the leaf to an
 * anchor. A TSA whose chain fails in another way is kept, so that its timestamps fail with the cause.
 */
export async function createTimestampAuthority(
  parts: Omit<TimestampAuthority, 'chain'>,
): Promise<TimestampAuthority | undefined> {
  const built = parts.leaf && (await buildChain(parts.leaf, { ...parts, purpose: TIME_STAMPING }))
  if (built?.status === 'unchained') return undefined
  return { ...parts, chain: built?.status === 'found' ? built.chain : undefined }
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
    let failure: Failure | undefined
    for (const authority of authorities) {
      const checked = await checkBy(authority, timestamp, signed)
      if (checked.status === 'verified') {
        return { time: timestamp.time, witness: toHex(checked.signer.spki) }
      }
      if (failure?.status !== 'unsupported') failure = checked
    }
    if (failure === undefined) return { refused: 'timestamp is not from a trusted authority' }
    return failure.status === 'unsupported'
      ? { unsupported: `timestamp cannot be verified: ${failure.reason}` }
      : { refused: `timestamp: ${failure.reason}` }
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError && isContentError(thrown))) throw thrown
    return { refused: `timestamp: ${thrown.message}` }
  }
}

/** The certificate that signed the timestamp, or why it does not count as one by this TSA. */
async function checkBy(
  authority: TimestampAuthority,
  timestamp: TimestampToken,
  signed: Bytes,
): Promise<{ status: 'verified'; signer: Certificate } | Failure> {
  const refuse = (reason: string): Failure => ({ status: 'refused', reason })
  const { time } = timestamp
  const checked = await checkSigner(timestamp, signed, authority.leaf)
  if (checked.status === 'refused') return checked
  const built = await chainUp(checked.signer, authority, timestamp)
  if (built.status === 'unchained') return refuse(UNCHAINED_AUTHORITY)
  if (!isWithin(authority, time)) return refuse('its authority was not trusted at that time')
  if (!areValidAt([checked.signer], time)) return refuse(UNTIMELY_AUTHORITY)
  return built.status === 'found' ? checked : built
}

async function chainUp(
  signer: Certificate,
  { leaf, chain, intermediates, anchors }: TimestampAuthority,
  { data, time }: TimestampToken,
): Promise<ChainResult> {
  if (chain !== undefined && areValidAt(chain, time)) return { status: 'found', chain }
  return buildChain(signer, {
    intermediates: leaf === undefined ? [...intermediates, ...data.certificates] : intermediates,
    anchors,
    purpose: TIME_STAMPING,
    whyNotIssuer: (issuer) => (areValidAt([issuer], time) ? undefined : UNTIMELY_AUTHORITY),
  })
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
