import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import ignore, { type Ignore } from 'ignore'
import { badInput } from '#cli/common/errors.ts'
import { decodeText } from '#cli/files/encoding.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { statIfThere, toDiskPath, withSlashes } from '#cli/files/paths.ts'

export const IGNORE_FILE = '.countersignignore'

interface Rules {
  /** The folder that the patterns start from. */
  folder: string
  patterns: Ignore
}

/** `--exclude` and the ignore files from a path up to the root of its repository, as git reads them. */
export class Exclusions {
  readonly #typed: Rules[]
  readonly #filed = new Map<string, Rules[]>()
  readonly #onRead: (file: string) => void

  constructor(patterns: readonly string[], onRead: (file: string) => void) {
    this.#typed = patterns.length > 0 ? [getRules(path.resolve(), patterns.map(anchor))] : []
    this.#onRead = onRead
  }

  /** Throws `CONFIG_INVALID` if an ignore file cannot be read. */
  has(absolute: string, isFolder: boolean): boolean {
    for (const { folder, patterns } of [...this.#typed, ...this.#rulesIn(path.dirname(absolute))]) {
      const name = nameFrom(folder, absolute)
      if (name === '') continue
      const { ignored, unignored } = patterns.test(isFolder ? `${name}/` : name)
      if (ignored || unignored) return ignored
    }
    return false
  }

  /** Lists the rules that apply in a folder, nearest first. */
  #rulesIn(folder: string): Rules[] {
    return this.#filed.getOrInsertComputed(folder, () => {
      const parent = path.dirname(folder)
      const isTop = parent === folder || existsSync(path.join(folder, '.git'))
      return [...this.#read(folder), ...(isTop ? [] : this.#rulesIn(parent))]
    })
  }

  #read(folder: string): Rules[] {
    const file = path.join(folder, IGNORE_FILE)
    const isThere = statIfThere(file)?.isFile()
    if (isThere || folder === path.resolve()) this.#onRead(file)
    try {
      return isThere ? [getRules(folder, decodeText(readFileSync(file)))] : []
    } catch (thrown) {
      throw badInput(`cannot read ${toDiskPath(file).name}: ${fileReason(thrown)}`)
    }
  }
}

function getRules(folder: string, patterns: string | string[]): Rules {
  return { folder, patterns: ignore({ ignoreCase: false, allowRelativePaths: true }).add(patterns) }
}

/** Patterns cannot lead upward, so a path outside the folder is named from the parent of both. */
function nameFrom(folder: string, file: string): string {
  if (file.startsWith(folder + path.sep)) return withSlashes(file.slice(folder.length + 1))
  return withSlashes(path.relative(folder, file)).replace(/^(\.\.(\/|$))+/, '')
}

/** On a command line, `./tests` and `$PWD/tests` are paths. As patterns they would match nothing. */
function anchor(pattern: string): string {
  const folder = path.dirname(pattern.replace(/\*.*/, '*'))
  const isAbsolute = path.isAbsolute(pattern) && folder !== '/' && existsSync(folder)
  return isAbsolute || /^\.\.?[\\/]/.test(pattern)
    ? `/${nameFrom(path.resolve(), path.resolve(pattern))}`
    : pattern
}
