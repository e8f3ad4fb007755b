import { expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { runningPod, withRecord } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { ownedPod, storedWorkload } from '#test/fakes/workloads.ts'
import { policyText } from '#test/fakes/world.ts'
import { runs, startAudits } from './setup.ts'

const { world, signed, unsigned, run, audit } = await startAudits()

const VERSION_AT_END = "c.image.matches(':[0-9.]+$')"
const owner = ['apps/v1', 'ReplicaSet', 'web'] as const

const POD_ONLY = { podControllers: { controllers: [] } }

const rule = (test: string, autogen: object = POD_ONLY) =>
  requireTeam('names', ['pods'], {
    spec: {
      validationActions: ['Deny'],
      autogen,
      validations: [{ expression: `object.spec.containers.all(c, ${test})` }],
    },
  })

const BANS_TAG = "!c.image.endsWith(':1.0')"
const operator = ['example.com/v1', 'Database', 'web'] as const

/** A Pod that runs a pinned image, and whose seal lists `added`. Without that list, it has an older seal. */
const pinnedPod = (image: string, added: string[] | undefined, options = {}) =>
  withRecord(runningPod('web', [[image, image]], options), added)

// biome-ignore format: one row per line
test.each<[string, () => JsonObject, string | undefined, string | undefined]>([
  ['a manifest', () => ({ ...ownedPod('web', [signed.tagged]), metadata: { name: 'web', namespace: 'shop' } }), undefined, 'fail'],
  ['a CronJob', () => storedWorkload('CronJob', 'web', [signed.tagged]), undefined, 'fail'],
  ["an operator's Pod with a tag", () => runningPod('web', [runs(signed)], { owner: operator }), undefined, 'fail'],
  ["an operator's Pod that mutate has pinned", () => pinnedPod(signed.pinned, [signed.pinned], { owner: operator }), undefined, 'fail'],
  ['a bare Pod that mutate has pinned', () => pinnedPod(signed.pinned, [signed.pinned]), undefined, 'fail'],
  ['a Pod whose operator has written the digest', () => pinnedPod(signed.pinned, [], { owner: operator }), 'fail', undefined],
  ['a Pod that does not record who has pinned it', () => pinnedPod(signed.pinned, undefined, { owner: operator }), 'unknown', 'unknown'],
])('rules get %s with the name that its creator sends', async (_, getObject, ...expected) => {
  const toValidation = (test: string) =>
    policyText(world.keys, { validations: `  - expression: "object.spec.containers.all(c, ${test})"`, spec: `  autogen: ${JSON.stringify(POD_ONLY)}\n  validationConfigurations: {required: false}` })
  for (const [at, test] of [VERSION_AT_END, BANS_TAG].entries())
    for (const policies of [[policyText(world.keys), rule(test)], [toValidation(test)]]) {
      const { found } = await audit([getObject()], { policies })
      expect.soft(found.slice(0, -1), `${test} in ${policies.length} policies`).toEqual(expected[at] ? [`web ${expected[at]}`] : [])
    }
})

test.each([
  ['a rule about its Pods', POD_ONLY],
  ['a rule about itself too', {}],
])('a manifest whose template gets pinned has to pass %s with the digest', async (_, autogen) => {
  const manifest = withMetadata(storedWorkload('CronJob', 'web', [signed.tagged]), {
    uid: undefined,
  })
  const policies = [policyText(world.keys), rule(VERSION_AT_END, autogen)]
  const find = async (pin: string) =>
    (await audit([manifest], { policies, cluster: { pin } })).found
  expect([await find('pods'), await find('workloads')]).toEqual([[0], ['web fail', 1]])
})

test('a cluster in audit mode pins nothing, but its what-if does', async () => {
  const policies = [policyText(world.keys), rule("!c.image.contains('@')")]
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
