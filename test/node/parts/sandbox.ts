import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isMissing, MISSING, SEARCH_PATH } from '#test/cluster/parts/programs.ts'
import { type RunOptions, succeeded, Workspace } from '#test/cluster/parts/workspace.ts'

/** The sandbox mounts the hierarchies of cgroup v1, which such a host does not have. */
export const HAS_CGROUP_V2 = existsSync('/sys/fs/cgroup/cgroup.controllers')

const PROGRAMS =
  'buildah busybox containerd crane ctr helm image-node kube-scheduler kubelet runc vault'
const SCRIPT = fileURLToPath(new URL('sandbox.sh', import.meta.url))

/** nsenter joins namespaces but no cgroups, and a runtime puts containers below its own. */
const IN_CGROUPS = 'for each in /sys/fs/cgroup/*/cgroup.procs; do echo 0 >$each; done; exec "$@"'

/** Each probe starts a program. Without a pause, they would take a core from the server. */
const PROBE_PAUSE_MS = 400

export type Sandbox = Awaited<ReturnType<typeof openSandbox>>

/**
 * A workspace whose programs run in namespaces of their own. Their only network is a loopback of
 * their own, so every port is free, and this process reaches them only through other programs.
 */
export async function openSandbox() {
  requireMachine()
  const workspace = new Workspace()
  // In a session of its own, the script outlives an interrupted run and cleans up after it.
  const keeper = spawn('bash', [SCRIPT, workspace.folder], {
    detached: true,
    env: { PATH: SEARCH_PATH },
  })
  const ended = Promise.all([once(keeper, 'close'), text(keeper.stderr)])
  const [printed] = await Promise.race([
    once(keeper.stdout, 'data'),
    ended.then(([, errors]) => Promise.reject(new Error(`the sandbox did not open: ${errors}`))),
  ])
  const enter = ['--all', `--target=${Number(String(printed))}`, `--wdns=${workspace.folder}`]
  const attempt = (line: string, options?: RunOptions) =>
    workspace.run('nsenter', [...enter, ...line.split(' ')], options)

  return {
    workspace,

    /** Runs the words of `line`. */
    attempt,

    /** The output of a command that has to succeed. */
    async run(line: string, options?: RunOptions): Promise<string> {
      return succeeded(await attempt(line, options)).stdout.trim()
    },

    /** Starts a server, and waits until the command `probe` succeeds. */
    async serve(command: readonly string[], probe: string): Promise<void> {
      const args = [...enter, 'sh', '-ec', IN_CGROUPS, 'sh', ...command]
      await workspace.serve('nsenter', args, async () => {
        if ((await attempt(probe)).code === 0) return true
        await sleep(PROBE_PAUSE_MS)
        return false
      })
    },

    /** Ends every process, and throws if a cgroup or a file is left. */
    async close(): Promise<void> {
      keeper.stdin.end()
      const [[code], errors] = await ended
      await workspace.close()
      if (code !== 0) throw new Error(`the sandbox was not removed: ${errors}`)
    },
  }
}

function requireMachine(): void {
  const missing = [...MISSING, ...PROGRAMS.split(' ').filter(isMissing)]
  if (missing.length > 0)
    throw new Error(`${missing.join(', ')} not found in KUBEBUILDER_ASSETS: run .ci/programs`)
  if (process.getuid?.() !== 0)
    throw new Error('only root can create the cgroups of a node: run this suite as root')
}
