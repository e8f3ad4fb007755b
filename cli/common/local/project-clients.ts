import {
  type LoginSources,
  openRegistryLogins,
  toSecretsPort,
} from '#cli/common/logins/registry-logins.ts'
import { ignoreSavedLogins } from '#cli/common/logins/saved-logins.ts'
import { findUnusableVariables } from '#cli/common/logins/stored-variables.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { findMissingVariables, getVariables, type Platform } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { Config } from '#shared/deployment/config.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import { createTestClients, type TestClientOptions, type TestClients } from './clients.ts'

interface ProjectOptions
  extends Pick<TestClientOptions, 'fetch' | 'env' | 'offline' | 'layouts' | 'getNaming'> {
  config: Config
  /** The user's logins, for a command that takes them even if the config's are complete. */
  docker?: CredentialsPort | undefined
  /** Without this, one missing variable makes a command use the user's logins alone. */
  logins?: Pick<LoginSources, 'saved' | 'onMissing'> | undefined
}

/** Clients with the logins of a config, and with the user's own if its variables cannot all be read. */
export async function createProjectClients(
  { logins, ...given }: ProjectOptions,
  isConfigured: boolean,
): Promise<TestClients> {
  const { config, env, fetch, offline } = given
  const options = { ...given, plainHttp: [], now: Date.now }
  if (offline) return createTestClients(options)
  const platform = withSecrets<Platform>(config, {
    env,
    fetch,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
  })
  const saved = logins?.saved ?? ignoreSavedLogins(config, env)
  const reasons = [...saved.missing.values(), ...describeOtherVariables(config, env)]
  const stored =
    logins || reasons.length === 0 ? config.registries.credentials.flatMap(getVariables) : []
  const [unusable] = await findUnusableVariables(stored, platform, new AbortController().signal)
  if (unusable) reasons.push(unusable.error.message)
  if (isConfigured && reasons.length === 0 && given.docker === undefined)
    return createTestClients({
      ...options,
      secrets: logins ? toSecretsPort(saved, platform) : platform.secrets,
    })
  const clients = await createTestClients({
    ...options,
    secrets: platform.secrets,
    usesDockerCredentials: true,
    addLogins: logins && ((docker) => openRegistryLogins(config, { ...logins, platform, docker })),
  })
  const where = logins ? 'where a login is missing' : 'for registries'
  const notes = reasons.map((why) => `${why}: using your Docker credentials ${where}`)
  return { ...clients, notes: [...notes, ...clients.notes] }
}

/** Names the unset variables of everything but registries, such as a key service's login. */
function describeOtherVariables(config: Config, env: ProjectOptions['env']): string[] {
  const registries = { ...config.registries, credentials: [], secrets: [] }
  const missing = findMissingVariables({ ...config, registries }, env)
  return missing.length === 0 ? [] : [`${missing.join(', ')} not set`]
}
