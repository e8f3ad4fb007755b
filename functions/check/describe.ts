import { BUILD } from '#functions/adapters/build.ts'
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
import { listTrusted, type Trusted } from '#shared/deployment/trusted.ts'
import { withTimeout } from '#shared/timeout.ts'
import manifest from '../../package.json' with { type: 'json' }

/** The time for the sealing key, milliseconds. A version must describe itself while its key service is down. */
const SEALING_KEY_TIMEOUT_MS = 5000

/** No seal is made of a text that starts like this, so its MAC vouches for nothing. */
const FINGERPRINT_LABEL = 'countersign.dev/variable/fingerprint'

/** A key in KMS gives another sealing key each hour, and two versions must use the same one. */
const FIXED_TIME = 0

/** Answers the question `trusted` of `deploy`. Only for callers that the platform has authenticated. */
export async function describeVersion(
  deployment: Deployment,
  platform: Platform,
): Promise<{ trusted: Trusted[]; description: Description }> {
  const { hash } = platform
  const code = { version: manifest.version, build: BUILD }
  const variables = await fingerprintVariables(deployment.config, platform).catch(() => undefined)
  return {
    trusted: listTrusted(deployment, hash),
    description: { ...describeDeployment(deployment, code, hash), variables },
  }
}

/**
 * Shows that a password has changed. The fingerprint is a MAC, so nobody can test guesses against
 * it. Stored secrets have none, because all versions read the same value.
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
