import { randomBytes } from 'node:crypto'
import { SECRETS_FILE } from '#cli/common/variable-files.ts'
import { SECRET_MODE } from '#cli/files/write.ts'
import { SEAL_VARIABLE } from './files.ts'
import type { NewFile } from './write.ts'

export function createJsonFile(name: string, value: object): NewFile {
  return { name, text: `${JSON.stringify(value, null, 2)}\n` }
}

/** This file holds environment variables for the functions, as `NAME=value` lines. */

/** Creates the secrets file with a new sealing key. */
export function createSecretsFile(): NewFile {
  const text = `${SEAL_VARIABLE}=${randomBytes(32).toString('base64')}\n`
  return { name: SECRETS_FILE, text, mode: SECRET_MODE }
}
