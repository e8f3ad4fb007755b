import { randomUUID } from 'node:crypto'
import {
  chmodSync,
  constants,
  readFileSync,
  renameSync,
  type Stats,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { access, chmod, chown, readlink, realpath, rmdir, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { AdmissionError } from '#shared/errors.ts'
import { decodeLeniently } from './encoding.ts'
import { fileReason } from './file-reason.ts'
import { makeFolder, missingFolders, removeAll } from './folders.ts'
import { isStream } from './paths.ts'

export interface NewContent {
  file: string
  content: string | Uint8Array | Iterable<string>
  /**
   * The file's bytes or its text from `readTextIfThere`, or null if the command has found none.
   * Without it, the content replaces whatever is there, as a report does.
   */
  replaces?: string | Uint8Array | null | undefined
  /** Defaults to the existing file's mode. */
  mode?: number | undefined
  /** The mode of the folders that have to be created. */
  folderMode?: number
  /** Acts as a shell's `>` does: it refuses a missing folder and a read-only file. */
  isRedirect?: boolean
}

/** A file that is ready to be replaced. */
interface Staged extends NewContent {
  /** The path with all links resolved. */
  real: string
  /** The new content beside the file. Undefined where the folder takes no new file. */
  copy: string | undefined
}

/** The file is not what the command has read. */
export class ChangedFileError extends AdmissionError {
  constructor(file: string, isNew = false) {
    const what = isNew ? 'it was created meanwhile' : 'it has changed since it was read'
    super('CONFIG_INVALID', `will not write ${file}: ${what}. Run the command again`)
  }
}

/** Only the owner may read a file with this mode. */
export const SECRET_MODE = 0o600
const FILE_MODE = 0o644
const REDIRECT_MODE = 0o666

/** The errors of a folder that is not writable, and of a file that is a mount point. */
const ONLY_IN_PLACE = ['EACCES', 'EPERM', 'EROFS', 'EBUSY', 'EXDEV']

/** `/dev/stdout` leads into such a folder. */
const DESCRIPTORS = /^\/(dev|proc\/\d+(\/task\/\d+)?)\/fd$/

/**
 * The one function that writes users' files. Each is written whole or not at all, and none is
 * replaced until all are staged and found unchanged. They are then replaced in the given order.
 * Links stay, and a pipe or a device is written into. Throws `ChangedFileError`, or else
 * `CONFIG_INVALID` naming the file that cannot be written.
 */
export async function writeWhole(files: readonly NewContent[]): Promise<void> {
  const staged: Staged[] = []
  const copies: string[] = []
  const folders: string[] = []
  let at = ''
  // This does not yield, so that an editor, which takes no lock, has the least time to save.
  const commit = () => {
    for (const step of [refuseChanged, replace]) {
      for (const each of staged) {
        at = each.file
        step(each)
      }
    }
  }
  try {
    for (const each of files) {
      at = each.file
      if (!each.isRedirect) {
        folders.push(...(await missingFolders(path.dirname(at))))
        await makeFolder(path.dirname(at), each.folderMode)
      }
      const target = await findTarget(at)
      if (target === undefined) await writeFile(at, each.content, { flag: 'a' })
      else staged.push({ ...each, real: target.real, copy: await stage(each, target, copies) })
    }
    const edited = staged.filter(({ replaces }) => replaces !== undefined)
    if (edited.length === 0) return commit()
    const { withLocks } = await import('./lock.ts')
    await withLocks(
      edited.map(({ real }) => path.dirname(real)),
      commit,
    )
  } catch (thrown) {
    await removeAll(copies.splice(0))
    // Only empty folders go, because another command may have written into one.
    for (const folder of folders.reverse()) await rmdir(folder).catch(() => undefined)
    // The content's own errors, such as an interruption, are not about the file.
    if (thrown instanceof AdmissionError || getCode(thrown) === '') throw thrown
    throw new AdmissionError('CONFIG_INVALID', `cannot write ${at}: ${fileReason(thrown)}`, {
      cause: thrown,
    })
  } finally {
    await removeAll(copies)
  }
}

interface Target {
  real: string
  there: Stats | undefined
}

/** Follows links, also dangling ones. Returns undefined for a pipe, a device or an open descriptor. */
async function findTarget(file: string): Promise<Target | undefined> {
  // This also refuses a loop of links.
  const there = await stat(file).catch((thrown: unknown) => {
    if (getCode(thrown) !== 'ENOENT') throw thrown
    return undefined
  })
  if (there?.isDirectory() || /(^|\/)$/.test(file))
    throw Object.assign(new Error(file), { code: 'EISDIR' })
  if (isStream(there)) return undefined
  for (let at = file; ;) {
    const folder = await realpath(path.dirname(at))
    if (DESCRIPTORS.test(folder)) return undefined
    const real = path.join(folder, path.basename(at))
    const link = await readlink(real).catch(() => undefined)
    if (link === undefined) return { real, there }
    // `path.join` would resolve a `..` before the link in front of it.
    at = path.isAbsolute(link) ? link : folder + path.sep + link
  }
}

/** Writes the content beside the file, adds that copy to `copies`, and returns it. */
async function stage(
  { content, replaces, mode, isRedirect }: NewContent,
  { real, there }: Target,
  copies: string[],
): Promise<string | undefined> {
  if (there && isRedirect) await access(real, constants.W_OK)
  const wanted = mode ?? there?.mode ?? (isRedirect ? REDIRECT_MODE : FILE_MODE)
  // A killed command leaves the copy behind. No command loads a file of this name, and a project's
  // .gitignore has `*.token.*.tmp`, which keeps any secret in it out of Git.
  const kind = wanted & constants.S_IROTH ? '' : '.token'
  const copy = path.join(path.dirname(real), `.countersign${kind}.${randomUUID()}.tmp`)
  const inherited = mode === undefined ? there : undefined
  copies.push(copy)
  try {
    await writeFile(copy, content, {
      flag: 'wx',
      // The copy does not have the file's group yet.
      mode: inherited ? SECRET_MODE : wanted,
      // A power cut must not cost a user's work. New reports and downloads can be made again.
      flush: there !== undefined || replaces !== undefined,
    })
  } catch (thrown) {
    const isRefused = (thrown as NodeJS.ErrnoException).syscall === 'open'
    if (!(there && isRefused && ONLY_IN_PLACE.includes(getCode(thrown)))) throw thrown
    await access(real, constants.W_OK)
    return undefined
  }
  if (inherited) await copyAccess(inherited, copy)
  return copy
}

/** Copies owner and mode. A new file would get the umask and the current user, often root. */
async function copyAccess({ uid, gid, mode }: Stats, file: string): Promise<void> {
  // Only root may give a file away, and some file systems have neither owners nor modes.
  await chown(file, uid, gid)
    .catch(() => chown(file, -1, gid))
    .catch(() => undefined)
  await chmod(file, mode).catch(() => undefined)
}

function refuseChanged({ file, real, replaces }: Staged): void {
  if (replaces === undefined) return
  const now = statSync(real, { throwIfNoEntry: false }) && readFileSync(real)
  const isSame =
    typeof replaces === 'string'
      ? now !== undefined && decodeLeniently(now) === replaces
      : replaces === null
        ? now === undefined
        : now?.equals(replaces)
  if (!isSame) throw new ChangedFileError(file, replaces === null)
}

function replace(staged: Staged): void {
  const { real, copy, content } = staged
  if (copy === undefined) {
    const isBytes = content instanceof Uint8Array || typeof content === 'string'
    writeInPlace(staged, Buffer.from(isBytes ? content : [...content].join('')))
    return
  }
  try {
    renameSync(copy, real)
  } catch (thrown) {
    if (!ONLY_IN_PLACE.includes(getCode(thrown))) throw thrown
    writeInPlace(staged, readFileSync(copy))
  }
}

/** The file is not emptied first, so its old content can be put back even on a full disk. */
function writeInPlace({ real, mode }: Staged, bytes: Buffer): void {
  const old = readFileSync(real)
  const oldMode = statSync(real).mode & 0o777
  if (mode !== undefined && oldMode & ~mode) chmodSync(real, oldMode & mode)
  const put = (content: Buffer) => {
    writeFileSync(real, content, { flag: 'r+', flush: true })
    truncateSync(real, content.length)
  }
  try {
    put(bytes)
  } catch (thrown) {
    put(old)
    throw thrown
  }
}

function getCode(thrown: unknown): string {
  return (thrown as NodeJS.ErrnoException).code ?? ''
}
