import { isHostOf, type LoginProvider } from '#functions/adapters/registry-credentials/hosts.ts'
import type { CredentialSource, SecretSource } from '#functions/deployment/config.ts'
import type { Fault } from '#shared/errors.ts'
import type { KnownRegistries } from '#shared/policy/document/credentials.ts'
import type { ConfigDocument } from './schema/root.ts'

type Entry = ConfigDocument['registries']['credentials'][number]

/** Converts a validated entry of `registries.credentials`. */
export function toSource(entry: Entry): CredentialSource {
  const { provider, ...fields } = entry
  const { host = '', usernameEnv = '', passwordEnv = '', tokenHost, dockerConfigEnv } = fields
  // `providerFaults` has checked that the entry has exactly its provider's fields.
  if (provider !== undefined) return { kind: provider, ...fields } as CredentialSource
  if (dockerConfigEnv !== undefined) return { kind: 'docker-config', dockerConfigEnv }
  const basic = { kind: 'basic', host, usernameEnv, passwordEnv } as const
  return tokenHost === undefined ? basic : { ...basic, tokenHost }
}

/** The required fields of each provider. `provider` and `hosts` are common to all. */
const FIELDS: Readonly<Record<LoginProvider, readonly string[]>> = {
  amazon: [],
  google: ['serviceAccountKeyEnv'],
  azure: ['tenantEnv', 'clientIdEnv', 'clientSecretEnv'],
  github: ['tokenEnv'],
}

/**
 * Checks unvalidated `registries.credentials` for missing or foreign provider fields, and for hosts
 * that the provider does not operate.
 */
export function providerFaults(entries: unknown): Fault[] {
  if (!Array.isArray(entries)) return []
  return entries.flatMap((entry: unknown, index) => {
    const fields: Record<string, unknown> = { ...Object(entry) }
    const { provider, hosts } = fields
    if (typeof provider !== 'string' || !isProvider(provider)) return []
    const at = `registries.credentials[${index}]`
    const known = ['provider', 'hosts', ...FIELDS[provider]]
    const fault = (where: string, message: string): Fault => ({ path: `${at}${where}`, message })
    const lacking = FIELDS[provider].filter((name) => !Object.hasOwn(fields, name))
    const foreign = Object.keys(fields).filter((name) => !known.includes(name))
    return [
      ...lacking.map((name) => fault(`.${name}`, `is required by provider: ${provider}`)),
      ...foreign.map((name) =>
        fault(`.${name}`, `is not for provider: ${provider}, which has ${known.join(', ')}`),
      ),
      ...(Array.isArray(hosts) ? hosts : []).flatMap((host: unknown, which) =>
        typeof host === 'string' && !isHostOf(provider, host)
          ? [fault(`.hosts[${which}]`, `is no registry of provider: ${provider}`)]
          : [],
      ),
    ]
  })
}

function isProvider(name: string): name is LoginProvider {
  return Object.hasOwn(FIELDS, name)
}

/** The secrets, providers and plain HTTP hosts that policies may refer to. */
export function knownRegistries(registries: {
  credentials: readonly CredentialSource[]
  secrets?: readonly SecretSource[]
  plainHttp: readonly string[]
}): KnownRegistries {
  const { credentials, secrets = [], plainHttp } = registries
  return {
    secrets: secrets.map(({ name }) => name),
    providers: credentials.map(({ kind }) =>
      kind === 'basic' || kind === 'docker-config' ? 'default' : kind,
    ),
    plainHttp,
  }
}
