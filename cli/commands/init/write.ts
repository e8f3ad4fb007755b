import { appendFile, lstat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { isThere, makeFolder, missingFolders, removeAll } from '#cli/files/write.ts'
import { CONFIG_FILE, IGNORE_FILE } from './files.ts'

/** A file of a new project, named relative to it. */
export interface NewFile {
  name: string
  text: string
  mode?: number
}

/** Only its owner may read it. */
export const SECRET_MODE = 0o600

/**
 * Writes all of the files or none, and appends `moreIgnored` to the .gitignore that is there.
 * Throws `CommandError` with every file that is there already.
 */
export async function writeNew(
  folder: string,
  files: readonly NewFile[],
  moreIgnored?: string,
): Promise<void> {
  await assertFree(folder, files)
  const ignores = path.join(folder, IGNORE_FILE)
  if (moreIgnored !== undefined && !(await lstat(ignores)).isFile()) {
    const message = `${ignores} is no regular file, so git would not keep the project's secrets out; nothing was written`
    throw new CommandError(message)
  }
  const begun: string[] = []
  try {
    for (const { name, text, mode = 0o644 } of files) {
      const file = path.join(folder, name)
      begun.push(...(await missingFolders(path.dirname(file))))
      await makeFolder(path.dirname(file))
      await writeFile(file, text, { mode, flag: 'wx' })
      begun.push(file)
    }
    // The line break ends a last line that has none.
    if (moreIgnored !== undefined) await appendFile(ignores, `\n${moreIgnored}`)
  } catch (thrown) {
    await removeAll(begun)
    const message = `cannot write to ${folder}: ${fileReason(thrown)}`
    throw new CommandError(message, { cause: thrown })
  }
}

async function assertFree(folder: string, files: readonly NewFile[]): Promise<void> {
  const there: string[] = []
  for (const { name } of files) if (await isThere(path.join(folder, name))) there.push(name)
  if (there.length === 0) return
  const errors = there.map((name) => ({ path: path.join(folder, name), message: 'is there' }))
  throw new CommandError(refusalOf(folder, there), { errors })
}

function refusalOf(folder: string, there: readonly string[]): string {
  const nothing = 'nothing is written over, and nothing was written'
  if (there.includes(CONFIG_FILE)) return `${folder} has a project already; ${nothing}`
  return `${folder} has files of the same names; ${nothing}. Name a folder of its own, such as ${path.join(folder, 'admission')}`
}
