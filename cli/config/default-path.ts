import { existsSync, statSync } from 'node:fs'
import path from 'node:path'

/** Where a project keeps its config, by precedence: in a checkout, or where `countersign init` writes it. */
export const CONFIG_NAMES = ['infra/countersign.yaml', 'countersign.yaml'] as const

/** Paths are relative to the working directory. */
export interface FoundConfig {
  file: string
  /** The folder of the project. */
  folder: string
  /** A config of the same project that `file` takes precedence over. */
  shadowed?: string | undefined
}

/** Finds the config of the project in this folder, if there is one. */
export function findConfigIn(folder: string): FoundConfig | undefined {
  const [file, shadowed] = CONFIG_NAMES.map((name) => path.join(folder, name)).filter(existsSync)
  return file === undefined ? undefined : { file, folder, shadowed }
}

/** The nearest config, from the working directory up to the root of the repository or to `home`. */
export function findConfig(home: string | undefined): FoundConfig | undefined {
  for (let folder = '.'; ; folder = path.join(folder, '..')) {
    const found = findConfigIn(folder)
    if (found !== undefined || isTop(folder, home)) return found
  }
}

/** The mode bit of folders that belong to all users, such as /tmp. */
const STICKY = 0o1000

function isTop(folder: string, home: string | undefined): boolean {
  const full = path.resolve(folder)
  const parent = path.dirname(full)
  // In a worktree or a submodule, .git is a file.
  if (parent === full || existsSync(path.join(full, '.git'))) return true
  if (home && full === path.resolve(home)) return true
  // A config controls trust and where credentials are sent, so another user's is never used.
  return !existsSync(parent) || (statSync(parent).mode & STICKY) !== 0
}
