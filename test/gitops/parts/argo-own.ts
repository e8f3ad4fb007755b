import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { CHART } from '../../cluster/parts/chart.ts'
import { readBlocks } from '../../cluster/parts/guide.ts'
import { imagesOf, type KubeObject, pod, workload } from '../../cluster/parts/objects.ts'
import { RBAC } from '../../cluster/parts/rbac.ts'
import { succeeded } from '../../cluster/parts/workspace.ts'
import { type Argo, PLUGIN, startArgo } from './argo.ts'
import { TOKENS } from './argo-servers.ts'
import { ARGO_CD } from './programs.ts'
import { tellStory } from './story.ts'
import { APPLIED } from './story-releases.ts'
import { WEBHOOKS_FOLDER } from './tool.ts'
import type { World } from './world.ts'

const ROLES = ['countersign-verified', 'countersign-digests']

/** Tells the story to Argo CD. A full run adds what the manual says of this tool alone. */
export function tellArgo(apply: Parameters<typeof startArgo>[1]): void {
  let argo: Argo
  tellStory(`Argo CD with ${apply} apply`, {
    programs: ARGO_CD,
    async start(world) {
      argo = await startArgo(world, apply)
      return argo
    },
    epilogue(story) {
      describe('as the manual says', FULL_ONLY, () => {
        test.each([
          ['renders nothing for an Application without a token', refuseMissingTokens],
          ["applies the list's objects, and leaves what a refresh has written", applyListObjects],
          ['keeps a pinned workload in sync with server-side diff', comparePinned],
          ["changes no template if the glass is broken in the runbook's order", breakGlass],
          ['renders the chart with the values of the project', applyChart],
        ])('%s', (_, check) => check(story.world, argo))
      })
    },
  })
}

async function refuseMissingTokens({ workspace }: World, argo: Argo): Promise<void> {
  workspace.write(`${TOKENS}/empty`, '')
  const folder = path.join(workspace.folder, WEBHOOKS_FOLDER)
  for (const [name, cause] of [
    ['missing', 'No such file'],
    ['empty', 'token: is empty'],
  ] as const) {
    expect(await argo.releaseFolder(name, folder, PLUGIN)).toEqual({
      isApplied: false,
      message: expect.stringContaining(cause),
    })
    await argo.removeApp(name)
  }
}

async function applyListObjects(world: World, argo: Argo): Promise<void> {
  const { api, send } = world.stage.plane
  const readRules = () =>
    Promise.all(
      ROLES.map(async (name) => JSON.parse(await api('GET', `${RBAC}/clusterroles/${name}`)).rules),
    )
  const refresh = async () => succeeded(await world.run('sync --refresh-only'))
  const printed = await world.follow('countersign rbac --cluster prod-eu --for replacements')
  const objects: KubeObject[] = parseAllDocuments(printed).map((document) => document.toJS())
  const before = await readRules()
  expect(before).toEqual(ROLES.map(() => expect.arrayContaining([expect.anything()])))

  expect(await argo.releaseApp('list', objects)).toMatchObject(APPLIED)
  expect(await readRules()).toEqual(before)
  await refresh()
  const refreshed = await readRules()
  expect(refreshed).not.toEqual(before)
  expect(await argo.refresh('list')).toMatchObject(APPLIED)
  expect(await readRules()).toEqual(refreshed)

  // A tool that is not suspended undoes a revocation.
  await world.follow(readBlocks('outage.md', 'Revoke the verified list', 'sh')[0])
  const binding = `${RBAC}/clusterrolebindings/countersign-verified`
  await expect.poll(() => send('GET', binding)).toMatchObject({ code: 200 })

  const annotations = { 'argocd.argoproj.io/sync-options': 'Replace=true' }
  const replaced = objects.map((each) =>
    ROLES.includes(each.metadata.name!) && each.kind === 'ClusterRole'
      ? { ...each, metadata: { ...each.metadata, annotations } }
      : each,
  )
  expect(await argo.releaseApp('list', replaced)).toMatchObject(APPLIED)
  expect(await readRules()).toEqual([null, null])
  await argo.removeApp('list')
  await refresh()
}

