import { expect } from 'vitest'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { PINNING_SAYS } from '#test/sentences/admission.ts'
import { workload } from './objects.ts'
import { images, ns, stage } from './suite.ts'
import { succeeded } from './workspace.ts'

/** Runs a block of the page on pinning in the test's namespace, and expects the output that the page shows. */
async function follow(heading: string, index = 0, image = ''): Promise<string> {
  return run(readBlock(heading, index), image)
}

function readBlock(heading: string, index = 0) {
  const page = readPage('docs/guides/pinning.md')
    .replaceAll('--namespace shop', `--namespace ${ns.name}`)
    .replaceAll('registry.example.com/shop/web', `${stage.registry.host}/${ns.name}`)
  return blockUnder(page, heading, index)
}

async function run({ text, output }: ReturnType<typeof readBlock>, image: string): Promise<string> {
  const { stdout } = succeeded(await stage.project.shell(`exec 2>&1\nIMAGE=${image}\n${text}`))
  expect(stdout, text).toMatch(output ?? /^$/)
  return stdout
}

async function helm(line: string) {
  return succeeded(await stage.workspace.run('helm', `--namespace=${ns.name} ${line}`.split(' ')))
}

/** Installs a release that is older than the webhooks: its template has a tag, and its Pod a digest. */
async function installOldRelease() {
  const { workspace, registry } = stage
  workspace.write('chart/Chart.yaml', { apiVersion: 'v2', name: 'web', version: '1.0.0' })
  workspace.write('chart/templates/web.yaml', workload('Deployment', '{{ .Values.image }}'))
  const first = await registry.push(ns.name, { key: 'team' })
  await stage.beforeWebhooks(() => helm(`install web chart --set=image=${first.tag}`))
  await ns.kubectl('delete pods --all')
  await expect.poll(() => ns.images('Pod')).toEqual([first.pinned])
  expect(await ns.images('Deployment')).toEqual([first.tag])
  return first
}

/** Pins such a release of Helm 4, and then upgrades it and rolls it back. */
export async function pinHelmRelease(): Promise<void> {
  const first = await installOldRelease()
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

/** A restart pins the old tag, and Helm goes on applying the tag without a conflict or a rollout. */
export async function pinByRestart(): Promise<void> {
  const first = await installOldRelease()
  await follow('Pin old tags with the next rollout')
  const { spec } = await ns.get('Deployment')
  await stage.registry.push(ns.name, { key: 'team' })
  await helm('upgrade web chart --reuse-values')
  expect((await ns.get('Deployment')).spec).toEqual(spec)
  await helm(`upgrade web chart --set=image=${images.signed.tag}`)
  expect(await ns.images('Deployment')).toEqual([images.signed.pinned])
  await helm('rollback web')
  expect((await ns.images('Deployment')).join()).toContain(`${first.tag}@`)
}

const IN_PLACE = 'Pin a Deployment without a rollout'

/** Takes the steps, and expects the same ReplicaSet and Pod afterwards, with the digest in both templates. */
async function expectNoRollout(pinned: string, steps: (image: string) => Promise<unknown>) {
  const listUids = async () =>
    [...(await ns.list('ReplicaSet')), ...(await ns.list('Pod'))].map(
      ({ metadata }) => metadata.uid,
    )
  const before = await listUids()
  await steps(await follow('Give a workload a digest'))
  await ns.atRest()
  expect(await listUids()).toEqual(before)
  expect([await ns.images('Deployment'), await ns.images('ReplicaSet')]).toEqual([
    [pinned],
    [pinned],
  ])
}

export async function pinInPlace(): Promise<void> {
  const { tag, pinned } = await stage.registry.push(ns.name, { key: 'team' })
  await stage.beforeWebhooks(() => ns.create(workload('Deployment', tag)))
  await ns.kubectl('delete pods --all')
  await expect.poll(() => ns.images('Pod')).toEqual([pinned])
  await expectNoRollout(pinned, (image) => follow(IN_PLACE, 0, image))
}

/** Under `pin: pods`, a tool's apply keeps the digest of the guide's steps, and undoes one that is set by hand. */
export async function pinInPlaceAndEdit(): Promise<void> {
  const { tag, pinned } = await stage.registry.push(ns.name, { key: 'team' })
  const apply = () =>
    ns.kubectl(
      'apply --server-side --force-conflicts --field-manager=gitops -f -',
      workload('Deployment', tag),
    )
  await apply()
  await expect.poll(() => ns.images('Pod')).toEqual([pinned])
  await expectNoRollout(pinned, (image) => follow(IN_PLACE, 0, image).then(apply))

  const hotfix = await stage.registry.push(ns.name, { key: 'team' })
  await ns.kubectl(`set image deployment/web app=${hotfix.pinned}`)
  await ns.kubectl('rollout restart deployment/web')
  expect(await ns.images('Deployment')).toEqual([hotfix.pinned])
  await apply()
  expect(await ns.images('Deployment')).toEqual([tag])
}

export async function pinHelmReleaseInPlace(): Promise<void> {
  const { pinned } = await installOldRelease()
  const upgrade = readBlock('Give a workload a digest', 1).text.trim()
  const block = readBlock(IN_PLACE)
  const text = block.text.replace(/^kubectl set image .* deployment.*$/m, () => upgrade)
  const output = /paused.*Happy Helming.*resumed/s
  await expectNoRollout(pinned, (image) => run({ ...block, text, output }, image))
  await helm(`upgrade web chart --set=image=${images.signed.tag}`)
}

/** Two field managers own the image of a Deployment that was created, and is then applied server-side. */
export async function applySharedImage(): Promise<void> {
  const { tag } = images.signed
  await stage.beforeWebhooks(() => ns.create(workload('Deployment', tag)))
  const manifest = workload('Deployment', tag)
  const apply = () => ns.kubectl('apply --server-side --field-manager=gitops -f -', manifest)
  await apply()
  expect((await ns.kubectl('rollout restart deployment/web')).stderr).toContain(
    PINNING_SAYS.sharedField,
  )
  await apply()
  expect(await ns.images('Deployment')).toEqual([tag])
}
