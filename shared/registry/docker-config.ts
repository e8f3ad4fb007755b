import { isRecord } from '../json.ts'
import type { RegistryCredential } from '../ports.ts'
import { getMember } from './json-object.ts'

/** A Docker config, read as the kubelet reads a pull secret. */
export interface DockerConfig {
  /** `.auths`, or empty for the older `.dockercfg`, whose entries stand at the top. */
  prefix: string
  entries: readonly DockerEntry[]
  /** Those of `credHelpers` and `credsStore` that are set. */
  helpers: readonly string[]
}

/** One entry. An empty one has neither a login nor a token nor an error. */
export interface DockerEntry {
  /** The key, without what a URL has besides scheme, host and path. */
  address: string
  /** From `auth`, or else `username` and `password`. */
  login?: RegistryCredential | undefined
  /** From `registrytoken` or `identitytoken`, which Docker prefers and the kubelet ignores. */
  token?: RegistryCredential | undefined
  /** Why it is unusable. The text quotes nothing of the entry. */
  error?: string
}

type Fields = Record<string, unknown>

/**
 * Reads `config.json`, `.dockerconfigjson` or `.dockercfg`, or says why the text is none of them.
 *
 * @example readDockerConfig('{"auths":{"registry.example":{"auth":"dTpw"}}}')
 */
export function readDockerConfig(text: string): DockerConfig | string {
  const config = parseObject(text)
  if (config === undefined) return 'not a JSON object'
  const helpers = ['credHelpers', 'credsStore'].filter((name) => getMember(config, name))
  const auths = getMember(config, 'auths')
  if (auths !== undefined && !isRecord(auths)) return 'auths is not an object'
  // Without `auths`, what is no object is one of Docker's settings.
  const members = Object.entries(auths ?? config).filter(([, value]) => auths || isRecord(value))
  const entries = members.map(([key, value]) => ({ address: toAddress(key), ...readEntry(value) }))
  return { prefix: auths ? '.auths' : '', entries, helpers }
}

/** The kubelet parses a key as a URL, and uses its host and path. */
function toAddress(key: string): string {
  return key.replace(/^(https?:\/\/)?[^/?#]*@/, '$1').replace(/[?#][^@]*$/, '')
}

function readEntry(entry: unknown): Omit<DockerEntry, 'address'> {
  if (entry === null) return {}
  if (!isRecord(entry)) return { error: 'not an object' }
  const token = readToken(entry)
  const login = readLogin(entry)
  return typeof login === 'string' ? { token, error: login } : { token, login }
}

function readToken(entry: Fields): RegistryCredential | undefined {
  const [token, identity] = [getMember(entry, 'registrytoken'), getMember(entry, 'identitytoken')]
  if (token && typeof token === 'string') return { kind: 'token', token }
  if (identity && typeof identity === 'string') return { kind: 'identity', token: identity }
  return undefined
}

/** `<token>` is a user like any other here: OpenShift gives that name to every service account. */
function readLogin(entry: Fields): RegistryCredential | string | undefined {
  const [auth, username, password] = ['auth', 'username', 'password'].map(
    (name) => getMember(entry, name) ?? '',
  )
  if (typeof auth !== 'string') return 'auth is not a string'
  if (auth !== '') return readAuth(auth)
  return typeof username === 'string' && typeof password === 'string'
    ? toLogin(username, password)
    : 'username or password is not a string'
}

function toLogin(username: string, password: string): RegistryCredential | undefined {
  return username === '' && password === '' ? undefined : { kind: 'basic', username, password }
}

function readAuth(auth: string): RegistryCredential | string | undefined {
  const text = decodeAuth(auth)
  if (text === undefined) return 'auth is not base64'
  const colon = text.indexOf(':')
  if (colon < 0) return 'auth is not the base64 of username:password'
  // Docker pads some passwords with NUL.
  return toLogin(text.slice(0, colon), text.slice(colon + 1).replace(/\0+$/, ''))
}

/** Like the kubelet, `atob` skips line breaks, needs no padding and ignores spare bits. */
function decodeAuth(auth: string): string | undefined {
  try {
    return new TextDecoder().decode(Uint8Array.from(atob(auth), (char) => char.charCodeAt(0)))
  } catch {
    // The decoder's own message could quote the secret.
    return undefined
  }
}

function parseObject(text: string): Fields | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return isRecord(value) ? value : undefined
  } catch {
    // JSON.parse quotes the text around the error, which may be a secret.
    return undefined
  }
}
