import { homedir } from 'node:os'
import path from 'node:path'
import { readTextIfThere } from '#cli/files/read.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import { credentialsFrom, parseDockerConfig } from '#shared/registry/credentials.ts'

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
): Promise<DockerCredentials> {
  const file = dockerConfigFile(env)
  const text = await readTextIfThere(file)
  if (text === undefined) return ANONYMOUS
  const { rest, helpers } = withoutHelpers(text)
  const notes = helpers ? [`${file}: credential helpers are not run; only its auths are used`] : []
  return { credentials: credentialsFrom(parseDockerConfig(rest, file)), notes }
}

/** The config without its helpers and without the empty entries that mark hosts a helper serves. */
function withoutHelpers(text: string): { rest: string; helpers: boolean } {
  const config = parseObject(text)
  if (config === undefined || !('credsStore' in config || 'credHelpers' in config)) {
    return { rest: text, helpers: false }
  }
  const { auths } = config
  const filled = Object.entries(typeof auths === 'object' && auths !== null ? auths : {}).filter(
    ([, entry]) => typeof entry !== 'object' || entry === null || Object.keys(entry).length > 0,
  )
  return { rest: JSON.stringify({ auths: Object.fromEntries(filled) }), helpers: true }
}

/** Undefined for invalid JSON, which `parseDockerConfig` reports without quoting secrets. */
function parseObject(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? { ...value } : undefined
  } catch {
    return undefined
  }
}
