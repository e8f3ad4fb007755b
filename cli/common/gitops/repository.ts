import { existsSync } from 'node:fs'
import path from 'node:path'
import { isWithin, resolveRealPath, statIfThere } from '#cli/files/paths.ts'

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

/** Takes real paths. `.git` does not count. */
export function isInRepository(real: string, repository: string): boolean {
  return isWithin(real, repository) && !isInGitFolder(real, repository)
}

/** A CI checkout keeps its token there. Some file systems ignore the case of the name. */
export function isInGitFolder(real: string, repository: string): boolean {
  return /(^|[\\/])\.git([\\/]|$)/i.test(path.relative(repository, real))
}

/** A path that Flux or Argo CD starts at the top of a source, without dots or outer slashes. */
export function toPathFromTop(written: string): string {
  return path.posix.join('/', written).slice(1).replace(/\/$/, '')
}

export function isChart(folder: string): boolean {
  return existsSync(path.join(folder, 'Chart.yaml'))
}
