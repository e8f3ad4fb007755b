import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { parseMap } from '#shared/tools/webhook/digest-map/format.ts'
import { exception } from '#test/functions/default-deny/setup.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { type Outage, useProject } from '../verified-list/default-deny-setup.ts'

const {
  exempting,
  exemptingAllOf,
  host,
  matching,
  openCluster,
  setPod,
  shop,
  signer,
  stopRegistry,
  stranger,
  unsigned,
  web,
} = await useProject()

const STATES: Outage[] = ['none', 'functions', 'mutate', 'registry']
const when = (expression: string) => ({ matchConditions: [{ name: 'releases', expression }] })
const anyImage = (test: string) => `object.spec.containers.exists(c, ${test})`
const IS_RELEASE = anyImage("c.image.matches(':[0-9.]+$')")
const RELEASES = when(IS_RELEASE)
const UNPINNING = { validationConfigurations: { mutateDigest: false, verifyDigest: false } }

/** It wants a second signature, which no image has. */
const approval = (spec: object) =>
  signer('approval', 'audit', { ...matching(`${host}/*`), ...spec })
const WEB = setPod('web', [web.tagged])

describe('with and without an outage, no image gets in that a policy fails under its written name', () => {
  const STRICT = when(`object.metadata.?labels.?tier.orValue('') == 'strict' && ${IS_RELEASE}`)
  const OF_STRANGERS = { ...RELEASES, ...matching(`${host}/stranger/*`) }
  const WITH_STRANGER = setPod('web', [web.tagged, stranger.pinned])
  const expression = "object.spec.containers.map(c, c.image).filter(i, !i.contains('@'))"
  const EXTRACTING = { images: [{ name: 'containers', expression }] }

  // The refresh sees the first Pod. If there is a second, that one is sent.
  // biome-ignore format: one row per line
  testVariants<[string, object[], JsonObject, JsonObject?]>([
    ['that policy alone pins the tag', [shop(RELEASES)], setPod('web', [unsigned.tagged])],
    ['another policy pins the tag too', [shop(), approval(RELEASES)], WEB],
    ['only another policy pins the tag', [shop(), approval({ ...RELEASES, ...UNPINNING })], WEB],
    ['it fails another image of the Pod', [shop(), approval(OF_STRANGERS)], WITH_STRANGER],
    ['the Pod has gained that image since the refresh', [shop(), approval(OF_STRANGERS)], WEB, WITH_STRANGER],
    ["a new owner's Pod would get a fallback", [shop(), approval(STRICT)], WEB, setPod('new', [web.tagged], { labels: { tier: 'strict' } })],
    ['the digest would bring it under an exception', [shop(), approval(UNPINNING), exception(['approval'], when(anyImage("c.image.contains('@')")))], WEB],
    ['the digest would hide it from an extractor', [shop(), approval({ ...UNPINNING, ...EXTRACTING })], WEB],
    ['the Pod is listed, and only a twin pins its exempt tag', [shop(), exemptingAllOf([unsigned.reference], ['shop']), approval({ ...RELEASES, ...UNPINNING })], setPod('web', [unsigned.tagged])],
  ], oneIn(3))('if %s', async (_, documents, seen, sent = seen) => {
    const deployed = await openCluster([seen]).deploy(documents)
    for (const state of STATES) expect.soft(await deployed.send(state, [sent]), state).toEqual([[]])
  })
})

test('a signed release runs, and comes back once its condition is written as the audit advises', async () => {
  const cluster = openCluster([WEB])
  const before = await cluster.deploy([shop(RELEASES)])
  expect([await before.send('none'), await before.send('functions')]).toEqual([
    [[web.pinned]],
    [[]],
  ])
  const { comeBack, blocked } = await before.forecast()
  const message = expect.stringContaining('match condition releases of policy shop')
  expect([comeBack, blocked]).toMatchObject([
    0,
    [{ reason: 'map-policy', policy: 'shop', message }],
  ])

  const [advised = ''] = /object\.spec.*\)/.exec(blocked[0]!.fix) ?? []
  const after = await cluster.deploy([shop(when(advised))])
  expect(await after.send('functions')).toEqual([[web.pinned]])
  expect((await after.forecast()).comeBack).toBe(1)
})

test('such a policy takes the stored tag and its fallback out of the map, even while the registry is down', async () => {
  const cluster = openCluster([WEB])
  await cluster.deploy([shop()])
  stopRegistry()
  await cluster.deploy([shop(), approval(UNPINNING)])
  expect(
    parseMap(cluster.map[0])
      .map(({ owner }) => owner)
      .sort(),
  ).toEqual(['uid-web', '~'])
  await cluster.deploy([shop(), approval({ ...RELEASES, ...UNPINNING })])
  expect(parseMap(cluster.map[0])).toEqual([])
})

describe('where its digest would end an exception for the tag', () => {
  const open = (spec: object) =>
    openCluster([WEB]).deploy([
      shop(spec),
      approval(UNPINNING),
      exempting([web.tagged], ['approval']),
    ])

  test('the tag comes back with the digest that the refresh has listed for it', async () => {
    const deployed = await open({ failurePolicy: 'Ignore' })
    expect(await deployed.send('functions')).toEqual([[web.pinned]])
  })

  test('a tag that needs the digest is mapped, so that validate can still admit it', async () => {
    expect(await (await open({})).send('mutate')).toEqual([[web.pinned]])
  })
})
