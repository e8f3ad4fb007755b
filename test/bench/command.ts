import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { CLI } from './peers/programs.ts'

const WRITE_USAGE = `data:text/javascript,import { writeFileSync } from 'node:fs';
  process.on('exit', () => writeFileSync('usage.json', JSON.stringify(process.resourceUsage())))`

/** Runs the command in the workspace, and adds its seconds of CPU, its peak memory and the elapsed seconds. */
export async function measureCommand(workspace: Workspace, args: readonly string[], env = {}) {
  const line = ['--import', WRITE_USAGE, CLI, ...args]
  const started = performance.now()
  const result = await workspace.run(process.execPath, line, { env })
  const wall = (performance.now() - started) / 1000
  if (result.code === null) throw new Error(`${args[0]} was killed: ${result.stderr}`)
  const usage = JSON.parse(readFileSync(path.join(workspace.folder, 'usage.json'), 'utf8'))
  const cpu = (usage.userCPUTime + usage.systemCPUTime) / 1e6
  return { ...result, cpu, megabytes: usage.maxRSS / 1024, wall }
}
