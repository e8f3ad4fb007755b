// The entry of the `countersign` executable.
import { existsSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import path from 'node:path'
import { setCommandClock } from '#shared/timeout.ts'
import { getCacheFolder } from './common/cache-folder.ts'
import { LoginClock } from './common/logins/clock.ts'
import { runProcess } from './process.ts'
import { findCommandName } from './program.ts'
import { SERVER_COMMANDS } from './server-commands.ts'

// Node can keep what it has compiled, but its default folder is under the shared /tmp.
const cache = getCacheFolder(process.env)
if (cache && existsSync(path.dirname(cache))) enableCompileCache(path.join(cache, 'compiled'))

if (SERVER_COMMANDS.includes(findCommandName(process.argv.slice(2)) ?? '')) {
  const server = await import('./server.ts')
  await server.runProcess()
} else {
  setCommandClock(new LoginClock())
  await runProcess()
}
