import { toHex } from '../../bytes.ts'
import { isWithin } from './authority.ts'
import type { SignedEntity } from './entity.ts'
import type { LogInclusion } from './log.ts'
import { Refusal } from './refusal.ts'
import type { SignerKey } from './signer.ts'
import { verifyTimestamp } from './tsa.ts'
import type { Expectation } from './types.ts'

/**
 * The signing times from SETs and RFC 3161 timestamps, or the current time when there is none and
 * none is required. Throws `Refusal`.
 */
export async function verifyTimestamps(
  { evidence, timestamped }: SignedEntity,
  { certificate }: SignerKey,
  inclusions: readonly LogInclusion[],
  { trust, now }: Expectation,
): Promise<readonly number[]> {
  const witnesses = new Set<string>()
  const times = new Set<number>()
  const note = (witness: string, time: number) => witnesses.add(witness) && times.add(time)
  for (const { log, time } of inclusions) if (time !== undefined) note(toHex(log.id), time)
  let refused = ''
  for (const response of evidence.timestamps) {
    const timestamp = await verifyTimestamp(response, timestamped, trust.timestampAuthorities)
    if ('time' in timestamp) note(timestamp.witness, timestamp.time)
    else refused = ` (${timestamp.refused})`
  }
  const wanted = trust.thresholds.times
  // A plain key never expires and needs no time, unless no log is required either: then timestamps
  // are the only independent evidence.
  const isRequired = certificate !== undefined || trust.thresholds.logs === 0
  if (isRequired && witnesses.size < wanted) {
    throw new Refusal(`times by ${witnesses.size} trusted witnesses, expected ${wanted}${refused}`)
  }
  if (times.size === 0) times.add(now)
  for (const { log, time } of inclusions) {
    if (time === undefined && ![...times].some((at) => isWithin(log, at))) {
      throw new Refusal('log key was not valid when the signature was made')
    }
  }
  return [...times]
}
