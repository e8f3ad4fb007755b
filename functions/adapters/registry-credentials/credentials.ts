import type { Config, CredentialSource } from '#functions/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { CredentialsPort, RegistryCredential } from '#shared/ports.ts'
import {
  type CredentialEntry,
  credentialsFrom,
  parseDockerConfig,
} from '#shared/registry/credentials.ts'
import { parseHostPattern } from '#shared/registry/host-pattern.ts'
import type { CredentialNames, CredentialProvider } from '#shared/registry/types.ts'
import { getFetch, type Platform, readSecret } from '../ports.ts'
import { CredentialCache, type ExpiringCredential } from './cache.ts'
import { createCloudCall } from './cloud.ts'
import { findEcrApi, isHostOf } from './hosts.ts'

export interface ConfiguredCredentials {
  /** The default look-up: host entries and docker configs first, then providers. */
  credentials: CredentialsPort
  /** Only the credentials that a policy names, Secrets first. Other hosts are used anonymously. */
  credentialsFor(names: CredentialNames): CredentialsPort
  /** Registry host → other hosts its token service may be at. */
  tokenHosts: Readonly<Record<string, readonly string[]>>
}

type StaticSource = Extract<CredentialSource, { kind: 'basic' | 'docker-config' }>
type ProviderSource = Exclude<CredentialSource, StaticSource>

/** One provider of the config, and how it logs in to a registry of its own. */
interface Provider {
  source: ProviderSource
  login(host: string, signal: AbortSignal): Promise<RegistryCredential | undefined>
}

/**
 * The credentials of one instance. Static credentials are read immediately and throw
 * `CONFIG_INVALID` if missing or invalid. Secrets and providers are read on demand, so their errors
 * fail only the calls that need them.
 */
export function createRegistryCredentials(
  { credentials, secrets = [] }: Config['registries'],
  platform: Platform,
): ConfiguredCredentials {
  const { env } = platform
  const fixed = credentials.filter(isStatic)
  const keychain = credentialsFrom(fixed.flatMap((source) => getEntries(source, env)))
  const providers = createProviders(credentials.filter(isProvider), platform)
  const secretNamed = (name: string): readonly CredentialEntry[] => {
    const found = secrets.find((secret) => secret.name === name)
    if (found === undefined) throw missing(`registries.secrets has no ${JSON.stringify(name)}`)
    return docker(found.dockerConfigEnv, env)
  }
  const providerNamed = (name: CredentialProvider): CredentialsPort => {
    if (name === 'default') return keychain
    const own = providers.filter(({ source }) => source.kind === name)
    if (own.length === 0) throw missing(`registries.credentials has no provider ${name}`)
    return toCredentialPort(own)
  }
  return {
    credentials: chainPorts(() => [keychain, toCredentialPort(providers)]),
    credentialsFor: (names) =>
      chainPorts(() => [
        credentialsFrom(names.secrets.flatMap(secretNamed)),
        ...names.providers.map(providerNamed),
      ]),
    tokenHosts: Object.fromEntries(fixed.flatMap(getTokenHost)),
  }
}

/** Tries ports in order. They are created on first use, so a missing one fails only those calls. */
function chainPorts(make: () => readonly CredentialsPort[]): CredentialsPort {
  let ports: readonly CredentialsPort[] | undefined
  return async (host, repository, signal) => {
    ports ??= make()
    for (const port of ports) {
      const found = await port(host, repository, signal)
      if (found !== undefined) return found
    }
    return undefined
  }
}

/**
 * Logs in through the provider that operates the registry, preferring an entry that lists the host.
 * No other provider is tried if it fails.
 */
function toCredentialPort(providers: readonly Provider[]): CredentialsPort {
  return async (host, _repository, signal) => {
    const name = host.toLowerCase()
    const own = providers.filter(({ source }) => isHostOf(source.kind, name))
    const provider =
      own.find(({ source }) => source.hosts?.includes(name)) ??
      own.find(({ source }) => source.hosts === undefined)
    return provider?.login(name, signal)
  }
}

/** Provider modules are imported lazily, so deployments load only those they use. */
function createProviders(sources: readonly ProviderSource[], platform: Platform): Provider[] {
  const { env, log, now = Date.now } = platform
  const cache = new CredentialCache(now)
  const call = createCloudCall({ fetch: getFetch(platform), now })
  const warned = new Set<string>()
  // ECR Public shows the same content to everyone. Credentials only raise the rate limit.
  const anonymousAt = (host: string) => (thrown: unknown) => {
    if (!(thrown instanceof AdmissionError) || thrown.code === 'DEADLINE_EXCEEDED') throw thrown
    if (!warned.has(host)) log({ level: 'warn', event: 'anonymous', host, reason: thrown.message })
    warned.add(host)
    return undefined
  }
  return sources.map((source, index) => ({
    source,
    async login(host, signal) {
      const cached = (key: string, obtain: () => Promise<ExpiringCredential>) =>
        cache.get(`${index} ${key}`, signal, obtain)
      switch (source.kind) {
        case 'github':
          return basic('countersign', readSecret(env, source.tokenEnv))
        case 'amazon': {
          const api = findEcrApi(host)
          if (api === undefined) return undefined
          const { getAmazonCredentials } = await import('./amazon.ts')
          // One token works for every account.
          const login = cached(JSON.stringify(api), () =>
            getAmazonCredentials(api, platform, signal),
          )
          return api.service === 'ecr-public' ? login.catch(anonymousAt(host)) : login
        }
        case 'google': {
          const { getGoogleCredentials } = await import('./google.ts')
          const variable = source.serviceAccountKeyEnv
          const key = readSecret(env, variable)
          return cached('', () => getGoogleCredentials({ call, now, key, variable }, signal))
        }
        case 'azure': {
          const { getAzureCredentials, getEntraToken } = await import('./azure.ts')
          const options = {
            call,
            now,
            tenant: readSecret(env, source.tenantEnv),
            clientId: readSecret(env, source.clientIdEnv),
            clientSecret: readSecret(env, source.clientSecretEnv),
          }
          const directory = () => cached('', () => getEntraToken(options, signal))
          return cached(host, () => getAzureCredentials(host, options, directory, signal))
        }
      }
    },
  }))
}

function getEntries(source: StaticSource, env: Platform['env']): readonly CredentialEntry[] {
  if (source.kind === 'docker-config') return docker(source.dockerConfigEnv, env)
  const pattern = parseHostPattern(source.host)
  if (pattern === undefined) throw missing(`registries.credentials: no host: ${source.host}`)
  const username = readSecret(env, source.usernameEnv)
  const password = readSecret(env, source.passwordEnv)
  return [{ pattern, credential: basic(username, password) }]
}

function docker(variable: string, env: Platform['env']): readonly CredentialEntry[] {
  return parseDockerConfig(readSecret(env, variable), variable)
}

function getTokenHost(source: StaticSource): [string, string[]][] {
  return source.kind === 'basic' && source.tokenHost !== undefined
    ? [[source.host, [source.tokenHost]]]
    : []
}

function basic(username: string, password: string): RegistryCredential {
  return { kind: 'basic', username, password }
}

function isStatic(source: CredentialSource): source is StaticSource {
  return source.kind === 'basic' || source.kind === 'docker-config'
}

function isProvider(source: CredentialSource): source is ProviderSource {
  return !isStatic(source)
}

function missing(what: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', what)
}
