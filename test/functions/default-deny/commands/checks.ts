import type { KeyName } from '#test/fakes/world.ts'
import { by } from '../setup.ts'
import { FUTURE, type Image, PAST } from './images.ts'

/** One validation of an image policy, about the image `i`. */
export type Check = string

const isBefore = (time: string) => `time.now() < timestamp('${time}')`

const HAS_SCAN = 'verifyAttestationSignatures(i, attestations.scan, [attestors.scanner]) > 0'
const OF_SCAN = 'extractPayload(i, attestations.scan).predicate'

export const signed = (key: KeyName) => `${by(key)} > 0`

/** Requires the signature from a day in the past. */
export const signedByNow = (key: KeyName) => `${isBefore(PAST)} || ${by(key)} > 0`

/** Will require the signature one day. */
export const signedOneDay = (key: KeyName) => `${by(key)} > 0 || ${isBefore(FUTURE)}`

export const looksAt = (key: KeyName) => `${by(key)} >= 0`
export const blocksKey = (key: KeyName) => `${by(key)} == 0`
export const blocksDigest = ({ digest }: Image) => `!i.endsWith('@${digest}')`

export const BUILT =
  'verifyAttestationSignatures(i, attestations.provenance, [attestors.builder]) > 0'
export const CLEAN_SCAN = `${HAS_SCAN} && ${OF_SCAN}.critical == 0`
export const RECENT_SCAN = `${HAS_SCAN} && time.now() < timestamp(${OF_SCAN}.validUntil)`
export const NOT_EXPIRED = isBefore(FUTURE)
