import path from 'node:path'
import type { Io } from './io.ts'

/** The user's folder for what the command can fetch or make again, if the user has one. */
export function cacheFolder(env: Io['env']): string | undefined {
  const base = env.XDG_CACHE_HOME || env.LOCALAPPDATA || (env.HOME && path.join(env.HOME, '.cache'))
  return base ? path.join(base, 'countersign') : undefined
}
