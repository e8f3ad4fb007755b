import { expect, onTestFinished, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { toSpec } from '#test/fakes/workloads.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { getImage, type Workload } from './cluster.ts'
import type { Files } from './files.ts'
import { openFleet } from './fleet.ts'
import { digests, type ImageName, locked, useRegistries, world } from './registries.ts'

useRegistries()

const east: Workload[] = [
  { name: 'web', image: 'old' },
  { name: 'nightly', image: 'old', kind: 'CronJob' },
  { name: 'private', image: 'old', kind: 'at zero', isLocked: true },
  { name: 'other', image: 'both' },
]
const block = (image: ImageName = 'old', repository = image) =>
  printedBlock(
    [digests.get(image)!],
    [world.registry, locked].map(({ host }) => `${host}/shop/${repository}`),
  )
const UNREAD = { clusters: { east: {}, west: {} } }

test('deploy names what a block stops and the cluster that it cannot read, and goes on', async () => {
  const fleet = await openFleet(UNREAD, { east })
  await fleet.edit({ ...UNREAD, more: [block()] })
  const { code, said } = await fleet.deploy()
  expect(code, said).toBe(0)
  expect(said).toContain(
    'warning: east: policy block blocks an image of CronJob shop/nightly, Deployment shop/private, Deployment shop/web.',
  )
  expect(said).toMatch(/warning: west: .*workloads could not be read/)
  expect(await fleet.replay()).toEqual(['east calls', 'east/other'])
  await fleet.sync('east')
  const status = await fleet.run('status --cluster east')
  expect([status.code, status.out]).toEqual([0, expect.stringContaining('blocks an image of Pod')])
})

const edit = (document: ReturnType<typeof block>) => ({
  ...document,
  spec: { ...document.spec, validations: [{ expression: 'images.containers == []' }] },
})

testVariants<[string, Files, () => Files, number, string]>(
  [
    ['an edited block', {}, () => ({ more: [edit(block())] }), 1, 'policy block denies'],
    [
      'another denial of the same workloads',
      {},
      () => ({ keys: ['other'] }),
      1,
      'policy signed denies',
    ],
    [
      'another change in an unread cluster',
      UNREAD,
      () => ({ keys: ['release'] }),
      2,
      'error: west: this deployment changes policy signed',
    ],
    [
      'a cluster that leaves the block out',
      { clusters: { east: { policies: ['signed'] } } },
      () => ({}),
      1,
      'add block to that list',
    ],
  ],
  oneIn(3),
)('it stops for %s', async (_, first, change, code, text) => {
  const fleet = await openFleet(first, { east })
  await fleet.edit({ ...first, more: [block()], ...change() })
  const said = expect.stringContaining(text)
  expect(await fleet.deploy()).toEqual({ code, hasMoved: false, said })
})

const exempt = (name: string, images: string[]) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'vendor', namespace: 'shop' },
  spec: {
    policyRefs: [{ kind: 'ImageValidatingPolicy', name }],
    matchConditions: [{ name: 'shop', expression: "request.namespace == 'shop'" }],
    images,
  },
})
const cache: Workload = { name: 'cache', image: 'unsigned' }
const idle: Workload = { ...cache, name: 'idle', kind: 'CronJob' }
const hide = (workload: Workload) => ({ ...workload, isLocked: true })
const getNextTag = () => `${getImage(cache)}.1`

testVariants<[string, () => Workload[], ImageName, number, string]>(
  [
    [
      'goes on if a deleted tag has held the blocked digest',
      () => [cache, idle],
      'unsigned',
      0,
      'blocks an image of CronJob shop/idle, Deployment shop/cache',
    ],
    ['stops for any other deleted tag', () => [cache], 'old', 1, 'denies Deployment shop/cache'],
    [
      'stops for the tag that is to replace the blocked one',
      () => [{ ...cache, isRollingOut: true, spec: toSpec([getNextTag()]) }],
      'unsigned',
      1,
      'denies Deployment shop/cache',
    ],
    [
      'goes on without a login if the workload runs the blocked digest',
      () => [hide(cache)],
      'unsigned',
      0,
      'also denies the good tags of that repository',
    ],
    [
      'stops without a login for another workload',
      () => [cache, idle].map(hide),
      'unsigned',
      1,
      'denies CronJob shop/idle,',
    ],
  ],
  oneIn(3),
)('with an exempt tag that does not resolve, it %s', async (_, list, image, code, text) => {
  const exception = exempt('signed', [getImage(cache), getImage(hide(cache)), getNextTag()])
  const env = { PASSWORD: 'wrong' }
  const fleet = await openFleet({ env, more: [exception] }, { east: list() })
  const { repositories } = world.registry
  const stored = repositories.get('shop/unsigned')!
  repositories.delete('shop/unsigned')
  onTestFinished(() => void repositories.set('shop/unsigned', stored))
  await fleet.edit({ env, more: [exception, block(image, 'unsigned')] })
  const said = expect.stringContaining(text)
  expect(await fleet.deploy()).toEqual({ code, hasMoved: code === 0, said })
})

testVariants(
  [
    ['goes on while the tag stays exempt', true, 0],
    ['stops if the exception is removed', false, 1],
  ],
  oneIn(3),
)('with an earlier build of an exempt tag, it %s', async (_, isKept, code) => {
  const more = [exempt('signed', [getImage(cache)])]
  const fleet = await openFleet({ more }, { east: [{ ...cache, isUnpinned: true }] })
  const { target } = await world.push('shop/unsigned', [])
  await pushImage(target, { text: 'a newer build', tag: '1.0' })
  onTestFinished(async () => void (await world.push('shop/unsigned', [])))
  await fleet.edit({ more: isKept ? [...more, block()] : [] })
  expect(await fleet.deploy()).toMatchObject({ code, hasMoved: code === 0 })
})

test('it warns of an exception that lifts a block', async () => {
  const fleet = await openFleet({ more: [block()] }, { east: [] })
  await fleet.edit({ more: [block(), exempt('block', [getImage(east[0]!)])] })
  expect((await fleet.deploy()).said).toContain('does not stop what the exception shop/vendor')
})
