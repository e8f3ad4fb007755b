import { describe, expect, test } from 'vitest'
import { printedBlock } from '#test/fakes/block.ts'
import { ownedPod } from '#test/fakes/workloads.ts'
import { exception, forEvery } from '#test/functions/default-deny/setup.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { rule } from '../../webhook/verified-list/passing/documents.ts'
import { type Outage, useProject } from './default-deny-setup.ts'

const project = await useProject()
const { defaultDeny, exempting, host, matching, openCluster, setPod, shop, signer, timeout } =
  project
const { blocked, stranger, unsigned, web } = project

const STATES: Outage[] = ['none', 'functions', 'mutate', 'registry']
const WEB = setPod('web', [web.tagged])
const every = (test: string) => `object.spec.containers.all(c, ${test})`
const when = (expression: string) => ({ matchConditions: [{ name: 'c', expression }] })
const IS_RELEASE = every("c.image.endsWith(':1.0')")
const OR_SIGNED = 'verifyImageSignatures(i, [attestors.project]) > 0'
const OPTIONAL = { validationConfigurations: { required: false } }

/** It wants a second signature, which no image has. */
const approval = (spec: object = {}) =>
  signer('approval', 'audit', { ...matching(`${host}/*`), ...OPTIONAL, ...spec })

// biome-ignore format: one row per line
testVariants<[string, object[]]>([
  ['a validation of a ValidatingPolicy', [rule(`!${IS_RELEASE}`)]],
  ['its match condition', [rule('false', when(IS_RELEASE))]],
  ['a validation of an image policy', [approval(forEvery(`!i.endsWith(':1.0') || ${OR_SIGNED}`))]],
  ["an exception's condition", [approval(), exception(['approval'], when(every("c.image.contains('@')")))]],
  ["an exception's pattern", [approval(), exempting([`${web.reference}@*`], ['approval'])]],
], oneIn(2))('with and without an outage, our digest gets no tag past %s', async (_, documents) => {
  const deployed = await openCluster([WEB]).deploy([shop(), ...documents])
  for (const state of STATES) expect.soft(await deployed.send(state), state).toEqual([[]])
})

test('a tag comes back beside a ban of latest and a rule that requires a digest', async () => {
  const rules = ["!c.image.endsWith(':latest')", "c.image.contains(':')", "c.image.contains('@')"]
  const documents = rules.map((each, at) => rule(every(each), {}, `rule-${at}`))
  const deployed = await openCluster([WEB]).deploy([shop(), ...documents])
  for (const state of STATES) expect.soft(await deployed.send(state), state).toEqual([[web.pinned]])
  expect((await deployed.forecast()).comeBack).toBe(1)
})

describe.each([
  ['shares', {}],
  ['does not share', timeout(10)],
])("if default deny %s its signer's webhook", (_, spec) => {
  test('a tag gets the digest that its exception names, and signed tags still come back', async () => {
    const named = exempting([`${stranger.reference}@${stranger.digest}`])
    const pods = [WEB, setPod('tool', [stranger.tagged])]
    const deployed = await openCluster(pods).deploy([shop(spec), defaultDeny(), named])
    expect(await deployed.send('none')).toEqual([[web.pinned], [stranger.pinned]])
    expect(await deployed.send('functions')).toEqual([[web.pinned], []])
  })

  test("an operator's tag is pinned under an exception to its signer", async () => {
    const pods = [ownedPod('db', [web.tagged])]
    const deployed = await openCluster(pods).deploy([
      shop(spec),
      defaultDeny(),
      exception(['shop']),
    ])
    expect(await deployed.send('none')).toEqual([[web.pinned]])
  })
})

test('a block stops its build under an exempt tag of another repository, and other tags come back', async () => {
  const block = printedBlock([blocked.digest], [`${host}/first/blocked`])
  const exempt = exempting([blocked.tagged, unsigned.tagged], ['shop', 'default-deny'])
  const pods = [setPod('good', [unsigned.tagged]), setPod('bad', [blocked.tagged])]
  const deployed = await openCluster(pods).deploy([shop(), defaultDeny(), exempt, block])
  expect(await deployed.send('none')).toEqual([[unsigned.tagged], []])
  for (const state of STATES)
    expect.soft(await deployed.send(state, pods.slice(0, 1)), state).toEqual([[unsigned.tagged]])
})
