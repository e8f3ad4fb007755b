import { cpSync, rmSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { parse, stringify } from 'yaml'
import { readBlocks } from '../../cluster/parts/guide.ts'
import { succeeded } from '../../cluster/parts/workspace.ts'
import { type App, openApps, startController } from './flux-controllers.ts'
import { startSources } from './flux-sources.ts'
import { installCrds } from './programs.ts'
import { type Outcome, type Tool, WEBHOOKS_FOLDER } from './tool.ts'
import type { World } from './world.ts'

export const KUSTOMIZE_CONTROLLER = ['kustomize-controller', 'flux', 'tar']
export const HELM_CONTROLLER = [...KUSTOMIZE_CONTROLLER, 'helm-controller']

const FLUX_SYSTEM = 'flux-system'

export const WEBHOOKS: App = {
  kind: 'Kustomization',
  namespace: FLUX_SYSTEM,
  name: 'countersign-webhooks',
}

/** No kubelet would make Pods ready while Helm waits for them. */
export const WITHOUT_WAITING = {
  install: { disableWait: true },
  upgrade: { disableWait: true },
  rollback: { disableWait: true },
}

export type Flux = Awaited<ReturnType<typeof startFlux>>

/**
 * Starts Flux, with the shop as an object of this kind. The webhooks always come from the guide's
 * Kustomization, because Helm would replace their label.
 */
export async function startFlux(world: World, kind: App['kind']) {
  const { workspace, stage } = world
  const shop: App = { kind, namespace: kind === 'HelmRelease' ? 'shop' : FLUX_SYSTEM, name: 'shop' }
  const inside = (...names: string[]) => path.join(workspace.folder, ...names)
  await installCrds(stage, 'kustomize-controller')
  await stage.namespace(FLUX_SYSTEM)
  await startController(world, 'kustomize-controller')
  if (kind === 'HelmRelease') await startController(world, 'helm-controller')
  const publish = await startSources(world)
  const apps = openApps(world)
  let commits = 0

  /** Commits a folder as all of a repository, and creates its Kustomization unless that exists. */
  async function commit(name: string, folder: string, spec: object = {}): Promise<Outcome> {
    const app: App = { kind: 'Kustomization', namespace: FLUX_SYSTEM, name }
    const revision = `main@sha1:${String(++commits).padStart(40, '0')}`
    const whole = {
      interval: '10m',
      prune: true,
      sourceRef: { kind: 'GitRepository', name },
      ...spec,
    }
    const repository = whole.sourceRef.name
    await publish({ ...app, kind: 'GitRepository', name: repository }, folder, revision)
    await apps.create(app, whole)
    return apps.wait(app, { lastAttemptedRevision: revision })
  }

  /** Releases the templates in `shop` as the next version of a chart, which rolls back if it fails. */
  async function releaseChart(): Promise<Outcome> {
    const version = `0.0.${++commits}`
    workspace.write('shop/Chart.yaml', { apiVersion: 'v2', name: 'shop', version })
    await publish({ ...shop, kind: 'HelmChart' }, 'shop', version)
    await apps.create(shop, {
      interval: '10m',
      chartRef: { kind: 'HelmChart', name: 'shop' },
      driftDetection: { mode: 'enabled' },
      ...WITHOUT_WAITING,
      upgrade: { ...WITHOUT_WAITING.upgrade, remediation: { remediateLastFailure: true } },
    })
    return apps.wait(shop, { lastAttemptedRevision: version })
  }

  const [createSecret, replaceSecret = 'false'] = readBlocks('gitops.md', 'Flux', 'sh')
  let givenToken: string | undefined

  const tool: Tool = {
    heal: () => apps.reconcile(shop),

    release(objects) {
      workspace.write(
        'shop/templates/all.yaml',
        objects.map((each) => stringify(each)).join('---\n'),
      )
      return kind === 'HelmRelease' ? releaseChart() : commit('shop', 'shop')
    },

    async retry() {
      if (kind === 'HelmRelease') {
        expect(await apps.reconcile(shop), 'without the steps').toEqual({
          isApplied: false,
          message: expect.stringContaining('RollbackSucceeded'),
        })
      }
      const steps = readBlocks('outage.md', 'After an outage', 'sh').find((block) =>
        block.includes(`flux reconcile ${kind.toLowerCase()}`),
      )
      expect(await world.follow(steps ?? 'false')).toMatch(/\sshop\s.*\sFalse\s/)
      return apps.wait(shop)
    },

    async releaseWebhooks() {
      const token = world.read('tokens/prod-eu.token')
      const isRotated = givenToken !== undefined && givenToken !== token
      if (givenToken === undefined) await world.follow(createSecret)
      givenToken = token
      if (isRotated) {
        await world.follow(replaceSecret)
        return apps.wait(WEBHOOKS)
      }
      rmSync(inside('fleet'), { recursive: true, force: true })
      cpSync(inside(WEBHOOKS_FOLDER), inside('fleet', WEBHOOKS_FOLDER), { recursive: true })
      const [text] = readBlocks('gitops.md', 'Flux', 'yaml')
      if (!(await apps.exists(WEBHOOKS))) succeeded(await stage.plane.kubectl('create -f -', text))
      return commit(WEBHOOKS.name, 'fleet', parse(text).spec)
    },

    async leaveWebhooks() {
      await apps.change(WEBHOOKS, { prune: false })
      const line = `delete kustomization ${WEBHOOKS.name} --namespace=${FLUX_SYSTEM}`
      succeeded(await stage.plane.kubectl(line))
    },
  }
  return { ...tool, apps, commit, publish }
}
