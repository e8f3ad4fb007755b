import { AdmissionError, type Diagnostic } from '../errors.ts'
import type { CredentialsPort, RegistryCredential } from '../ports.ts'
import { type DockerConfig, readDockerConfig } from './docker-config.ts'
import {
  compareSpecificity,
  type HostPattern,
  matchesHost,
  parseHostPattern,
} from './host-pattern.ts'

/** A credential and where it applies. */
export interface CredentialEntry {
  pattern: HostPattern
  credential: RegistryCredential
}

const NO_HELPERS = 'credential helpers are not run here; write the credential into auths'
const NO_HOST = 'not host[:port][/path], with * only inside the labels of the host'

/**
 * The credentials in the text of a Docker config. Throws `CONFIG_INVALID` as `toCredentials` does.
 *
 * @example parseDockerConfig('{"auths":{"registry.example":{"auth":"dTpw"}}}', 'regcred')
 */
export function parseDockerConfig(text: string, source: string): readonly CredentialEntry[] {
  return toCredentials(readDockerConfig(text), source)
}

/**
 * The credentials of a Docker config. Throws `CONFIG_INVALID` with every error that the kubelet
 * would refuse it for. What the kubelet passes over, keys that are no hosts and credential helpers,
 * is an error only if no credential is left, since the config was then given in vain.
 */
export function toCredentials(
  config: DockerConfig | string,
  source: string,
): readonly CredentialEntry[] {
  if (typeof config === 'string') throw invalid([{ path: source, message: config }])
  const credentials: CredentialEntry[] = []
  const errors: Diagnostic[] = []
  const unused = config.helpers.map((name) => ({ path: `${source}.${name}`, message: NO_HELPERS }))
  for (const { address, login, token, error } of config.entries) {
    const credential = token ?? login
    const pattern = parseHostPattern(address)
    // What stands before an `@` may be a password.
    const path = `${source}${config.prefix}[${JSON.stringify(address.split('@').at(-1))}]`
    if (credential && pattern) credentials.push({ pattern, credential })
    else if (credential) unused.push({ path, message: NO_HOST })
    else if (error) errors.push({ path, message: error })
  }
  if (credentials.length === 0) errors.push(...unused)
  if (errors.length > 0) throw invalid(errors)
  return credentials
}

function invalid(errors: readonly Diagnostic[]): AdmissionError {
  const list = errors.map(({ path, message }) => `${path}: ${message}`).join('; ')
  return new AdmissionError('CONFIG_INVALID', list, { errors })
}

/**
 * Looks a credential up among the entries. The most specific pattern that covers host and
 * repository wins: the longest path, then the one with fewest `*`, then the one given first. Docker
 * Hub's login also serves `registry.hub.docker.com`, unless that name has its own.
 */
export function credentialsFrom(entries: readonly CredentialEntry[]): CredentialsPort {
  const find = createEntryFinder(entries)
  return async (host, repository) => find(host, repository)?.credential
}

/** Finds the entry that `credentialsFrom` would use. */
export function createEntryFinder<Entry extends { pattern: HostPattern }>(
  entries: readonly Entry[],
): (host: string, repository: string) => Entry | undefined {
  const sorted = entries.toSorted((a, b) => compareSpecificity(a.pattern, b.pattern))
  const find = (host: string, repository: string) =>
    sorted.find(({ pattern }) => matchesHost(pattern, host, repository))
  return (host, repository) =>
    find(host, repository) ??
    (host === 'registry.hub.docker.com' ? find('docker.io', repository) : undefined)
}
