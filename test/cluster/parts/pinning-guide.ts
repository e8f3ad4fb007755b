import { expect } from 'vitest'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { workload } from './objects.ts'
import { images, ns, stage } from './suite.ts'
import { succeeded } from './workspace.ts'

/** Runs a block of the page on pinning in the test's namespace, and expects the output that the page shows. */
async function follow(heading: string, index = 0, image = ''): Promise<string> {
  const page = readPage('docs/guides/pinning.md')
    .replaceAll('--namespace shop', `--namespace ${ns.name}`)
    .replaceAll('registry.example.com/shop/web', `${stage.registry.host}/${ns.name}`)
  const { text, output } = blockUnder(page, heading, index)
  const { stdout } = succeeded(await stage.project.shell(`exec 2>&1\nIMAGE=${image}\n${text}`))
  expect(stdout, text).toMatch(output ?? /^$/)
  return stdout
}

/** Pins a release of Helm 4 that is older than the webhooks, and then upgrades it and rolls it back. */
export async function pinHelmRelease(): Promise<void> {
  const { workspace, registry } = stage
  const helm = async (line: string) =>
    succeeded(await workspace.run('helm', `--namespace=${ns.name} ${line}`.split(' ')))
  workspace.write('chart/Chart.yaml', { apiVersion: 'v2', name: 'web', version: '1.0.0' })
  workspace.write('chart/templates/web.yaml', workload('Deployment', '{{ .Values.image }}'))
  const first = await registry.push(ns.name, { key: 'team' })
  await stage.beforeWebhooks(() => helm(`install web chart --set=image=${first.tag}`))
  await ns.kubectl('delete pods --all')
  await expect.poll(() => ns.images('Pod')).toEqual([first.pinned])
  expect(await ns.images('Deployment')).toEqual([first.tag])

  const heading = 'Give a workload a digest'
  await follow(heading, 1, await follow(heading))
  expect(await ns.images('Deployment')).toEqual([first.pinned])

  await helm(`upgrade web chart --set=image=${images.signed.tag}`)
  expect(await ns.images('Deployment')).toEqual([images.signed.pinned])
  await helm('rollback web')
  expect(await ns.images('Deployment')).toEqual([first.pinned])
  await helm('rollback web 1')
  expect(await ns.images('Deployment')).toEqual([first.pinned])
}

/** Annotates a Deployment under `pin: pods`. Nothing restarts, and its next image is pinned. */
export async function chooseForOneWorkload(): Promise<void> {
  await ns.kubectl('apply -f -', workload('Deployment', images.signed.tag))
  await follow('Choose for one workload')
  expect(await ns.images('Deployment')).toEqual([images.signed.tag])
  await ns.kubectl('apply -f -', workload('Deployment', images.alsoSigned.tag))
  expect(await ns.images('Deployment')).toEqual([images.alsoSigned.pinned])
}

/** Restarts a pinned Deployment after its tag has moved, and expects the page's warning. */
export async function restartAfterPush(): Promise<void> {
  const first = await stage.registry.push(ns.name, { key: 'team' })
  await ns.create(workload('Deployment', first.tag))
  await stage.registry.push(ns.name, { key: 'team' })
  await follow('When a stored digest is kept')
  expect(await ns.images('Deployment')).toEqual([first.pinned])
}

/** Takes the digest off a Deployment that always has the same tag, as "Unpin a workload" says. */
export async function unpinWorkload(): Promise<void> {
  const apply = (image: string, scope = 'pods') =>
    ns.kubectl(
      'apply --server-side -f -',
      workload('Deployment', image, { annotations: { [PIN_ANNOTATION]: scope } }),
    )
  const first = await stage.registry.push(ns.name, { key: 'team' })
  await apply(first.tag, 'workloads')
  await apply(first.tag)
  expect(await ns.images('Deployment')).toEqual([first.pinned])
  const next = await stage.registry.push(ns.name, { key: 'team' })
  await apply(next.pinned)
  await apply(next.tag)
  expect(await ns.images('Deployment')).toEqual([next.tag])
}
