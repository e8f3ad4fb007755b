import type { CredentialSource } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { RegistryCredential } from '#shared/ports.ts'
import {
  type CredentialEntry,
  createEntryFinder,
  parseDockerConfig,
} from '#shared/registry/credentials.ts'
import { type HostPattern, parseHostPattern } from '#shared/registry/host-pattern.ts'
import { readSecret, type VariablePlatform } from '../variables.ts'

export type StaticSource = Extract<CredentialSource, { kind: 'basic' | 'docker-config' }>
type BasicSource = Extract<StaticSource, { kind: 'basic' }>

/** Reads a variable for the request that asks. */
export type Read = (name: string) => Promise<string>

/** Finds the credential for a repository, or undefined if it has none. */
export type Lookup = (question: {
  host: string
  repository: string
  signal: AbortSignal
  read: Read
}) => Promise<RegistryCredential | undefined>

type Entry = CredentialEntry | { pattern: HostPattern; source: BasicSource }

/**
 * Looks up host entries and Docker configs. A host entry's variables are read only for its host. A
 * Docker config is read for any host, because only its contents say which it covers.
 */
export function createKeychain(sources: readonly StaticSource[]): Lookup {
  let last: { texts: string[]; find: ReturnType<typeof createEntryFinder<Entry>> } | undefined
  return async ({ host, repository, read }) => {
    const texts = await Promise.all(
      sources.map((source) => (source.kind === 'basic' ? '' : read(source.dockerConfigEnv))),
    )
    if (last === undefined || last.texts.some((text, at) => text !== texts[at])) {
      const entries = sources.flatMap((source, at) => getEntries(source, texts[at] ?? ''))
      last = { texts, find: createEntryFinder(entries) }
    }
    const entry = last.find(host, repository)
    if (entry === undefined || 'credential' in entry) return entry?.credential
    const { usernameEnv, passwordEnv } = entry.source
    return basic(...(await Promise.all([read(usernameEnv), read(passwordEnv)])))
  }
}

/** Throws `CONFIG_INVALID` if what these sources take from the environment is missing or invalid. */
export function checkEnvironment(
  sources: readonly StaticSource[],
  { env, secrets }: VariablePlatform,
): void {
  const isInEnvironment = (name: string) => !secrets?.has(name)
  for (const source of sources) {
    if (source.kind === 'basic') {
      getEntries(source, '')
      for (const name of [source.usernameEnv, source.passwordEnv].filter(isInEnvironment))
        readSecret(env, name)
    } else if (isInEnvironment(source.dockerConfigEnv)) {
      getEntries(source, readSecret(env, source.dockerConfigEnv))
    }
  }
}

function getEntries(source: StaticSource, dockerConfig: string): readonly Entry[] {
  if (source.kind === 'docker-config')
    return parseDockerConfig(dockerConfig, source.dockerConfigEnv)
  const pattern = parseHostPattern(source.host)
  if (pattern !== undefined) return [{ pattern, source }]
  throw new AdmissionError('CONFIG_INVALID', `registries.credentials: no host: ${source.host}`)
}

export function basic(username: string, password: string): RegistryCredential {
  return { kind: 'basic', username, password }
}
