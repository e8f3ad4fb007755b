import { getVariables, type Platform } from '#functions/adapters/ports.ts'
import {
  type ConfiguredCredentials,
  createRegistryCredentials,
} from '#functions/adapters/registry-credentials/credentials.ts'
import { readVariable, type SecretsPort } from '#functions/adapters/variables.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import type { SavedLogins } from './saved-logins.ts'

export interface LoginSources {
  /** It supplies the environment, and the variables that are stored in AWS. */
  platform: Platform
  saved: SavedLogins
  /** The user's own logins. */
  docker: CredentialsPort
  /** Called whenever a registry is read without the login that the config has for it. */
  onMissing?: (host: string, why: string) => void
}

/**
 * Offers the saved values as if they were stored in AWS. That keeps them out of the environment,
 * which credential helpers and the clouds' command lines inherit.
 */
export function toSecretsPort({ values, missing }: SavedLogins, platform: Platform): SecretsPort {
  return {
    has: (name) => values.has(name) || missing.has(name) || platform.secrets?.has(name) === true,
    async read(name, ...call) {
      const why = missing.get(name)
      if (why !== undefined) throw new AdmissionError('CONFIG_INVALID', why)
      return values.get(name) ?? readVariable(platform, name, ...call)
    },
  }
}

/** The config's logins, and then the user's. Throws `CONFIG_INVALID` for an invalid login. */
export function openRegistryLogins(
  { registries }: Config,
  { platform, saved, docker, onMissing }: LoginSources,
): ConfiguredCredentials {
  const own = { ...platform, secrets: toSecretsPort(saved, platform) }
  const credentials = registries.credentials.filter(
    (login) => !getVariables(login).some((name) => saved.missing.has(name)),
  )
  const all = createRegistryCredentials(registries, own)
  const complete = createRegistryCredentials({ ...registries, credentials }, own)
  const withFallback =
    (first: CredentialsPort, second: CredentialsPort): CredentialsPort =>
    async (...call) => {
      try {
        return (await first(...call)) ?? docker(...call)
      } catch (thrown) {
        if (!(thrown instanceof AdmissionError)) throw thrown
        const other = isMissing(thrown) ? await second(...call).catch(ignoreMissing) : undefined
        const found = other ?? (await docker(...call))
        if (found === undefined && !isMissing(thrown)) throw thrown
        onMissing?.(call[0], thrown.message)
        // A registry may hide a repository from another login, so its "not found" proves nothing.
        return found && { ...found, owner: 'user' }
      }
    }
  return {
    tokenHosts: complete.tokenHosts,
    credentials: withFallback(all.credentials, complete.credentials),
    credentialsFor: (names) =>
      withFallback(all.credentialsFor(names), complete.credentialsFor(names)),
  }
}

function isMissing({ code }: AdmissionError): boolean {
  return code === 'CONFIG_INVALID' || code === 'SECRET_UNAVAILABLE'
}

function ignoreMissing(thrown: unknown): undefined {
  if (thrown instanceof AdmissionError && isMissing(thrown)) return undefined
  throw thrown
}
