import { homedir } from 'node:os'
import path from 'node:path'
import * as z from 'zod'
import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { type DockerCredentials, readDockerCredentials } from '#cli/common/logins/docker-config.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { basicHeader } from '#shared/registry/login.ts'
import { parseYaml } from '#shared/yaml.ts'

const LOGIN = z.object({ url: z.string(), username: z.string().min(1), password: z.string() })
const REPOSITORIES = z.object({ repositories: z.array(z.unknown()) })

/** The logins of `helm registry login`, and then those of `docker login`. */
export async function readRegistryLogins(env: Io['env']): Promise<DockerCredentials> {
  const file = env.HELM_REGISTRY_CONFIG || path.join(getHelmFolder(env), 'registry', 'config.json')
  const helm = await readDockerCredentials(env, file)
  const docker = await readDockerCredentials(env)
  return {
    credentials: async (...asked) =>
      (await helm.credentials(...asked)) ?? docker.credentials(...asked),
    notes: [...helm.notes, ...docker.notes],
  }
}

/** The `Authorization` header that `helm repo add` has left for exactly this repository. */
export async function readRepositoryLogin(
  env: Io['env'],
  repository: URL,
): Promise<string | undefined> {
  const file = env.HELM_REPOSITORY_CONFIG || path.join(getHelmFolder(env), 'repositories.yaml')
  const login = parseRepositories((await readTextIfThere(file)) ?? '', file)
    .flatMap((entry) => LOGIN.safeParse(entry).data ?? [])
    .find(({ url }) => URL.canParse(url) && toFolderUrl(url).href === repository.href)
  return login && basicHeader(login)
}

/** One spelling for a repository's URL, against which relative ones resolve. */
export function toFolderUrl(written: string | URL): URL {
  const url = new URL(written)
  url.pathname = url.pathname.replace(/\/*$/, '/')
  url.hash = ''
  return url
}

function parseRepositories(text: string, file: string): unknown[] {
  try {
    // A password of digits stays a string.
    const [value] = parseYaml(text, { keepsText: true, repeats: 'any' })
    return REPOSITORIES.safeParse(value).data?.repositories ?? []
  } catch {
    throw badInput(`${file} is not valid YAML: run helm repo list to see the error`)
  }
}

/** See https://helm.sh/docs/helm/helm/ for these defaults. */
function getHelmFolder(env: Io['env']): string {
  if (env.HELM_CONFIG_HOME) return env.HELM_CONFIG_HOME
  const inHome = process.platform === 'darwin' ? 'Library/Preferences' : '.config'
  const base = env.XDG_CONFIG_HOME || env.APPDATA || path.join(env.HOME ?? homedir(), inHome)
  return path.join(base, 'helm')
}
