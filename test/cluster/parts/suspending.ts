import { expect, vi } from 'vitest'
import { standInCrd } from './chart.ts'
import { readBlocks } from './guide.ts'
import { imagesOf, pod, workload } from './objects.ts'
import { images, ns, stage } from './suite.ts'
import { succeeded } from './workspace.ts'

const FLUX = [
  { kind: 'Kustomization', group: 'kustomize.toolkit.fluxcd.io', version: 'v1' },
  { kind: 'HelmRelease', group: 'helm.toolkit.fluxcd.io', version: 'v2' },
]
const ARGO = 'argocd-application-controller'

/** Each tool applies a StatefulSet of its own name. Nobody suspends `pipeline`. */
const TOOLS = ['kustomization', 'helmrelease', 'argo', 'pipeline'] as const
type Tool = (typeof TOOLS)[number]

/** Creates the objects that the runbook's commands change. No controller of those tools runs. */
async function installTools(): Promise<void> {
  const fluxSystem = await stage.namespace('flux-system')
  for (const { kind, group, version } of FLUX) {
    await ns.kubectl('create -f -', standInCrd(kind, group, ['suspend'], version))
    const object = { apiVersion: `${group}/${version}`, kind, metadata: { name: 'shop' }, spec: {} }
    const namespace = kind === 'Kustomization' ? fluxSystem : ns
    await vi.waitFor(() => namespace.kubectl('create -f -', object), 30_000)
  }
  const argocd = await stage.namespace('argocd')
  await argocd.create(workload('StatefulSet', images.signed.tag, { name: ARGO }))
}

async function isActive(tool: Tool): Promise<boolean> {
  if (tool === 'pipeline') return true
  const resource = tool === 'argo' ? 'statefulsets --namespace=argocd' : `${tool}s --all-namespaces`
  const { stdout } = succeeded(await stage.plane.kubectl(`get ${resource} -o json`))
  const { suspend, replicas } = JSON.parse(stdout).items[0].spec
  return suspend !== true && replicas !== 0
}

/** Applies the unchanged manifest of each tool that is not suspended, and returns those tools. */
async function reconcile(): Promise<Tool[]> {
  const active: Tool[] = []
  for (const name of TOOLS) {
    if (!(await isActive(name))) continue
    const manifest = workload('StatefulSet', images.signed.tag, { name })
    await ns.kubectl(`apply --server-side --force-conflicts --field-manager=${name} -f -`, manifest)
    active.push(name)
  }
  return active
}

/** Follows "Let workloads in now" through an outage. Only the tool that goes on applying changes a template. */
export async function breakGlassInOrder(): Promise<void> {
  const [suspend, labels = '', wake, resume] = readBlocks(
    'operations.md',
    'Let workloads in now',
    'sh',
  )
  const [setLabel, removeLabel] = labels.split('\n')
  const run = async (script = 'false') =>
    succeeded(await stage.project.shell(script.replaceAll('shop', ns.name)))
  const tryUnsigned = () => ns.attempt('create --dry-run=server -f -', pod(images.unsigned.tag))
  const listChanged = async () =>
    (await ns.list('StatefulSet'))
      .filter(({ metadata }) => metadata.generation !== 1)
      .map((each) => [each.metadata.name, ...imagesOf(each)])

  await installTools()
  expect(await reconcile()).toEqual(TOOLS)
  expect(await ns.images('StatefulSet')).toEqual(TOOLS.map(() => images.signed.pinned))

  await stage.functions.while({ mutate: 'down', validate: 'down' }, async () => {
    await run(suspend)
    await run(setLabel)
    await expect.poll(tryUnsigned).toMatchObject({ code: 0 })
    await run(wake)
    expect(await reconcile()).toEqual(['pipeline'])
  })
  await run(removeLabel)
  await expect.poll(tryUnsigned).toMatchObject({ code: 1 })
  await run(resume)
  expect(await reconcile()).toEqual(TOOLS)
  expect(await listChanged()).toEqual([['pipeline', images.signed.tag]])
}
