import { type Bytes, fromBase64 } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { FetchPort, LogPort } from '#shared/ports.ts'
import type { RingSecret } from '#shared/seal/keyring.ts'
import type { SecretStore } from './secrets/store.ts'

/** Environment variables of a process, or bindings of a Worker: where secrets are looked up by name. */
export type EnvVars = Readonly<Record<string, unknown>>

/** The variables of the config's `secrets`. */
export interface SecretsPort {
  has(name: string): boolean
  /**
   * Throws `SECRET_UNAVAILABLE` or `DEADLINE_EXCEEDED`. `wasRefused` says that a service has just
   * refused the value, so that it is read again before it is due.
   */
  read(name: string, signal: AbortSignal, wasRefused?: boolean): Promise<string>
}

export interface VariablePlatform {
  env: EnvVars
  /** Added by `withSecrets`. */
  secrets?: SecretsPort
}

/** Adds the config's stored variables to a platform. Their code is loaded on first use. */
export function withSecrets<
  Platform extends VariablePlatform & { log: LogPort; fetch?: FetchPort; now?: () => number },
>(config: Config | undefined, platform: Platform): Platform {
  if (config?.secrets === undefined || platform.secrets !== undefined) return platform
  const stored = config.secrets
  const names = new Set(stored.variables.map(({ name }) => name))
  let store: SecretStore | undefined
  const load = async () => {
    const { SecretStore } = await import('./secrets/store.ts')
    store ??= new SecretStore(
      { secrets: stored, uses: config, groups: listGroups(config) },
      extended,
    )
    return store
  }
  const secrets: SecretsPort = {
    has: (name) => names.has(name),
    read: async (...call) => (store ?? (await load())).read(...call),
  }
  const extended = { ...platform, secrets }
  return extended
}

/** The variables of each login that has several, and those of the sealing secrets. */
function listGroups({ registries, kms, outcomes: { key } }: Config): string[][] {
  const sealing = key.kind === 'secrets' ? key.secrets.map(({ env }) => env) : []
  return [sealing, ...[...registries.credentials, kms.azure ?? {}].map(getVariables)]
}

/** The variables that an entry of the config names: each key that ends in `Env` holds one. */
export function getVariables(entry: object): string[] {
  const fields: [string, unknown][] = Object.entries(entry)
  return fields.flatMap(([key, value]) =>
    key.endsWith('Env') && typeof value === 'string' ? [value] : [],
  )
}

/**
 * The present value of a variable that the config names, wherever it is kept. Throws as
 * `readSecret` and `SecretsPort.read` do.
 */
export async function readVariable(
  { env, secrets }: VariablePlatform,
  name: string,
  signal: AbortSignal,
  wasRefused = false,
): Promise<string> {
  return secrets?.has(name) ? secrets.read(name, signal, wasRefused) : readSecret(env, name)
}

/** A secret in the environment. Throws `CONFIG_INVALID` when the variable is not set. */
export function readSecret(env: EnvVars, name: string): string {
  const value = Object.hasOwn(env, name) ? env[name] : undefined
  if (typeof value === 'string' && value.trim() !== '') return value.trim()
  throw new AdmissionError('CONFIG_INVALID', `variable ${name} is not set, but the config names it`)
}

/** Throws `CONFIG_INVALID` if the variable is not set or holds no base64. */
export function toSecret(kid: string, name: string, env: EnvVars): RingSecret {
  const secret: Bytes | undefined = fromBase64(readSecret(env, name))
  if (secret === undefined) {
    throw new AdmissionError('CONFIG_INVALID', `variable ${name} is not valid standard base64`)
  }
  return { kid, secret }
}
