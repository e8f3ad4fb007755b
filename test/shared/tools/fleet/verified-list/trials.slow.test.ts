import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { MARK, MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { AUDIT, forEvery } from '#test/functions/default-deny/setup.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { useProject } from './default-deny-setup.ts'

const {
  acme,
  byName,
  defaultDeny,
  exempting,
  matching,
  openCluster,
  setPod,
  shop,
  signer,
  stranger,
  timeout,
  unsigned,
  web,
  world,
} = await useProject()

const EVERYTHING = matching('*')
const OPEN = { failurePolicy: 'Ignore', matchConditions: [] }
const ON_TRIAL = { ...AUDIT, matchConditions: [] }
const UNPINNING = { validationConfigurations: { mutateDigest: false, required: false } }
const READS_LABELS = forEvery('!has(object.metadata.labels)')

const PODS = [
  setPod('signed', [web.pinned]),
  setPod('sidecar', [web.pinned, stranger.tagged]),
  setPod('exempt', [unsigned.tagged]),
  setPod('unsigned', [unsigned.pinned]),
]
const EXEMPT = exempting([unsigned.tagged], ['shop'])

describe.each([
  ['closed', shop(), false],
  ['open', shop(OPEN), false],
  ['open, with the digest map', shop(OPEN), true],
])('beside a policy that denies and fails %s', (_, denying, hasMap) => {
  // biome-ignore format: one row per line
  testVariants<[string, object]>([
    ['is about other images, and states a timeout', acme({ ...AUDIT, ...timeout(10) })],
    ['rejects every image', signer('trial', 'audit', { ...ON_TRIAL, ...EVERYTHING })],
    ['does so without pinning', signer('trial', 'audit', { ...ON_TRIAL, ...EVERYTHING, ...UNPINNING })],
    ['cannot use the list', byName('true', { ...ON_TRIAL, ...READS_LABELS, ...UNPINNING })],
    ['is of default deny', defaultDeny(ON_TRIAL)],
  ], oneIn(3))('the same Pods come back with a trial that %s', async (_, trial) => {
    const deployed = await openCluster(PODS.slice(0, 3), { hasMap }).deploy([denying, EXEMPT, trial])
    const back = [[web.pinned], [web.pinned, stranger.tagged], [unsigned.tagged]]
    expect(await deployed.send('registry', PODS)).toEqual([...back, []])
    expect(await deployed.send('functions')).toEqual(back)
    expect((await deployed.forecast()).comeBack).toBe(3)
  })
})

test('a trial does not choose the digest of a tag in the map', async () => {
  const running = await world.push('shop/moved', ['release'])
  const descriptor = await pushImage(running.target, { text: 'newer', tag: '1.0' })
  const { release, audit } = world.signers
  await signImage(running.target, { ...running, descriptor }, [release, audit], 'tag')
  const annotations = { [MARK_ANNOTATION]: MARK.notNeeded }
  const cluster = openCluster([withMetadata(setPod('moved', [running.pinned]), { annotations })])

  const deployed = await cluster.deploy([
    shop(),
    signer('trial', 'audit', { ...AUDIT, ...EVERYTHING }),
  ])

  expect(await deployed.send('functions', [setPod('moved', [running.tagged])])).toEqual([
    [running.pinned],
  ])
})
