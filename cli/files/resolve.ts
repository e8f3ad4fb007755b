import path from 'node:path'

/**
 * The path of a file that a document in `folder` names. Unlike `path.resolve`, this keeps a
 * relative path relative, so that messages show it as short as the user would type it.
 */
export function resolveFrom(folder: string, name: string): string {
  return path.isAbsolute(name) ? name : path.join(folder, name)
}
