import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { SEARCH_PATH } from '../../cluster/parts/programs.ts'

const DEVICES = '/proc/self/net/dev'

/** Set inside the namespaces, so that a run enters them once. */
const ENTERED = 'COUNTERSIGN_TEST_NETWORK'

/** With a namespace for process IDs, the kernel ends every program inside when the run ends. */
const UNSHARE = '--user --map-root-user --net --pid --mount-proc --kill-child'.split(' ')

/** The shell stays the first process, because that one has to reap orphans. */
const SCRIPT = 'PATH=$0 busybox ip link set lo up && "$@"; exit $?'

/** Whether loopback is the only network interface, be it up or down. */
export function isIsolated(): boolean {
  if (!existsSync(DEVICES)) return false
  return (
    readFileSync(DEVICES, 'utf8')
      .match(/\S+(?=:)/g)
      ?.join() === 'lo'
  )
}

/**
 * Runs this process's command line again in a network that has only loopback, and exits with its
 * code. Returns if it is there already, or if this machine has no such namespaces.
 */
export function enterNetwork(): void {
  if (process.env[ENTERED] !== undefined) return
  const run = (command: readonly string[], stdio: 'ignore' | 'inherit') =>
    spawnSync('unshare', [...UNSHARE, 'sh', '-c', SCRIPT, SEARCH_PATH, ...command], {
      stdio,
      env: { ...process.env, [ENTERED]: '1' },
    }).status
  if (run(['true'], 'ignore') !== 0) return
  process.exit(
    run([process.execPath, ...process.execArgv, ...process.argv.slice(1)], 'inherit') ?? 1,
  )
}
