import { BUILD, VERSION } from '#functions/adapters/build.ts'
import {
  createKms,
  isStored,
  listAdmissionVariables,
  loadKeyRing,
  type Platform,
} from '#functions/adapters/ports.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { type Description, describeDeployment } from '#shared/deployment/description.ts'
import { createSnapshot, type Snapshot } from '#shared/deployment/snapshot/create.ts'
import { listTrusted, type Trusted } from '#shared/deployment/trusted.ts'
import { withTimeout } from '#shared/timeout.ts'

/** The time for the sealing key, milliseconds. A version must describe itself while its key service is down. */
const SEALING_KEY_TIMEOUT_MS = 5000

/** No seal's text starts with this label, so a fingerprint cannot be used to forge a seal. */
const FINGERPRINT_LABEL = 'countersign.dev/variable/fingerprint'

/**
 * The sealing key that is derived from KMS changes every hour. A fixed time gives two versions the
 * same key, so that their fingerprints can be compared.
 */
const FIXED_TIME = 0

/** Lambda refuses an answer of more than 6 MB. A larger one has no snapshot, which no check needs. */
const MAX_ANSWER_BYTES = 4_000_000

/**
 * Tells `deploy` what this version trusts, and which policies and clusters it has. Only for callers
 * that the platform has authenticated.
 */
export async function describeVersion(
  deployment: Deployment,
  platform: Platform,
): Promise<{ trusted: Trusted[]; description: Description; snapshot?: Snapshot }> {
  const { hash } = platform
  const code = { version: VERSION, build: BUILD }
  const variables = await fingerprintVariables(deployment.config, platform).catch(() => undefined)
  const answer = {
    trusted: listTrusted(deployment, hash),
    description: { ...describeDeployment(deployment, code, hash), variables },
  }
  const whole = { ...answer, snapshot: createSnapshot(deployment, hash) }
  return utf8(JSON.stringify(whole)).length > MAX_ANSWER_BYTES ? answer : whole
}

/**
 * Returns a fingerprint of each variable, by which `deploy` notices a changed password. It is a
 * MAC, so nobody can test guesses against it. Stored secrets get none, because all versions read
 * the same value.
 */
async function fingerprintVariables(config: Config, platform: Platform) {
  const { events: _, ...withoutSinks } = config
  const names = listAdmissionVariables(withoutSinks).filter((name) => !isStored(config, name))
  if (names.length === 0) return {}
  const { env } = platform
  const ring = loadKeyRing(config, platform, createKms(platform))
  const never = new AbortController().signal
  const { key } = await withTimeout(never, SEALING_KEY_TIMEOUT_MS, 'the sealing key', (signal) =>
    ring.current(FIXED_TIME, signal),
  )
  const fingerprint = (name: string) =>
    toHex(key.mac(utf8(JSON.stringify([FINGERPRINT_LABEL, name, env[name] ?? null])))).slice(0, 16)
  return Object.fromEntries(names.map((name) => [name, fingerprint(name)]))
}
