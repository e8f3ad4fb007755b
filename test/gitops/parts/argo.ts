import { cpSync, rmSync } from 'node:fs'
import path from 'node:path'
import { expect, vi } from 'vitest'
import { stringify } from 'yaml'
import { readBlocks } from '../../cluster/parts/guide.ts'
import { succeeded } from '../../cluster/parts/workspace.ts'
import { ARGO_API, startArgoServers, TOKENS } from './argo-servers.ts'
import { type Outcome, type Tool, WEBHOOKS_FOLDER } from './tool.ts'
import type { World } from './world.ts'

const REFRESH = 'argocd.argoproj.io/refresh'
const REPOSITORY = 'repository'
const WEBHOOKS = 'countersign-webhooks'

interface Application {
  metadata: { annotations?: Record<string, string> }
  operation?: object
  status?: {
    sync?: { status: string; revision?: string }
    conditions?: { message: string }[]
    operationState?: { phase: string; message: string; syncResult?: { revision: string } }
  }
}

/** What an Application has besides the usual. It takes effect when the Application is created. */
export interface AppSettings {
  annotations?: object
  source?: object
  namespace?: string
}

export const PLUGIN: AppSettings = { source: { plugin: { name: 'countersign' } } }

export type Argo = Awaited<ReturnType<typeof startArgo>>

/** The result that an Application has for a commit, or undefined while Argo CD is at work. */
function readOutcome(app: Application, commit: string): Outcome | undefined {
  if (app.metadata.annotations?.[REFRESH] !== undefined || app.operation !== undefined) return
  const { sync, conditions = [], operationState: last } = app.status ?? {}
  if (sync?.status === 'Unknown')
    return { isApplied: false, message: conditions.map(({ message }) => message).join('\n') }
  if (sync?.revision !== commit) return
  if (sync.status === 'Synced') return { isApplied: true, message: last?.message ?? '' }
  const hasFailed = last?.syncResult?.revision === commit && /Failed|Error/.test(last.phase)
  return hasFailed ? { isApplied: false, message: last.message } : undefined
}

/** Starts Argo CD on a Git repository in the workspace. Each Application applies the folder of its name, prunes and heals. */
export async function startArgo(world: World, apply: 'server-side' | 'client-side') {
  const { workspace, stage } = world
  const { api, send } = stage.plane
  const inside = (...names: string[]) => path.join(workspace.folder, ...names)
  const locate = (name: string) => `${ARGO_API}/applications/${name}`
  const read = async (name: string): Promise<Application> =>
    JSON.parse(await api('GET', locate(name)))
  const git = async (line: string) =>
    succeeded(await workspace.run('git', ['-C', REPOSITORY, ...line.split(' ')])).stdout.trim()
  const whileStopped = await startArgoServers(world)
  workspace.write(`${REPOSITORY}/README.md`, '')
  await git('init --initial-branch=main')

  /** Waits for the Application's result for the last commit. */
  async function wait(name: string): Promise<Outcome> {
    const commit = await git('rev-parse HEAD')
    return vi.waitFor(
      async () => {
        const app = await read(name)
        const outcome = readOutcome(app, commit)
        if (outcome !== undefined) return outcome
        throw new Error(`${name} has no result for ${commit}: ${JSON.stringify(app.status)}`)
      },
      { timeout: 120_000, interval: 200 },
    )
  }

  /** Makes Argo CD look at Git and the cluster now, as it does every three minutes. */
  async function refresh(name: string): Promise<Outcome> {
    await api('PATCH', locate(name), { metadata: { annotations: { [REFRESH]: 'normal' } } })
    return wait(name)
  }

  /** Commits the repository's files, and creates the Application unless it exists. */
  async function commit(name: string, settings: AppSettings = {}): Promise<Outcome> {
    const { annotations, source, namespace = 'shop' } = settings
    await git('add --all')
    if ((await git('status --porcelain')) !== '')
      await git(`-c user.name=test -c user.email=test@example.com commit --message=${name}`)
    if ((await send('GET', locate(name))).code === 200) return refresh(name)
    await api('POST', `${ARGO_API}/applications`, {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'Application',
      metadata: { name, annotations: { ...annotations, [REFRESH]: 'normal' } },
      spec: {
        project: 'default',
        source: { repoURL: `file://${inside(REPOSITORY)}`, path: name, ...source },
        destination: { name: 'in-cluster', namespace },
        syncPolicy: {
          automated: { prune: true, selfHeal: true },
          syncOptions: apply === 'server-side' ? ['ServerSideApply=true'] : [],
          // By default, Argo CD gives up only after more than five minutes.
          retry: { limit: 0 },
        },
      },
    })
    return wait(name)
  }

  /** Commits these objects as all of an Application's manifests. */
  function releaseApp(name: string, objects: readonly object[], settings?: AppSettings) {
    const text = objects.map((each) => stringify(each)).join('---\n')
    workspace.write(`${REPOSITORY}/${name}/all.yaml`, text)
    return commit(name, settings)
  }

  /** Commits a copy of a folder as all of an Application's files. */
  function releaseFolder(name: string, folder: string, settings?: AppSettings) {
    rmSync(inside(REPOSITORY, name), { recursive: true, force: true })
    cpSync(folder, inside(REPOSITORY, name), { recursive: true })
    return commit(name, settings)
  }

  /** Without a finalizer, an Application leaves its objects in the cluster. */
  async function removeApp(name: string): Promise<void> {
    expect(await send('DELETE', locate(name))).toMatchObject({ code: 200 })
  }

  let givenToken: string | undefined
  const tool: Tool = {
    release: (objects) => releaseApp('shop', objects),
    heal: () => refresh('shop'),
    leaveWebhooks: () => removeApp(WEBHOOKS),

    async retry() {
      expect(await refresh('shop'), 'without the steps').toMatchObject({ isApplied: false })
      const blocks = readBlocks('outage.md', 'After an outage', 'sh')
      const steps = blocks.filter((block) => block.includes('argocd')).join('')
      expect(await world.follow(steps)).toMatch(/^shop +Failed$/m)
      return wait('shop')
    },

    async releaseWebhooks() {
      const token = world.read('tokens/prod-eu.token')
      const isRotated = givenToken !== undefined && givenToken !== token
      givenToken = token
      workspace.write(`${TOKENS}/${WEBHOOKS}`, token)
      const outcome = await releaseFolder(WEBHOOKS, inside(WEBHOOKS_FOLDER), PLUGIN)
      if (!isRotated) return outcome
      await world.follow(readBlocks('gitops.md', 'Argo CD', 'sh')[0])
      return wait(WEBHOOKS)
    },
  }
  const readStatus = async (name: string) => (await read(name)).status?.sync?.status
  return { ...tool, readStatus, releaseApp, releaseFolder, refresh, removeApp, whileStopped }
}
