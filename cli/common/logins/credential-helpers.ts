import { execFile } from 'node:child_process'
import type { Io } from '#cli/common/io.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { AdmissionError } from '#shared/errors.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { isJsonObject, type JsonValue, parseJson } from '#shared/json.ts'
import { MAX_SECRET_BYTES, SIGNING_CALL_MS } from '#shared/limits/signing.ts'
import type { CredentialsPort, RegistryCredential } from '#shared/ports.ts'
import { dockerConfigFile, readDockerCredentials } from './docker-config.ts'

/** Docker keeps the login of Docker Hub under this name. */
const DOCKER_HUB = { host: 'registry-1.docker.io', server: 'https://index.docker.io/v1/' }

/** What every helper prints, with exit code 1, for a registry that it has no login for. */
const NOT_FOUND = 'credentials not found in native keychain'

/** Docker's credential helper, then the `auths` of its config. A helper that fails is reported. */
export async function loadDockerCredentials(
  io: Pick<Io, 'env' | 'signal'>,
  note: (text: string) => void,
): Promise<CredentialsPort> {
  const { credentials: written } = await readDockerCredentials(io.env)
  const helped = oncePerHost((host) =>
    getHelperCredential(host, io).catch((thrown: Error) => void note(thrown.message)),
  )
  return async (host, repository, signal) =>
    (await helped(host)) ?? written(host, repository, signal)
}

type LookUp = (host: string) => Promise<RegistryCredential | undefined>

/** Caches the lookup by host, because a helper may ask the user to unlock a keychain. */
export function oncePerHost(lookUp: LookUp): LookUp {
  const known = new Map<string, ReturnType<LookUp>>()
  return (host) => {
    const login = known.get(host) ?? lookUp(host)
    known.set(host, login)
    return login
  }
}

/**
 * The login that the Docker config's `credHelpers` or `credsStore` has for a registry, by the
 * protocol of https://github.com/docker/docker-credential-helpers. Undefined if there is no helper
 * or it has none. Throws `REGISTRY_UNAUTHORIZED` if it fails, without its output, which may hold
 * the secret.
 */
async function getHelperCredential(
  host: string,
  { env, signal }: Pick<Io, 'env' | 'signal'>,
): Promise<RegistryCredential | undefined> {
  const config = parseSecretJson((await readTextIfThere(dockerConfigFile(env))) ?? '')
  const server = host === DOCKER_HUB.host ? DOCKER_HUB.server : host
  const name = fieldAt(config, 'credHelpers', server) ?? fieldAt(config, 'credsStore')
  if (typeof name !== 'string' || name === '') return undefined
  const program = `docker-credential-${name}`
  const failed = (why: string) =>
    new AdmissionError('REGISTRY_UNAUTHORIZED', `${program}, asked for ${host}, ${why}`)
  if (!/^[\w.-]+$/.test(name)) throw failed('is not the name of a program')
  const { code, output } = await ask(program, server, { env, signal })
  if (code !== 0 && output.trim() === NOT_FOUND) return undefined
  if (code === 'ENOENT') throw failed('is not on the PATH')
  if (code !== 0) throw failed(code ? `failed (${code}); run it to see why` : 'timed out')
  const response = parseSecretJson(output)
  if (!isJsonObject(response)) throw failed('returned no credentials')
  const [username, secret] = [fieldAt(response, 'Username'), fieldAt(response, 'Secret')]
  if (typeof username !== 'string' || typeof secret !== 'string' || secret === '') return undefined
  return username === '<token>'
    ? { kind: 'identity', token: secret }
    : { kind: 'basic', username, password: secret }
}

function ask(program: string, server: string, { env, signal }: Pick<Io, 'env' | 'signal'>) {
  return new Promise<{ code: string | number | null | undefined; output: string }>((resolve) => {
    const options = { env, signal, timeout: SIGNING_CALL_MS, maxBuffer: MAX_SECRET_BYTES }
    const child = execFile(program, ['get'], options, (error, output) =>
      resolve({ code: error === null ? 0 : error.code, output }),
    )
    // A helper may exit without reading its input. The exit code reports any failure.
    child.stdin?.on('error', () => undefined).end(server)
  })
}

/** Undefined for invalid JSON, whose error would quote the text. */
export function parseSecretJson(text: string): JsonValue | undefined {
  try {
    return parseJson(text)
  } catch {
    return undefined
  }
}
