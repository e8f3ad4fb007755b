import { existsSync, type FSWatcher, readdirSync, statSync, watch } from 'node:fs'
import path from 'node:path'
import { fileReason } from '#cli/files/file-reason.ts'
import { badInput } from './errors.ts'

/** Debounce interval, milliseconds: editors save a file in several steps. */
const SETTLE_MS = 100

/** These errors are ignored here, because reading the folder reports them. */
const UNREADABLE = ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP', 'ENAMETOOLONG']

type NameTest = (name: string) => boolean

/**
 * Waits for the first change to some files. Folders are watched, each by itself: editors replace a
 * file instead of writing into it, which a watch on the file sees only once.
 */
export class DiskWatch {
  readonly #folders = new Map<string, { watcher: FSWatcher; tests: NameTest[] }>()
  #timer: NodeJS.Timeout | undefined
  #failure: Error | undefined
  #settle: () => void = () => undefined
  readonly #settled = new Promise<void>((resolve) => {
    this.#settle = resolve
  })

  /** Watches one path, which need not exist yet. */
  file(file: string): void {
    const { dir, base } = path.parse(path.resolve(file))
    if (existsSync(dir)) this.#add(dir, (name) => name === base)
    else if (base !== '') this.file(dir)
  }

  /** Watches these files of a folder, and whether it gets a new subfolder. */
  folder(folder: string, wants: NameTest): void {
    this.#add(
      folder,
      (name) => wants(name) || (!name.startsWith('.') && isFolder(path.join(folder, name))),
    )
  }

  /** Watches a file, or these files at any depth of a folder. */
  tree(where: string, wants: NameTest): void {
    this.file(where)
    if (!isFolder(where)) return
    this.folder(where, wants)
    for (const name of getSubfolders(where)) this.tree(path.join(where, name), wants)
  }

  /** Resolves after a change, also an earlier one, or on abort. Throws `CommandError` if one could be missed. */
  async changed(signal: AbortSignal): Promise<void> {
    if (this.#failure) throw this.#failure
    if (signal.aborted) return
    signal.addEventListener('abort', this.#settle)
    await this.#settled
    signal.removeEventListener('abort', this.#settle)
  }

  close(): void {
    clearTimeout(this.#timer)
    for (const { watcher } of this.#folders.values()) watcher.close()
  }

  #add(folder: string, test: NameTest): void {
    try {
      const watched = this.#folders.get(folder) ?? this.#open(folder)
      watched.tests.push(test)
      this.#folders.set(folder, watched)
    } catch (thrown) {
      const { code = '' } = thrown as NodeJS.ErrnoException
      const reason =
        code === 'ENOSPC' ? 'the system limit on file watches is reached' : fileReason(thrown)
      if (!UNREADABLE.includes(code))
        this.#failure ??= badInput(`cannot watch ${folder}: ${reason}`)
    }
  }

  #open(folder: string) {
    // A folder that is moved or removed reports its own name.
    const tests: NameTest[] = [
      (name) => name === path.basename(folder) && !existsSync(path.join(folder, name)),
    ]
    const soon = () => {
      this.#timer ??= setTimeout(this.#settle, SETTLE_MS)
    }
    const watcher = watch(folder, (_, name) => {
      if (name === null || tests.some((test) => test(name))) soon()
    })
    return { watcher: watcher.on('error', soon), tests }
  }
}

function isFolder(where: string): boolean {
  try {
    return statSync(where).isDirectory()
  } catch {
    return false
  }
}

function getSubfolders(folder: string): string[] {
  try {
    const entries = readdirSync(folder, { withFileTypes: true })
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
  } catch {
    // Reading the folder reports this error.
    return []
  }
}
