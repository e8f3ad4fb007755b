import { type Bytes, concat, utf8 } from '../bytes.ts'
import { Cache } from '../cache.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '../errors.ts'
import type { HashPort, KmsKey, KmsPort } from '../ports.ts'
import { getLeadMs } from '../read-ahead.ts'
import { shareFetches } from '../sharing.ts'
import type { KeyRing, MacKey } from './types.ts'

/** A secret that seals are made with, bytes: as many as the MAC has. */
export const MIN_SECRET_BYTES = 32

/** A key id: 1 to 32 characters of a–z, 0–9 and `-`. */
export const KID = /^[a-z0-9][a-z0-9-]{0,31}$/

/** The key derivation label. Each purpose has its own, so that no key serves two. */
const LABEL = 'countersign.dev/seal/key/v1'
const MAC_BYTES = 32
const HOUR_MS = 3_600_000
/** The hours a ring can be asked about: last, this and next, and one that is about to be forgotten. */
const MAX_EPOCH_KEYS = 4

/**
 * A key ring whose key of each hour is `GenerateMac(label ‖ hour)` of an HMAC key that never leaves
 * KMS: every instance derives the same one, with one KMS call per hour. The key id is `h<hours
 * since 1970>`; the previous and the next hour are accepted too. Only settled keys are kept.
 * Its methods throw `SEAL_KEY_UNAVAILABLE`.
 */
export function kmsKeyRing(options: {
  kms: KmsPort
  key: KmsKey
  hash: HashPort
  sharesQuestions?: boolean | undefined
}): KeyRing {
  const { kms, key, hash } = options
  const keys = new Cache<MacKey>(MAX_EPOCH_KEYS)
  const share = shareFetches(options.sharesQuestions)

  async function derive(epoch: number, now: number, signal: AbortSignal): Promise<MacKey> {
    const kid = `h${epoch}`
    const leadMs = getLeadMs(signal)
    const known = keys.get(kid, now, leadMs)
    if (known !== undefined) return known
    // A ping drops the cached key first, so that the key is no longer used if KMS now refuses.
    if (leadMs > 0) keys.delete(kid)
    const mac = await share(kid, signal, () => generateMac(kms, key, epoch, signal))
    const derived = macKey(mac, hash)
    // A key that a ping derives before its hour lasts only until the next ping. Otherwise it would
    // still seal for the whole of an hour that began after the KMS key was disabled.
    const isEarly = leadMs > 0 && now < epoch * HOUR_MS
    keys.set(kid, derived, isEarly ? now + leadMs : (epoch + 2) * HOUR_MS)
    return derived
  }

  return {
    async current(now, signal) {
      const epoch = Math.floor(now / HOUR_MS)
      const key = await derive(epoch, now, signal)
      if (now + getLeadMs(signal) >= (epoch + 1) * HOUR_MS) await derive(epoch + 1, now, signal)
      return { kid: `h${epoch}`, key }
    },
    async find(kid, now, signal) {
      const epoch = epochOf(kid)
      const current = Math.floor(now / HOUR_MS)
      // Checked before any call: a forged key id must not cost a KMS request.
      if (epoch === undefined || Math.abs(epoch - current) > 1) return undefined
      return derive(epoch, now, signal)
    },
  }
}

function epochOf(kid: string): number | undefined {
  return /^h(?:0|[1-9][0-9]{0,11})$/.test(kid) ? Number(kid.slice(1)) : undefined
}

async function generateMac(
  kms: KmsPort,
  key: KmsKey,
  epoch: number,
  signal: AbortSignal,
): Promise<Bytes> {
  const hour = new Uint8Array(8)
  new DataView(hour.buffer).setBigUint64(0, BigInt(epoch))
  let mac: Bytes
  try {
    mac = await kms.generateMac(key, concat(utf8(LABEL), hour), signal)
  } catch (thrown) {
    const cause = toAdmissionError(thrown, 'GenerateMac')
    throw unavailable(`the sealing key cannot be derived; ${cause.message}`, cause)
  }
  if (mac.length !== MAC_BYTES) {
    throw unavailable(`KMS returned a MAC of ${mac.length} bytes, expected ${MAC_BYTES}`)
  }
  return mac
}

/** One secret of a ring: at least `MIN_SECRET_BYTES` random bytes. */
export interface RingSecret {
  kid: string
  secret: Uint8Array
}

/**
 * A key ring from secrets: the first seals, all of them open, so that a secret is replaced by
 * putting the new one in front and removing the old one when the last seal has expired. Keys are
 * derived by HKDF-SHA-256; the secrets are copied. Throws `CONFIG_INVALID` for an empty ring, a bad
 * or repeated key id and a secret that is too short.
 */
export function secretKeyRing(secrets: readonly RingSecret[], hash: HashPort): KeyRing {
  const errors = ringErrors(secrets)
  const [first] = secrets
  if (errors.length > 0 || first === undefined) {
    const listed = errors.map(({ path, message }) => `${path}: ${message}`).join('; ')
    throw new AdmissionError('CONFIG_INVALID', `the secrets of the seal: ${listed}`, { errors })
  }
  const ring = new Map(secrets.map(({ kid, secret }) => [kid, secret.slice() as Bytes]))
  const keys = new Map<string, MacKey>()

  async function find(kid: string): Promise<MacKey | undefined> {
    const known = keys.get(kid)
    const secret = ring.get(kid)
    if (known !== undefined || secret === undefined) return known
    const derived = macKey(deriveKey(kid, secret, hash), hash)
    keys.set(kid, derived)
    return derived
  }

  return {
    async current() {
      const key = await find(first.kid)
      if (key === undefined) throw unavailable(`the ring has no key ${first.kid}`)
      return { kid: first.kid, key }
    },
    find,
  }
}

function ringErrors(secrets: readonly RingSecret[]): Diagnostic[] {
  const errors: Diagnostic[] = []
  if (secrets.length === 0) errors.push({ path: '[0]', message: 'must be given' })
  const seen = new Set<string>()
  for (const [index, { kid, secret }] of secrets.entries()) {
    const path = `[${index}]`
    if (!KID.test(kid)) {
      errors.push({ path: `${path}.kid`, message: 'must be 1 to 32 characters of a-z 0-9 -' })
    } else if (seen.has(kid)) {
      errors.push({ path: `${path}.kid`, message: `occurs twice: ${kid}` })
    }
    seen.add(kid)
    if (secret.length < MIN_SECRET_BYTES) {
      const message = `has ${secret.length} bytes; at least ${MIN_SECRET_BYTES} are required`
      errors.push({ path: `${path}.secret`, message })
    }
  }
  return errors
}

function macKey(key: Bytes, hash: HashPort): MacKey {
  return { mac: (message) => hash.hmacSha256(key, message) }
}

/**
 * HKDF without a salt, for a key of one block (RFC 5869, section 2): two HMACs, where WebCrypto
 * would have to be loaded first. The key id is part of the derivation: a secret listed under two
 * ids gives two keys.
 */
function deriveKey(kid: string, secret: Bytes, hash: HashPort): Bytes {
  const extracted = hash.hmacSha256(new Uint8Array(MAC_BYTES), secret)
  return hash.hmacSha256(extracted, concat(utf8(`${LABEL}/${kid}`), Uint8Array.of(1)))
}

function unavailable(message: string, cause?: unknown): AdmissionError {
  return new AdmissionError('SEAL_KEY_UNAVAILABLE', message, { cause })
}
