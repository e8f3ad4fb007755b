import { AdmissionError } from '#shared/errors.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import type { EnvVars } from '../variables.ts'
import { type GoogleCredentials, invalid, parseCredentials } from './credentials.ts'

/**
 * Application default credentials, as Google's SDKs find them, or gcloud's variable for a token.
 * Throws `CONFIG_INVALID` for credentials that are there but cannot be used.
 */
export async function findDefaultCredentials(env: EnvVars): Promise<GoogleCredentials | undefined> {
  const token = getVariable(env, 'CLOUDSDK_AUTH_ACCESS_TOKEN')
  if (token !== undefined) {
    if (/^[\x21-\x7e]+$/.test(token)) return { kind: 'token', token }
    throw invalid('variable CLOUDSDK_AUTH_ACCESS_TOKEN', 'has characters that no token has')
  }
  // Some tools put the JSON itself into this variable, so a message never shows its value.
  const named = getVariable(env, 'GOOGLE_APPLICATION_CREDENTIALS')
  if (named !== undefined) {
    const source = 'the file in GOOGLE_APPLICATION_CREDENTIALS'
    return parseCredentials(await readFile(named, source), source)
  }
  const folder = getGcloudFolder(env)
  const path = `${folder}/application_default_credentials.json`
  if (folder === undefined || !getFiles()?.existsSync(path)) return undefined
  return parseCredentials(await readFile(path, path), path)
}

/** Throws `CONFIG_INVALID`, with `what` as the name of the file. */
export async function readFile(path: string, what: string): Promise<string> {
  const files = getFiles()
  if (files === undefined) throw invalid(what, 'cannot be read: this platform has no files')
  try {
    return await files.promises.readFile(path, 'utf8')
  } catch (thrown) {
    const message = `${what} cannot be read${describeNetworkCode(thrown)}`
    throw new AdmissionError('CONFIG_INVALID', message)
  }
}

function getGcloudFolder(env: EnvVars): string | undefined {
  const [own, windows, home] = ['CLOUDSDK_CONFIG', 'APPDATA', 'HOME'].map((name) =>
    getVariable(env, name),
  )
  return own ?? (windows && `${windows}/gcloud`) ?? (home && `${home}/.config/gcloud`)
}

function getFiles() {
  return globalThis.process?.getBuiltinModule?.('node:fs')
}

export function getVariable(env: EnvVars, name: string): string | undefined {
  const value = env[name]
  return (typeof value === 'string' && value.trim()) || undefined
}
