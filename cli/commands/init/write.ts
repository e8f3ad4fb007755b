import { lstat } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import { planRules } from '#cli/common/keep-from-git.ts'
import { isThere } from '#cli/files/folders.ts'
import { type NewContent, writeWhole } from '#cli/files/write.ts'
import { CONFIG_FILE, IGNORE_FILE } from './files.ts'

/** A file of a new project, with a path relative to the project. */
export interface NewFile {
  name: string
  text: string | Uint8Array
  mode?: number
}

/**
 * Writes all of the files and `others` or none, and adds `moreIgnored` to the existing .gitignore.
 * Throws `CommandError` with every file that already exists.
 */
export async function writeNew(
  folder: string,
  files: readonly NewFile[],
  moreIgnored?: string,
  others: readonly NewContent[] = [],
): Promise<void> {
  await assertNoneExist(folder, files)
  const ignoring = moreIgnored === undefined ? [] : await planIgnoreFile(folder, moreIgnored)
  const created = files.map(({ name, text, mode }) => ({
    file: path.join(folder, name),
    content: text,
    mode,
    replaces: null,
  }))
  // If the command is killed halfway, no secret is open to Git, and no config stands for a project.
  const getRank = ({ file }: NewContent) =>
    path.basename(file) === IGNORE_FILE ? 0 : file === path.join(folder, CONFIG_FILE) ? 2 : 1
  await writeWhole([...ignoring, ...created, ...others].toSorted((a, b) => getRank(a) - getRank(b)))
}

async function planIgnoreFile(folder: string, more: string): Promise<NewContent[]> {
  const file = path.join(folder, IGNORE_FILE)
  if (!(await lstat(file)).isFile()) {
    const message = `${file} is not a regular file, so Git would not ignore the project's secrets; nothing was written`
    throw new CommandError(message)
  }
  return planRules(file, `\n${more}`)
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
