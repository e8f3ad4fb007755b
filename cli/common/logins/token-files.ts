import { existsSync } from 'node:fs'
import { lstat, readdir, rm } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { planRules } from '#cli/common/keep-from-git.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { isThere } from '#cli/files/folders.ts'
import { readBytesIfThere, readText } from '#cli/files/read.ts'
import { type NewContent, SECRET_MODE, writeWhole } from '#cli/files/write.ts'
import { hashToken } from './token.ts'

// The tokens that are saved beside a config. `tokens/NAME.token` holds a cluster's latest, and
// `tokens/NAME_HASH.token` each one that it has replaced, which the cluster may still use.
// A project may also have stored `NAME.token` beside the config: a token, or a link to the latest.

const FOLDER = 'tokens'
const FOLDER_MODE = 0o700
/** So many digits of its hash name a replaced token: enough to find it in the config. */
const HASH_DIGITS = 12
const REPLACED_NAME = new RegExp(`^(.+)_[0-9a-f]{${HASH_DIGITS}}\\.token$`)

/** Longest input that is read for a token, bytes. */
export const MAX_TOKEN_INPUT_BYTES = 4096

/** The folder may be the user's own, so the rules name only our files and their unfinished copies. */
const IGNORE_RULES = '# The tokens of Countersign are secrets.\n*.token\n*.token.*.tmp\n'

export interface SavedToken {
  file: string
  token: string
  hash: string
}

/** The file of a cluster's latest token, whether or not it exists. */
export function getTokenFile(configFile: string, name: string): string {
  return path.join(path.dirname(configFile), FOLDER, `${name}.token`)
}

/** Writes the files of `planToken`, and returns that of the token. Throws `AdmissionError`. */
export async function saveToken(configFile: string, name: string, token: string): Promise<string> {
  await redoIfChanged(async () => writeWhole(await planToken(configFile, name, token)))
  return getTokenFile(configFile, name)
}

/**
 * Plans to save a cluster's token where only its owner reads it and Git ignores it. The token that
 * was there is kept. Throws `AdmissionError`.
 */
export async function planToken(
  configFile: string,
  name: string,
  token: string,
): Promise<NewContent[]> {
  const file = getTokenFile(configFile, name)
  const folder = path.dirname(file)
  const files = await planIgnoreFile(path.join(folder, '.gitignore'))
  const replaces = (await isThere(file)) ? ((await readBytesIfThere(file)) ?? null) : null
  const old = replaces && (await readSaved(file))
  if (old && old.token !== '' && old.token !== token) {
    const kept = path.join(folder, `${name}_${old.hash.slice(0, HASH_DIGITS)}.token`)
    files.push({ file: kept, content: `${old.token}\n`, mode: SECRET_MODE })
  }
  files.push({ file, content: `${token}\n`, mode: SECRET_MODE, replaces })
  return files.map((each) => ({ ...each, folderMode: FOLDER_MODE }))
}

async function planIgnoreFile(file: string): Promise<NewContent[]> {
  const found = await lstat(file).catch(() => undefined)
  if (found === undefined)
    return [{ file, content: `${IGNORE_RULES}/.gitignore\n`, replaces: null }]
  if (!found.isFile())
    throw new CommandError(`${file} is not a regular file, so Git would not ignore the token`)
  return planRules(file, IGNORE_RULES, (text) => {
    // The last rule that matches decides.
    const rules = text.split(/\r?\n/).filter((line) => line === '*.token' || line.startsWith('!'))
    return rules.at(-1) === '*.token'
  })
}

/**
 * A cluster's saved tokens, the latest first, whether or not the config lists them. A file that
 * cannot be read is reported to `warn`, since the command may not need it.
 */
export async function readSavedTokens(
  configFile: string,
  name: string,
  warn: (message: string) => void,
): Promise<SavedToken[]> {
  const saved: SavedToken[] = []
  for (const file of await listFiles(configFile, name)) {
    // The link beside the config may have outlived its target.
    if (file === getFileBeside(configFile, name) && !existsSync(file)) continue
    const each = await readSaved(file).catch((thrown: Error) => void warn(thrown.message))
    if (each && !saved.some(({ hash }) => hash === each.hash)) saved.push(each)
  }
  return saved
}

/** Deletes all saved tokens of a cluster. Throws `CommandError`. */
export async function removeTokens(configFile: string, name: string): Promise<void> {
  for (const file of await listFiles(configFile, name)) {
    await rm(file, { force: true }).catch((cause: unknown) => {
      throw new CommandError(`cannot delete ${file}: ${fileReason(cause)}`, { cause })
    })
  }
}

async function listFiles(configFile: string, name: string): Promise<string[]> {
  const latest = getTokenFile(configFile, name)
  const folder = path.dirname(latest)
  const replaced = (await readdir(folder).catch(() => []))
    .filter((each) => REPLACED_NAME.exec(each)?.[1] === name)
    .map((each) => path.join(folder, each))
  const beside = getFileBeside(configFile, name)
  const files: string[] = []
  for (const file of [latest, ...replaced, beside]) if (await isThere(file)) files.push(file)
  return files
}

function getFileBeside(configFile: string, name: string): string {
  return path.join(path.dirname(configFile), `${name}.token`)
}

async function readSaved(file: string): Promise<SavedToken> {
  const token = (await readText(file, 'CONFIG_INVALID', MAX_TOKEN_INPUT_BYTES)).text.trim()
  return { file, token, hash: await hashToken(token) }
}
