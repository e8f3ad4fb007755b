import { homedir } from 'node:os'
import path from 'node:path'
import { readTextIfThere } from '#cli/files/read.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import { credentialsFrom, toCredentials } from '#shared/registry/credentials.ts'
import { readDockerConfig } from '#shared/registry/docker-config.ts'

export interface DockerCredentials {
  credentials: CredentialsPort
  notes: readonly string[]
}

const ANONYMOUS: DockerCredentials = { credentials: async () => undefined, notes: [] }

export function dockerConfigFile(env: Readonly<Record<string, string | undefined>>): string {
  return path.join(env.DOCKER_CONFIG ?? path.join(env.HOME ?? homedir(), '.docker'), 'config.json')
}

/**
 * Reads `$DOCKER_CONFIG/config.json` or `~/.docker/config.json`; access is anonymous if the file is
 * missing. Credential helpers are not run, and produce a note. Throws `CONFIG_INVALID` if the file
 * is malformed.
 */
export async function readDockerCredentials(
  env: Readonly<Record<string, string | undefined>>,
  file = dockerConfigFile(env),
): Promise<DockerCredentials> {
  const text = await readTextIfThere(file)
  if (text === undefined) return ANONYMOUS
  const config = readDockerConfig(text)
  const hasHelpers = typeof config !== 'string' && config.helpers.length > 0
  const entries = toCredentials(hasHelpers ? { ...config, helpers: [] } : config, file)
  const notes = hasHelpers
    ? [`${file}: credential helpers are not run; only its auths are used`]
    : []
  return { credentials: credentialsFrom(entries), notes }
}
