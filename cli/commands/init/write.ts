import { appendFile, lstat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { isThere, makeFolder, missingFolders, removeAll } from '#cli/files/write.ts'
import { AdmissionError } from '#shared/errors.ts'
import { CONFIG_FILE, IGNORE_FILE } from './files.ts'

/** A file of a new project, with a path relative to the project. */
export interface NewFile {
  name: string
  text: string | Uint8Array
  mode?: number
}

/** Only the owner may read a file with this mode. */
export const SECRET_MODE = 0o600

/**
 * Writes all of the files or none, runs `save`, and appends `moreIgnored` to the existing .gitignore.
 * Throws `CommandError` with every file that already exists.
 */
export async function writeNew(
  folder: string,
  files: readonly NewFile[],
  moreIgnored?: string,
  save?: () => Promise<unknown>,
): Promise<void> {
  await assertNoneExist(folder, files)
  const ignoreFile = path.join(folder, IGNORE_FILE)
  if (moreIgnored !== undefined && !(await lstat(ignoreFile)).isFile()) {
    const message = `${ignoreFile} is not a regular file, so Git would not ignore the project's secrets; nothing was written`
    throw new CommandError(message)
  }
  const created: string[] = []
  try {
    for (const { name, text, mode = 0o644 } of files) {
      const file = path.join(folder, name)
      created.push(...(await missingFolders(path.dirname(file))))
      await makeFolder(path.dirname(file))
      await writeFile(file, text, { mode, flag: 'wx' })
      created.push(file)
    }
    await save?.()
    // The existing file may not end with a line break.
    if (moreIgnored !== undefined) await appendFile(ignoreFile, `\n${moreIgnored}`)
  } catch (thrown) {
    await removeAll(created)
    if (thrown instanceof AdmissionError) throw thrown
    const message = `cannot write to ${folder}: ${fileReason(thrown)}`
    throw new CommandError(message, { cause: thrown })
  }
}

async function assertNoneExist(folder: string, files: readonly NewFile[]): Promise<void> {
  const found: string[] = []
  for (const { name } of files) if (await isThere(path.join(folder, name))) found.push(name)
  if (found.length === 0) return
  const errors = found.map((name) => ({ path: path.join(folder, name), message: 'already exists' }))
  const message = found.includes(CONFIG_FILE)
    ? `${folder} already contains a project; nothing was written`
    : `files in ${folder} would be overwritten; nothing was written. Use a new folder, such as ${path.join(folder, 'admission')}`
  throw new CommandError(message, { errors })
}
