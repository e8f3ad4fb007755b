import type { CredentialSource, SecretSource } from '#shared/deployment/config.ts'
import type { KnownRegistries } from '#shared/policy/document/credentials.ts'
import type { ConfigDocument } from './schema/root.ts'

type Entry = ConfigDocument['registries']['credentials'][number]

export function toSource(entry: Entry): CredentialSource {
  const { provider, ...fields } = entry
  const { host = '', usernameEnv = '', passwordEnv = '', tokenHost, dockerConfigEnv } = fields
  // The schema has checked that the entry has exactly its provider's fields.
  if (provider !== undefined) return { kind: provider, ...fields } as CredentialSource
  if (dockerConfigEnv !== undefined) return { kind: 'docker-config', dockerConfigEnv }
  const basic = { kind: 'basic', host, usernameEnv, passwordEnv } as const
  return tokenHost === undefined ? basic : { ...basic, tokenHost }
}

/** The secrets, providers and plain HTTP hosts that policies may refer to. */
export function getKnownRegistries(registries: {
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
