import { fromBase64 } from '#shared/bytes.ts'
import { isRecord, type JsonObject } from '#shared/json.ts'
import type { RegistryCredential } from '#shared/ports.ts'
import { type DockerEntry, readDockerConfig } from '#shared/registry/docker-config.ts'
import { type HostPattern, matchesHost, parseHostPattern } from '#shared/registry/host-pattern.ts'
import type { Repository } from '#shared/registry/types.ts'

/** The Docker config of one Secret, bytes: room for a dozen of the longest cloud credentials. */
const MAX_DOCKER_CONFIG_BYTES = 64 * 1024

/** The entries of one Secret. ECR has a host for each account and region, and some list them all. */
const MAX_ENTRIES = 200

/** The key of `data` by the type of the Secret. The kubelet reads no other type either. */
const DATA_KEYS: ReadonlyMap<unknown, string> = new Map([
  ['kubernetes.io/dockerconfigjson', '.dockerconfigjson'],
  ['kubernetes.io/dockercfg', '.dockercfg'],
])

/** One entry of a pull secret. */
export interface PullLogin {
  /** The name of the Secret. */
  secret: string
  /** Host and path, by which the kubelet orders entries. */
  key: string
  host: HostPattern
  /** Empty, or what `/repository` must start with. */
  path: string
  credential: RegistryCredential
}

/** The logins of a Secret, or why it has none. That text quotes nothing of the Secret. */
export function readLogins(name: string, { type, data }: JsonObject): PullLogin[] | string {
  const dataKey = DATA_KEYS.get(type)
  if (dataKey === undefined) return 'is not of type kubernetes.io/dockerconfigjson or dockercfg'
  const encoded = isRecord(data) ? data[dataKey] : undefined
  const bytes = typeof encoded === 'string' ? fromBase64(encoded) : undefined
  if (bytes !== undefined && bytes.length > MAX_DOCKER_CONFIG_BYTES)
    return `is larger than the limit of ${MAX_DOCKER_CONFIG_BYTES} bytes`
  // Like the kubelet, this decoder replaces bytes that are not UTF-8.
  const config = readDockerConfig(new TextDecoder().decode(bytes))
  if (typeof config === 'string') return 'holds no Docker config'
  const { entries } = config
  if (entries.length > MAX_ENTRIES) return `has more entries than the limit of ${MAX_ENTRIES}`
  const logins = entries.flatMap((entry) => toLogin(name, entry) ?? [])
  return logins.length > 0 ? logins : 'holds no user name and password'
}

/**
 * The logins for a repository in the kubelet's order: by key, descending, which puts longer paths
 * and exact hosts first, and then as their Secrets are listed.
 */
export function matchLogins(
  logins: readonly PullLogin[],
  { host, repository }: Repository,
): PullLogin[] {
  return logins
    .filter((each) => matchesHost(each.host, host, '') && `/${repository}`.startsWith(each.path))
    .sort((a, b) => (a.key > b.key ? -1 : Number(a.key < b.key)))
}

/** The kubelet ignores tokens, and compares paths as text: `/team` also covers `/team-b`. */
function toLogin(
  secret: string,
  { address, login: credential }: DockerEntry,
): PullLogin | undefined {
  const [, name = '', rest = ''] = /^(?:https?:\/\/)?([^/]*)(.*)$/s.exec(address) ?? []
  const host = parseHostPattern(name)
  if (host === undefined || credential === undefined) return undefined
  const path = rest.replace(/^\/v[12]\//, '/').replace(/^\/$/, '')
  return { secret, key: name + path, host, path, credential }
}
