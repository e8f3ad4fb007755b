import { toHex } from '../../bytes.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { isWithin } from './authority.ts'
import type { Evidence } from './bundle.ts'
import type { SignedEntity } from './entity.ts'
import type { LogInclusion } from './log.ts'
import { Refusal } from './refusal.ts'
import type { SignerKey } from './signer.ts'
import { notValid, type SigningTimes } from './signing-times.ts'
import { verifyTimestamp } from './tsa.ts'
import type { RootExpectation, Trust } from './types.ts'

/**
 * The signing times from SETs and RFC 3161 timestamps, or the current time when there is none and
 * none is required. Throws `Refusal`.
 */
export async function verifyTimestamps(
  { evidence, timestamped }: SignedEntity,
  { certificate }: SignerKey,
  inclusions: readonly LogInclusion[],
  { trust, now }: RootExpectation,
): Promise<SigningTimes> {
  const witnesses = new Set<string>()
  const times = new Set<number>()
  const note = (witness: string, time: number) => witnesses.add(witness) && times.add(time)
  for (const { log, time } of inclusions) if (time !== undefined) note(toHex(log.id), time)
  let refused: string | undefined
  const unsupported: string[] = []
  for (const response of evidence.timestamps) {
    const timestamp = await verifyTimestamp(response, timestamped, trust.timestampAuthorities)
    if ('time' in timestamp) note(timestamp.witness, timestamp.time)
    else if ('unsupported' in timestamp) unsupported.push(timestamp.unsupported)
    else refused = timestamp.refused
  }
  const expected = trust.thresholds.times
  // A plain key never expires and needs no time, unless no log is required either: then timestamps
  // are the only independent evidence.
  const isRequired = certificate !== undefined || trust.thresholds.logs === 0
  const unwitnessed =
    times.size === 0 ? whyUnwitnessed(evidence, unsupported[0] ?? refused, trust) : undefined
  const missing = isRequired ? expected - witnesses.size : 0
  // A certificate that has expired needs a time even where none is required.
  const isTimeNeeded = times.size === 0 && certificate !== undefined && now > certificate.notAfter
  const [cause] = unsupported
  if (cause !== undefined && (missing > 0 || isTimeNeeded) && unsupported.length >= missing) {
    throw new UnsupportedForm(cause)
  }
  if (missing > 0) {
    const why = refused === undefined ? '' : ` (${refused})`
    throw new Refusal(
      unwitnessed ??
        `timestamps from ${witnesses.size} trusted sources, expected ${expected}${why}`,
    )
  }
  const signing = unwitnessed === undefined ? { times: [...times] } : { times: [now], unwitnessed }
  for (const { log, time } of inclusions) {
    if (time === undefined && !signing.times.some((at) => isWithin(log, at))) {
      throw new Refusal(`log key ${notValid(signing)}`)
    }
  }
  return signing
}

function whyUnwitnessed(
  { timestamps }: Evidence,
  refused: string | undefined,
  trust: Trust,
): string {
  const cause =
    timestamps.length === 0
      ? 'it has no timestamp, and no time signed by a trusted log'
      : trust.timestampAuthorities.length === 0
        ? 'it has a timestamp, but no timestamp authority is in the trusted root or in ctlog.tsaCertChain'
        : refused
  return `the signature has no trusted signing time: ${cause}`
}
