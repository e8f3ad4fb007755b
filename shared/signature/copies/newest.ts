import { AdmissionError } from '../../errors.ts'
import { isDatedLater } from '../attestation/newest.ts'
import type { AttestationVerification, Fingerprint } from '../types.ts'
import { joinVerdicts } from './verdict.ts'

type Attested = Extract<AttestationVerification, { status: 'verified' }>

/** True if both have a payload, and only their histories could tell which is the newer one. */
export function isTied(
  copy: AttestationVerification | undefined,
  origin: AttestationVerification | undefined,
): boolean {
  if (copy?.status !== 'verified' || origin?.status !== 'verified') return false
  return !copy.unread && !origin.unread && chooseByDate(copy, origin) === undefined
}

/**
 * The newest attestation of both. Its payload cannot be read if either may hold a newer one, or if
 * nothing tells which of two is the newer one.
 */
export function joinAttestations(
  copy: AttestationVerification,
  origin: AttestationVerification,
): AttestationVerification {
  const joined = joinVerdicts(copy, origin)
  if (joined.status !== 'verified') return joined
  const newest =
    copy.status === 'verified' && origin.status === 'verified' ? chooseNewer(copy, origin) : joined
  const unread = getError(copy) ?? getError(origin)
  return { ...newest, candidates: joined.candidates, ...(unread && { unread }) }
}

function chooseNewer(copy: Attested, origin: Attested): Attested {
  const newer = chooseByDate(copy, origin) ?? chooseByHistory(copy, origin)
  if (newer !== undefined) return newer
  const cause = isDatedLater(copy.dates ?? {}, origin.dates ?? {})
    ? `only an unsigned annotation says that ${copy.location} is newer than ${origin.location}`
    : `${copy.location} and ${origin.location} differ, and neither a date nor their order tells which is newer`
  const message = `cannot find the newest attestation: ${cause}; attest the current result in both repositories, or delete the attestations that are out of date`
  return { ...origin, unread: new AdmissionError('ATTESTATIONS_UNORDERED', message) }
}

/** Whoever can push to the copy must not bring an old attestation back by giving it a new date. */
function chooseByDate(copy: Attested, origin: Attested): Attested | undefined {
  const [copied = {}, original = {}] = [copy.dates, origin.dates]
  const isSame = copy.payload.blob.digest === origin.payload.blob.digest
  if (isSame || isDatedLater(original, copied)) return origin
  return isDatedLater({ ...copied, createdAt: undefined }, original) ? copy : undefined
}

/**
 * A repository that has both attestations tells their order. Undefined if neither has both, or if
 * each has the other's newest as an older one, as when the copy has been reordered.
 */
function chooseByHistory(copy: Attested, origin: Attested): Attested | undefined {
  const [copied, original] = [copy.history, origin.history]
  if (copied === undefined || original === undefined) return undefined
  if (copied.newest.content === original.newest.content) return origin
  const isOlderAtOrigin = ({ stored }: Fingerprint) =>
    stored !== original.newest.stored && original.older.some((each) => each.stored === stored)
  // A result can recur, so a copy of an earlier attestation does not stand for the origin's newest.
  const isCopyAhead = copied.older.some(
    (each) => each.content === original.newest.content && !isOlderAtOrigin(each),
  )
  // If the copy was attested on its own, the origin's older result may only happen to be the same.
  if (!isCopyAhead) return isOlderAtOrigin(copied.newest) ? origin : undefined
  return original.older.some((each) => each.content === copied.newest.content) ? undefined : copy
}

function getError(verdict: AttestationVerification): AdmissionError | undefined {
  if (verdict.status === 'rejected') return undefined
  return verdict.status === 'verified' ? verdict.unread : verdict.error
}
