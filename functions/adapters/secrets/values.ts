import { fromBase64 } from '#shared/bytes.ts'
import type { Config, StoredVariable } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { tryParseObject } from '#shared/json/try-parse.ts'
import { isRecord } from '#shared/json.ts'
import { parseDockerConfig } from '#shared/registry/credentials.ts'
import { MIN_SECRET_BYTES } from '#shared/seal/keyring.ts'
import { parseCredentials } from '../google/credentials.ts'
import { SecretError } from './source.ts'

/** The parts of the config that say what a variable is for. */
export type VariableUses = Pick<Config, 'outcomes' | 'registries' | 'kms'>

/** The value of a variable in the text of its source, or why the text has no usable one. */
export function parseValue(
  text: string,
  { name, key }: StoredVariable,
  uses: VariableUses,
): string | SecretError {
  try {
    const value = findValue(text, key)
    checkForm(name, value, uses)
    return value
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return new SecretError('invalid', thrown.message)
    throw thrown
  }
}

function findValue(text: string, key: string | undefined): string {
  const found = key === undefined ? text : findField(text, key)
  // A Docker config or a Google key is JSON itself, and need not be escaped.
  const value = isRecord(found) ? JSON.stringify(found) : found
  if (typeof value === 'string' && value.trim() !== '') return value.trim()
  const what = key === undefined ? 'it' : `its key ${JSON.stringify(key)}`
  const fault = typeof value === 'string' ? 'is empty' : 'is neither a string nor an object'
  throw new SecretError('invalid', `${what} ${fault}`)
}

function findField(text: string, key: string): unknown {
  const fields = tryParseObject(text)
  if (fields === undefined)
    throw new SecretError('invalid', 'it is not a JSON object, but the config names a key in it')
  if (Object.hasOwn(fields, key)) return fields[key]
  throw new SecretError('invalid', `it has no key ${JSON.stringify(key)}`)
}

/** Checks the values whose form is known: sealing secrets, Docker configs and Google's keys. */
function checkForm(name: string, value: string, { outcomes, registries, kms }: VariableUses): void {
  const { key } = outcomes
  const isSealing = key.kind === 'secrets' && key.secrets.some(({ env }) => env === name)
  if (isSealing && (fromBase64(value)?.length ?? 0) < MIN_SECRET_BYTES) {
    const message = `it must be at least ${MIN_SECRET_BYTES} bytes in base64: generate it with \`openssl rand -base64 ${MIN_SECRET_BYTES}\``
    throw new SecretError('invalid', message)
  }
  for (const login of [
    ...registries.credentials,
    ...(registries.secrets ?? []),
    kms.google ?? {},
  ]) {
    if ('dockerConfigEnv' in login && login.dockerConfigEnv === name) parseDockerConfig(value, name)
    if ('serviceAccountKeyEnv' in login && login.serviceAccountKeyEnv === name)
      parseCredentials(value, name)
  }
}
