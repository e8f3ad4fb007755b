import type { Config, CredentialSource } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { CredentialsPort, RegistryCredential } from '#shared/ports.ts'
import type { CredentialNames, CredentialProvider } from '#shared/registry/types.ts'
import { CredentialCache, type ExpiringCredential } from '../login/cache.ts'
import { createCloudCall } from '../login/call.ts'
import { REGISTRY_LOGIN_CODES } from '../login/codes.ts'
import { getFetch, type Platform } from '../ports.ts'
import { readVariable } from '../variables.ts'
import { findEcrApi, isHostOf } from './hosts.ts'
import {
  basic,
  checkEnvironment,
  createKeychain,
  type Lookup,
  type Read,
  type StaticSource,
} from './keychain.ts'

export interface ConfiguredCredentials {
  /** The default look-up: host entries and docker configs first, then providers. */
  credentials: CredentialsPort
  /** Only the credentials that a policy names, Secrets first. Other hosts are used anonymously. */
  credentialsFor(names: CredentialNames): CredentialsPort
  /** Registry host → other hosts its token service may be at. */
  tokenHosts: Readonly<Record<string, readonly string[]>>
}

type ProviderSource = Exclude<CredentialSource, StaticSource>

/** One provider of the config, and how it logs in to a registry of its own. */
interface Provider {
  source: ProviderSource
  login(host: string, signal: AbortSignal, read: Read): Promise<RegistryCredential | undefined>
}

/**
 * The credentials of one instance. Static credentials in the environment are read immediately and
 * throw `CONFIG_INVALID` if missing or invalid. All others are read on demand, so their errors fail
 * only the calls that need them.
 */
export function createRegistryCredentials(
  { credentials, secrets = [] }: Config['registries'],
  platform: Platform,
): ConfiguredCredentials {
  const fixed = credentials.filter(isStatic)
  checkEnvironment(fixed, platform)
  const keychain = createKeychain(fixed)
  const providers = createProviders(credentials.filter(isProvider), platform)
  const secretNamed = (name: string): StaticSource => {
    const found = secrets.find((secret) => secret.name === name)
    if (found === undefined) throw missing(`registries.secrets has no ${JSON.stringify(name)}`)
    return { kind: 'docker-config', dockerConfigEnv: found.dockerConfigEnv }
  }
  const providerNamed = (name: CredentialProvider): Lookup => {
    if (name === 'default') return keychain
    const own = providers.filter(({ source }) => source.kind === name)
    if (own.length === 0) throw missing(`registries.credentials has no provider ${name}`)
    return toLookup(own)
  }
  return {
    credentials: toPort(platform, () => [keychain, toLookup(providers)]),
    credentialsFor: (names) =>
      toPort(platform, () => [
        createKeychain(names.secrets.map(secretNamed)),
        ...names.providers.map(providerNamed),
      ]),
    tokenHosts: Object.fromEntries(fixed.flatMap(getTokenHost)),
  }
}

/** Tries look-ups in order. They are created on first use, so a missing one fails only those calls. */
function toPort(platform: Platform, make: () => readonly Lookup[]): CredentialsPort {
  let lookups: readonly Lookup[] | undefined
  const create =
    (wasRefused: boolean): CredentialsPort =>
    async (host, repository, signal) => {
      lookups ??= make()
      const read = (name: string) => readVariable(platform, name, signal, wasRefused)
      for (const lookUp of lookups) {
        const found = await lookUp({ host, repository, signal, read })
        if (found !== undefined) return found
      }
      return undefined
    }
  return Object.assign(create(false), platform.secrets && { reread: create(true) })
}

/**
 * Logs in through the provider that operates the registry, preferring an entry that lists the host.
 * No other provider is tried if it fails.
 */
function toLookup(providers: readonly Provider[]): Lookup {
  return async ({ host, signal, read }) => {
    const name = host.toLowerCase()
    const own = providers.filter(({ source }) =>
      isHostOf(source.kind, name, 'cloud' in source ? source.cloud : undefined),
    )
    const provider =
      own.find(({ source }) => source.hosts?.includes(name)) ??
      own.find(({ source }) => source.hosts === undefined)
    return provider?.login(name, signal, read)
  }
}

/** Provider modules are imported lazily, so deployments load only those they use. */
function createProviders(sources: readonly ProviderSource[], platform: Platform): Provider[] {
  const { log, now = Date.now } = platform
  const cache = new CredentialCache(now, platform.sharesQuestions)
  const codes = REGISTRY_LOGIN_CODES
  const call = createCloudCall({ fetch: getFetch(platform), now, codes })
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
    async login(host, signal, read) {
      // A key includes the secret, so that a rotated one gets new tokens and no old refusal.
      const cached = (key: string, obtain: () => Promise<ExpiringCredential>) =>
        cache.get(`${index} ${key}`, signal, obtain)
      switch (source.kind) {
        case 'github':
          return basic('countersign', await read(source.tokenEnv))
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
          const { logInToGoogle } = await import('../google/login.ts')
          const request = { use: 'registry', platform, cache, read, signal } as const
          return basic('oauth2accesstoken', (await logInToGoogle(source, request)).token)
        }
        case 'azure': {
          const { getAzureCredentials } = await import('./azure.ts')
          return getAzureCredentials(host, source, {
            call,
            codes,
            now,
            platform,
            signal,
            read,
            cached,
          })
        }
      }
    },
  }))
}

function getTokenHost(source: StaticSource): [string, string[]][] {
  return source.kind === 'basic' && source.tokenHost !== undefined
    ? [[source.host, [source.tokenHost]]]
    : []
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
