import type { Stage } from '../../stage.ts'
import { succeeded } from '../../workspace.ts'
import { locate, OWN, renderManifest, type Workload } from '../workloads.ts'
import { markFiles, type Tool } from './tool.ts'

/** A person who applies on the client, and restarts and rolls back Deployments with `kubectl rollout`. */
export function openKubectl({ plane }: Stage, workloads: readonly Workload[]): Tool {
  const run = (verb: string) =>
    plane.kubectl(`${verb} -f -`, {
      apiVersion: 'v1',
      kind: 'List',
      items: workloads.map(renderManifest),
    })
  const rollOut = (verb: string, some: readonly Workload[]) =>
    plane.kubectl(`rollout ${verb} -n ${OWN} deployment ${some.map(({ name }) => name).join(' ')}`)

  return {
    apply: () => run('apply'),
    async applyAgain() {
      succeeded(await run('apply'))
      const { code, stdout, stderr } = await run('diff')
      return code === 0 ? '' : stdout + stderr
    },
    restart: (some) => rollOut('restart', some),
    async mark(some) {
      const revert = markFiles(some)
      const { annotations } = JSON.parse(await plane.api('GET', locate(some[0]!))).metadata
      return () => {
        revert()
        return rollOut(
          `undo --to-revision=${annotations['deployment.kubernetes.io/revision']}`,
          some,
        )
      }
    },
  }
}
