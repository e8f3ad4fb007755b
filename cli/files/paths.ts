import { realpathSync, type Stats, statSync } from 'node:fs'
import path from 'node:path'

export interface DiskPath {
  /** As reports show it. */
  name: string
  absolute: string
  /** The path with links resolved, which identifies the file. */
  real: string
}

/** Names are relative to the working folder. Only an absolute path outside of it stays absolute. */
export function toDiskPath(typed: string): DiskPath {
  const [absolute, real] = [path.resolve(typed), resolveRealPath(typed)]
  const here = path.resolve()
  const near = path.isAbsolute(typed)
    ? [absolute, real].find((each) => isWithin(each, here))
    : absolute
  return { name: withSlashes(near ? path.relative(here, near) || '.' : absolute), absolute, real }
}

/** Does not touch the file system, so `real` is correct only if the child is not a link. */
export function joinChild(folder: DiskPath, child: string): DiskPath {
  return {
    name: folder.name === '.' ? child : ended(folder.name, '/') + child,
    absolute: ended(folder.absolute) + child,
    real: ended(folder.real) + child,
  }
}

/** Resolves links as far as the path exists. */
export function resolveRealPath(file: string): string {
  try {
    return realpathSync.native(file)
  } catch {
    const folder = path.dirname(file)
    return folder === file ? file : path.join(resolveRealPath(folder), path.basename(file))
  }
}

/** Returns undefined for an unreachable path. Reading it will report why. */
export function statIfThere(file: string): Stats | undefined {
  try {
    return statSync(file, { throwIfNoEntry: false })
  } catch {
    return undefined
  }
}

/** True for a pipe or a device, which can be neither read twice nor replaced. */
export function isStream(stats: Stats | undefined): boolean {
  return stats !== undefined && !stats.isFile() && !stats.isDirectory()
}

/** True for the folder itself too. Both paths are absolute. */
export function isWithin(file: string, folder: string): boolean {
  return file === folder || file.startsWith(ended(folder))
}

export function withSlashes(file: string): string {
  return file.replaceAll(path.sep, '/')
}

function ended(folder: string, separator: string = path.sep): string {
  return folder.endsWith(separator) ? folder : folder + separator
}
