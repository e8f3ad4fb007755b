import { vi } from 'vitest'
import { readSection } from '../../cluster/parts/guide.ts'
import { freePort } from '../../cluster/parts/ports.ts'
import { serveTool } from './programs.ts'
import type { Outcome } from './tool.ts'
import type { World } from './world.ts'

const COLLECTIONS = {
  Kustomization: ['kustomize.toolkit.fluxcd.io/v1', 'kustomizations'],
  HelmRelease: ['helm.toolkit.fluxcd.io/v2', 'helmreleases'],
} as const

/** An object that tells one of Flux's controllers what to apply. */
export interface App {
  kind: keyof typeof COLLECTIONS
  namespace: string
  name: string
}

interface Stored {
  status?: {
    lastAttemptedRevision?: string
    lastHandledReconcileAt?: string
    conditions?: { type: string; status: string; reason: string; message: string }[]
  }
}

/** Starts a controller. By default, its metrics and its probes would listen on every interface. */
export async function startController(
  { workspace }: World,
  program: 'kustomize-controller' | 'helm-controller',
): Promise<void> {
  const [metrics, health] = [await freePort(), await freePort()]
  const gates =
    program === 'kustomize-controller'
      ? /--feature-gates=[^`]+/.exec(readSection('gitops.md', 'Flux'))!
      : []
  await serveTool(workspace, {
    command: [
      program,
      `--metrics-addr=127.0.0.1:${metrics}`,
      `--health-addr=127.0.0.1:${health}`,
      ...gates,
    ],
    env: { KUBECONFIG: `${workspace.folder}/.kube/config`, TMPDIR: workspace.folder },
    isReady: async () => (await fetch(`http://127.0.0.1:${health}/readyz`)).ok,
  })
}

/** The result in an object's status, or undefined while its controller is at work. */
function readOutcome({ kind }: App, { status }: Stored): Outcome | undefined {
  const { conditions = [] } = status ?? {}
  const has = (type: string, value: string) =>
    conditions.some((each) => each.type === type && each.status === value)
  const message = conditions.map((each) => `${each.reason}: ${each.message}`).join('\n')
  if (has('Ready', 'True') && !has('Reconciling', 'True')) return { isApplied: true, message }
  // A Kustomization tries again after its interval, and a HelmRelease gives up.
  const hasFailed = kind === 'HelmRelease' ? has('Stalled', 'True') : has('Ready', 'False')
  return hasFailed ? { isApplied: false, message } : undefined
}

/** What a test can do with Kustomizations and HelmReleases. */
export function openApps({ stage }: World) {
  const { api, send } = stage.plane
  const locateAll = ({ kind, namespace }: App) =>
    `/apis/${COLLECTIONS[kind][0]}/namespaces/${namespace}/${COLLECTIONS[kind][1]}`
  const locate = (app: App) => `${locateAll(app)}/${app.name}`
  let requests = 0

  /** Waits for a result with these members in its status. */
  function wait(app: App, expected: Omit<NonNullable<Stored['status']>, 'conditions'> = {}) {
    return vi.waitFor(
      async () => {
        const stored: Stored = JSON.parse(await api('GET', locate(app)))
        const status: Record<string, unknown> = stored.status ?? {}
        const isCurrent = Object.entries(expected).every(([key, value]) => status[key] === value)
        const outcome = isCurrent ? readOutcome(app, stored) : undefined
        if (outcome !== undefined) return outcome
        throw new Error(`${app.kind} ${app.name} has no result: ${JSON.stringify(status)}`)
      },
      { timeout: 120_000, interval: 200 },
    )
  }

  return {
    wait,
    exists: async (app: App) => (await send('GET', locate(app))).code === 200,
    change: (app: App, spec: object) => api('PATCH', locate(app), { spec }),

    /** Creates an object, unless it exists. */
    async create(app: App, spec: object): Promise<void> {
      if ((await send('GET', locate(app))).code === 200) return
      const { kind, name } = app
      const apiVersion = COLLECTIONS[kind][0]
      await api('POST', locateAll(app), { apiVersion, kind, metadata: { name }, spec })
    },

    /** Makes the controller look at an object now, as it does after each interval. */
    async reconcile(app: App): Promise<Outcome> {
      const request = String(++requests)
      const annotations = { 'reconcile.fluxcd.io/requestedAt': request }
      await api('PATCH', locate(app), { metadata: { annotations } })
      return wait(app, { lastHandledReconcileAt: request })
    },
  }
}
