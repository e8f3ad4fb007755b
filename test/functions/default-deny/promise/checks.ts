import type { KeyName } from '#test/fakes/world.ts'
import { by } from '../setup.ts'
import { FUTURE, type Image, PAST } from './images.ts'

/** One validation of an image policy: its CEL about the image `i`, and what that CEL means. */
export interface Check {
  cel: string
  holds(image: Image): boolean
  /** What an image cannot pass without. */
  requires?: 'signature' | 'provenance' | 'scan'
  /** The image has the signature or attestation that the CEL asks about, whatever that says. */
  finds?(image: Image): boolean
}

const isSignedBy = (key: KeyName) => (image: Image) => image.keys.includes(key)
const isScanned = ({ scan }: Image) => scan !== undefined
const hasProvenance = (image: Image) => image.hasProvenance === true
const isBefore = (time: string) => `time.now() < timestamp('${time}')`

const HAS_SCAN = 'verifyAttestationSignatures(i, attestations.scan, [attestors.scanner]) > 0'
const OF_SCAN = 'extractPayload(i, attestations.scan).predicate'

export function signed(key: KeyName): Check {
  const finds = isSignedBy(key)
  return { cel: `${by(key)} > 0`, holds: finds, requires: 'signature', finds }
}

/** Requires the signature from a day in the past. */
export function signedByNow(key: KeyName): Check {
  return { ...signed(key), cel: `${isBefore(PAST)} || ${by(key)} > 0` }
}

/** Will require the signature one day. */
export function signedOneDay(key: KeyName): Check {
  return { cel: `${by(key)} > 0 || ${isBefore(FUTURE)}`, holds: () => true, finds: isSignedBy(key) }
}

export function looksAt(key: KeyName): Check {
  return { cel: `${by(key)} >= 0`, holds: () => true, finds: isSignedBy(key) }
}

export function blocksKey(key: KeyName): Check {
  const finds = isSignedBy(key)
  return { cel: `${by(key)} == 0`, holds: (image) => !finds(image), finds }
}

export function blocksDigest({ digest }: Image): Check {
  return { cel: `!i.endsWith('@${digest}')`, holds: (image) => image.digest !== digest }
}

export const BUILT: Check = {
  cel: 'verifyAttestationSignatures(i, attestations.provenance, [attestors.builder]) > 0',
  holds: hasProvenance,
  requires: 'provenance',
  finds: hasProvenance,
}

export const CLEAN_SCAN: Check = {
  cel: `${HAS_SCAN} && ${OF_SCAN}.critical == 0`,
  holds: (image) => isScanned(image) && image.scan !== 'critical',
  requires: 'scan',
  finds: isScanned,
}

export const RECENT_SCAN: Check = {
  cel: `${HAS_SCAN} && time.now() < timestamp(${OF_SCAN}.validUntil)`,
  holds: (image) => isScanned(image) && image.scan !== 'outdated',
  requires: 'scan',
  finds: isScanned,
}

export const NOT_EXPIRED: Check = { cel: isBefore(FUTURE), holds: () => true }
