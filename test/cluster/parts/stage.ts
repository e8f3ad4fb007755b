import { vi } from 'vitest'
import { IMAGE_VOLUME_FLAGS, startControlPlane } from './control-plane.ts'
import { Namespace } from './namespace.ts'
import { startNeighbours } from './neighbours.ts'
import type { Outside } from './outside.ts'
import type { Setup } from './project.ts'
import { succeeded } from './workspace.ts'

export type Stage = Awaited<ReturnType<typeof startStage>>

/** A cluster, and the ways to connect it with what is outside. */
export async function startStage(outside: Outside, serverFlags: readonly string[]) {
  const { workspace, tls, project, functions } = outside
  const plane = await startControlPlane(workspace, tls, [...IMAGE_VOLUME_FLAGS, ...serverFlags])
  const neighbours = await startNeighbours(workspace, tls, plane.api)
  let applied = ''
  let namespaces = 0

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
