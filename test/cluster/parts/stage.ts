import { vi } from 'vitest'
import { type ControlPlane, IMAGE_VOLUME_FLAGS, startControlPlane } from './control-plane.ts'
import { Namespace } from './namespace.ts'
import { startNeighbours } from './neighbours.ts'
import type { Outside } from './outside.ts'
import type { Setup } from './project.ts'
import { waitForRbac } from './rbac.ts'
import { succeeded } from './workspace.ts'

export type Stage = Awaited<ReturnType<typeof openStage>>

/** No two tests of a process get a namespace of the same name, also on a shared control plane. */
let namespaces = 0

/** A stage with a control plane of its own. */
export async function startStage(outside: Outside, serverFlags: readonly string[]): Promise<Stage> {
  const flags = [...IMAGE_VOLUME_FLAGS, ...serverFlags]
  return openStage(outside, await startControlPlane(outside.workspace, outside.tls, flags))
}

/** A stage with a control plane that an earlier file may have had, once that file's webhooks and roles are out of force. */
export async function joinStage(outside: Outside, plane: ControlPlane): Promise<Stage> {
  const stage = await openStage(outside, plane)
  // A webhook that is still in force has no server any more, and fails the attempt.
  await vi.waitFor(stage.neighbours.inForce, 60_000)
  await waitForRbac(plane.api)
  return stage
}

/** A cluster, and the ways to connect it with what is outside. */
async function openStage(outside: Outside, plane: ControlPlane) {
  const { workspace, tls, project, functions } = outside
  const neighbours = await startNeighbours(workspace, tls, plane.api)
  let applied = ''

  /** Applies what `countersign webhooks` printed, and waits until it is in force. */
  async function apply(printed: string): Promise<void> {
    succeeded(await plane.kubectl('apply -f -', printed))
    applied = printed
    await neighbours.inForce()
  }

  async function uninstall(): Promise<void> {
    if (applied === '') return
    succeeded(await plane.kubectl('delete --ignore-not-found --wait=false -f -', applied))
    await neighbours.inForce()
  }

  return {
    ...outside,
    plane,
    neighbours,
    apply,

    /** Puts new functions and their webhooks in the place of what was there. */
    async install(setup: Setup): Promise<void> {
      await uninstall()
      project.write(setup)
      await project.deploy()
      await apply(await project.webhooks(setup.flags))
    },

    /** What `work` gives in a cluster without Countersign, which is turned on afterwards. */
    async beforeWebhooks<T>(work: () => Promise<T>): Promise<T> {
      await uninstall()
      try {
        return await work()
      } finally {
        await apply(applied)
      }
    },

    /** A namespace in which Pods can be made; a new one, unless it is among those of Kubernetes itself. */
    async namespace(name = `scenario-${namespaces++}`): Promise<Namespace> {
      if (!name.startsWith('kube-'))
        await plane.api('POST', '/api/v1/namespaces', { metadata: { name } })
      await vi.waitFor(
        () => plane.api('GET', `/api/v1/namespaces/${name}/serviceaccounts/default`),
        60_000,
      )
      return new Namespace(name, plane, functions)
    },
  }
}
