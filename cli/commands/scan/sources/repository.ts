import { existsSync } from 'node:fs'
import path from 'node:path'
import { isWithin, resolveRealPath, statIfThere } from './paths.ts'

/**
 * The real path of the folder that rendering must not leave, for a path of the command line: its
 * git checkout, or else the working folder, or else the path's own folder.
 */
export function findRepository(absolute: string): string {
  const start = statIfThere(absolute)?.isDirectory() ? absolute : path.dirname(absolute)
  for (let folder = start; folder !== path.dirname(folder); folder = path.dirname(folder)) {
    if (existsSync(path.join(folder, '.git'))) return resolveRealPath(folder)
  }
  const here = path.resolve()
  return resolveRealPath(here !== path.dirname(here) && isWithin(start, here) ? here : start)
}

/** Takes real paths. `.git` does not count, because a CI checkout keeps its token there. */
export function isInRepository(real: string, repository: string): boolean {
  return isWithin(real, repository) && !/[\\/]\.git([\\/]|$)/i.test(real.slice(repository.length))
}