/** Releases a pinned Deployment with this image, and a bare Pod that names a tag. */
function releasePinned({ stage }: World, argo: Argo, image: string) {
  const { metadata } = parse(readBlocks('pinning.md', 'Argo CD and Flux', 'yaml')[0])
  const annotations = { 'countersign.dev/pin': 'workloads' }
  const pinned = workload('Deployment', image, { name: 'pinned', annotations })
  const bare = pod(stage.images.signed.tag, { name: 'bare' })
  return argo.releaseApp('pinned', [pinned, bare], metadata)
}

async function comparePinned(world: World, argo: Argo): Promise<void> {
  const { stage, shop } = world
  const { signed, alsoSigned, unsigned } = stage.images
  const readImages = async () => imagesOf(await shop.get('Deployment', 'pinned'))
  for (const image of [alsoSigned, signed]) {
    expect(await releasePinned(world, argo, image.tag)).toMatchObject(APPLIED)
    expect(await readImages()).toEqual([image.pinned])
  }
  expect(await releasePinned(world, argo, unsigned.tag)).toEqual({
    isApplied: false,
    message: expect.stringContaining(ADMISSION_SAYS.notSignedBy(ADMISSION_SAYS.projectKey)),
  })
  expect(await argo.readStatus('pinned')).toBe('Unknown')
  expect(await releasePinned(world, argo, signed.tag)).toMatchObject(APPLIED)
  expect(await readImages()).toEqual([signed.pinned])

  await world.whileDown(() => argo.refresh('pinned'))
  expect(await argo.readStatus('pinned')).toBe('Unknown')
  expect(await argo.refresh('pinned')).toMatchObject(APPLIED)
}

/** The controller is a process here, so stopping it stands for the runbook's `kubectl scale`. */
async function breakGlass(world: World, argo: Argo): Promise<void> {
  const { stage, shop } = world
  const [, labels = '', wake = ''] = readBlocks('operations.md', 'Let workloads in now', 'sh')
  const [setLabel = '', removeLabel = ''] = labels.split('\n')
  const unsigned = pod(stage.images.unsigned.tag, { name: 'unsigned' })
  const tryUnsigned = () => stage.plane.send('POST', `${shop.pathOf('Pod')}?dryRun=All`, unsigned)
  const readTemplates = async () => (await shop.list('Deployment')).map(({ spec }) => spec.template)
  const before = await readTemplates()

  await argo.whileStopped(async () => {
    await world.whileDown(async () => {
      await world.follow(setLabel)
      await expect.poll(tryUnsigned).toMatchObject({ code: 201 })
      await world.follow(wake)
    })
    await world.follow(removeLabel)
    await expect.poll(tryUnsigned).toMatchObject({ code: 403 })
  })
  for (const name of ['shop', 'pinned']) expect(await argo.refresh(name)).toMatchObject(APPLIED)
  expect(await readTemplates()).toEqual(before)
}

async function applyChart(world: World, argo: Argo): Promise<void> {
  const { workspace, stage } = world
  const [diff = '', ...checks] = readBlocks('gitops.md', 'The chart from Git', 'sh')
  const [repository, tag] = stage.images.signed.tag.split(/:(?=\w+$)/)
  world.edit('values.yaml', (values) => {
    values.set('image', { repository, tag })
    // This cluster is also the protected one, where the chart's label would make `status` fail.
    values.set('namespace', { breakGlass: false })
  })
  await world.follow(`mkdir -p deploy
    countersign chart-values > deploy/project-values.yaml
    ${diff}
    cp -r ${CHART} chart
    mkdir chart/project
    cp values.yaml deploy/project-values.yaml chart/project`)
  const helm = { valueFiles: ['project/values.yaml', 'project/project-values.yaml'] }
  const folder = path.join(workspace.folder, 'chart')
  const settings = { source: { helm }, namespace: 'edge' }
  expect(await argo.releaseFolder('edge', folder, settings)).toMatchObject(APPLIED)
  const { items } = JSON.parse(await stage.plane.api('GET', '/api/v1/namespaces/edge/configmaps'))
  expect(items.flatMap(({ data = {} }) => Object.values(data))).toContain(
    world.read('policies/signed-images.yaml'),
  )
  await world.follow(checks.join(''))
}
