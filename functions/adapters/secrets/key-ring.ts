import type { SecretName } from '#shared/deployment/config.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import type { HashPort } from '#shared/ports.ts'
import { secretKeyRing } from '#shared/seal/keyring.ts'
import type { KeyRing } from '#shared/seal/types.ts'
import { readVariable, toSecret, type VariablePlatform } from '../variables.ts'

/**
 * A key ring whose secrets can change under their IDs. The first one seals. A seal opens with any
 * of the values, whatever ID it has, so that two secrets can be swapped while instances still
 * disagree on which is first.
 */
export function createRotatingKeyRing(
  secrets: readonly SecretName[],
  platform: VariablePlatform & { hash: HashPort },
): KeyRing {
  const rings = new Map<string, { text: string; ring: KeyRing }>()

  /** The keys that one variable's present value gives, under each of the IDs. */
  async function load({ id, env: name }: SecretName, signal: AbortSignal): Promise<KeyRing> {
    try {
      const text = await readVariable(platform, name, signal)
      const known = rings.get(name)
      if (known?.text === text) return known.ring
      const { secret } = toSecret(id, name, { [name]: text })
      const ring = secretKeyRing(
        secrets.map((each) => ({ kid: each.id, secret })),
        platform.hash,
      )
      rings.set(name, { text, ring })
      return ring
    } catch (thrown) {
      const cause = toAdmissionError(thrown, 'reading the sealing key')
      const [first] = cause.errors
      const message = first === undefined ? cause.message : `variable ${name} ${first.message}`
      throw new AdmissionError('SEAL_KEY_UNAVAILABLE', message, { cause })
    }
  }

  return {
    async current(now, signal) {
      const [first] = secrets
      if (first === undefined) throw new TypeError('a key ring needs a secret')
      return (await load(first, signal)).current(now, signal)
    },
    async find(kid, now, signal) {
      // A forged ID must not cost a read.
      if (!secrets.some(({ id }) => id === kid)) return undefined
      const found = await Promise.all(
        secrets.map(async (each) => (await load(each, signal)).find(kid, now, signal)),
      )
      const [key, ...alternatives] = found.filter((each) => each !== undefined)
      return key && { ...key, alternatives }
    },
  }
}
