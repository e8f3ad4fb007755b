import { expect, test } from 'vitest'
import { runningPod } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { ownedPod, storedWorkload } from '#test/fakes/workloads.ts'
import { policyText } from '#test/fakes/world.ts'
import { DIGEST_SAYS } from '#test/sentences/digests.ts'
import { runs, startAudits } from './setup.ts'

const { world, signed, unsigned, run, audit } = await startAudits()

const VERSION_AT_END = "c.image.matches(':[0-9.]+$')"
const owner = ['apps/v1', 'ReplicaSet', 'web'] as const

const rule = (test: string) =>
  requireTeam('names', ['pods'], {
    spec: {
      validationActions: ['Deny'],
      autogen: { podControllers: { controllers: [] } },
      validations: [{ expression: `object.spec.containers.all(c, ${test})` }],
    },
  })

test.each([
  ['a manifest', ownedPod('web', [signed.tagged]), 'fail'],
  [
    "an operator's Pod",
    runningPod('web-0', [runs(signed)], { owner: ['example.com/v1', 'Database', 'web'] }),
    'cannot-restart',
  ],
  [
    'a Pod whose template the dump lacks',
    runningPod('web-0', [runs(signed)], { owner }),
    'cannot-restart',
  ],
])('a ValidatingPolicy gets %s as it will be pinned', async (_, stored, type) => {
  const pod = type === 'fail' ? { ...stored, metadata: { name: 'web', namespace: 'shop' } } : stored
  const policies = [policyText(world.keys), rule(VERSION_AT_END)]
  const { found, workloads } = await audit([pod], { policies })
  expect(found).toEqual([`web ${type}`, 1])
  expect(workloads[0]?.findings[0]?.message).toContain(`${DIGEST_SAYS.added} ${signed.tagged}`)
})

test.each([
  ['both images', VERSION_AT_END, true],
  ['only the sidecar', `!c.image.startsWith('mesh.') || ${VERSION_AT_END}`, false],
])(
  "beside a sidecar's digest, ours is blamed only if it breaks a rule: %s",
  async (_, test, is) => {
    const sidecar = `mesh.test/proxy:1@sha256:${'a'.repeat(64)}`
    const objects = [storedWorkload('CronJob', 'nightly', [signed.tagged, sidecar])]
    const policies = [policyText(world.keys), rule(test)]
    const { workloads } = await audit(objects, { policies })
    const finding = workloads[0]?.findings.find(({ policy }) => policy === 'names')
    expect(finding?.message.includes(`${DIGEST_SAYS.added} ${signed.tagged}`)).toBe(is)
  },
)

test('a cluster in audit mode pins nothing, but its what-if does', async () => {
  const policies = [policyText(world.keys), rule(VERSION_AT_END)]
  const objects = [
    storedWorkload('CronJob', 'nightly', [signed.tagged]),
    runningPod('bare', [runs(signed)]),
  ]
  const setup = { policies, cluster: { mode: 'audit' } }
  expect((await audit(objects, setup)).found).toEqual([0])
  expect((await audit(objects, { ...setup, proposed: policies })).found).toEqual([
    'nightly fail new',
    1,
  ])
})

test('a running image is verified by a policy whose condition selects its tag', async () => {
  const matchConditions = [
    { name: 'releases', expression: `object.spec.containers.exists(c, ${VERSION_AT_END})` },
  ]
  const policies = [
    policyText(world.keys, { spec: `  matchConditions: ${JSON.stringify(matchConditions)}` }),
  ]
  const pods = [signed, unsigned].map((image, at) => runningPod(`web-${at}`, [runs(image)]))
  const { found, report } = await audit(pods, { policies })
  expect(found).toEqual(['web-1 fail', 1])
  expect(report.clusters[0]?.coverage).toMatchObject({ verified: 1, failing: 1, unchecked: 0 })
})

test.each([
  ['a signed image', signed, [0]],
  ['an unsigned image', unsigned, ['nightly fail', 'web cannot-restart', 1]],
])('an extractor that selects the tag of %s is evaluated on that tag', async (_, image, found) => {
  const expression = `object.spec.containers.filter(c, ${VERSION_AT_END}).map(c, c.image)`
  const spec = `  images: ${JSON.stringify([{ name: 'releases', expression }])}
  autogen: {podControllers: {controllers: []}}
  validationConfigurations: {required: false}`
  const policy = policyText(world.keys, { spec }).replace('images.containers', 'images.releases')
  const objects = [
    storedWorkload('CronJob', 'nightly', [image.tagged]),
    runningPod('web-0', [runs(image)], { owner: ['example.com/v1', 'Database', 'web'] }),
  ]
  expect((await audit(objects, { policies: [policy] })).found).toEqual(found)
})

test('a rule about names makes the audit ask the registry nothing more', async () => {
  const objects = [
    storedWorkload('CronJob', 'nightly', [signed.tagged]),
    runningPod('web-0', [runs(signed)], { owner }),
  ]
  const count = async (test: string) => {
    world.reset()
    await audit(objects, { policies: [policyText(world.keys), rule(test)] })
    return world.registry.requests.length
  }
  expect(await count(VERSION_AT_END)).toBe(await count("c.name != ''"))
})

test.each([
  ['alone', [' '], [0]],
  ['beside a signed image', [' ', signed.tagged], [0]],
  ['beside an unsigned image', [' ', unsigned.tagged], ['web fail', 1]],
])("a template's blank image is no image %s", async (_, images, expected) => {
  const objects = [storedWorkload('Deployment', 'web', images)]
  expect((await audit(objects)).found).toEqual(expected)
  for (const flags of [['--signers'], ['--image', signed.tagged]])
    expect((await run(objects, {}, ...flags)).code, flags.join(' ')).not.toBe(2)
})
