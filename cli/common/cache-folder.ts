import path from 'node:path'
import type { Io } from './io.ts'

/** Returns the user's cache folder for this program, if there is one. */
export function getCacheFolder(env: Io['env']): string | undefined {
  const base = env.XDG_CACHE_HOME || env.LOCALAPPDATA || (env.HOME && path.join(env.HOME, '.cache'))
  return base ? path.join(base, 'countersign') : undefined
}
