import { realpath, stat } from 'node:fs/promises'
import path from 'node:path'
import { AdmissionError } from '#shared/errors.ts'

/**
 * Throws `CONFIG_INVALID` if an output is one of the inputs, or if two outputs are the same file.
 * Links and different spellings of a path are resolved first.
 */
export async function refuseOverwrite(
  outputs: readonly string[],
  inputs: readonly string[],
): Promise<void> {
  if (outputs.length === 0) return
  const read = new Set(await Promise.all(inputs.map(getIdentity)))
  const written = new Set<string>()
  for (const output of outputs) {
    const identity = await getIdentity(output)
    if (read.has(identity) && !(await isDevice(output)))
      throw refusal(output, 'it is also an input')
    if (written.has(identity)) throw refusal(output, 'it is named for two outputs')
    written.add(identity)
  }
}

/** A terminal is standard input and standard output at once, and writing to it replaces nothing. */
async function isDevice(file: string): Promise<boolean> {
  return (await stat(file).catch(() => undefined))?.isCharacterDevice() ?? false
}

function refusal(file: string, reason: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', `will not write ${file}: ${reason}`)
}

/** Equal for all paths of one file. One that does not exist yet is known by its folder and its name. */
async function getIdentity(file: string): Promise<string> {
  const found = await stat(file, { bigint: true }).catch(() => undefined)
  // Some network drives give every file the number 0.
  if (found) return found.ino === 0n ? realpath(file) : `${found.dev}:${found.ino}`
  const folder = path.dirname(file)
  return folder === file ? file : `${await getIdentity(folder)}/${path.basename(file)}`
}
