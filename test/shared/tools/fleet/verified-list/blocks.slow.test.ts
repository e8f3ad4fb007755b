import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { ownedPod } from '#test/fakes/workloads.ts'
import { connect, start } from '#test/functions/default-deny/setup.ts'
import { testVariants } from '#test/runner/variants.ts'
import { useProject } from './default-deny-setup.ts'

const project = await useProject()
const { defaultDeny, exempting, host, openCluster, pod, shop, stopRegistry, world } = project
const { web, stranger, unsigned, tools, blocked } = project
const signed = await world.push('shop/bad', ['release'])
for (const [from, to] of Object.entries({ 'shop/bad': 'shop/copy', 'acme/blocked': 'acme/copy' }))
  world.registry.repositories.set(to, world.registry.repositories.get(from)!)

const DIGESTS = [signed.digest, blocked.digest]
const REPOSITORIES = [signed, blocked, web, unsigned, tools].map(({ reference }) => reference)
const BLOCK = printedBlock(DIGESTS, REPOSITORIES)
const COPY = `${host}/acme/copy@${blocked.digest}`
const EXEMPT = [...[stranger, unsigned, tools, blocked].map(({ tagged }) => tagged), COPY]
const OPEN = [shop(), exempting(EXEMPT, ['shop'])]
const CLOSED = [shop(), defaultDeny(), exempting(EXEMPT, ['shop', 'default-deny'])]

const containers = [{ name: 'web', image: web.pinned }]
const GOOD = [web, unsigned, tools, stranger].map(({ tagged }) => pod(tagged))
const BAD = [
  ...[signed.tagged, blocked.tagged, COPY, `${host}/shop/copy:1.0`].map((image) => pod(image)),
  ownedPod('init', { containers, initContainers: [{ name: 'init', image: signed.pinned }] }),
  ownedPod('mount', { containers, volumes: [{ name: 'a', image: { reference: blocked.tagged } }] }),
]
const EXPECTED = [...GOOD.map(() => true), ...BAD.map(() => false)]

const MANY = Array.from({ length: 8 }, (_, block) => {
  const digests = Array.from({ length: 8 }, (_, at) => `sha256:${`${block}${at}`.repeat(32)}`)
  return printedBlock(digests, [`${host}/older/${block}`], `older-${block}`)
})

testVariants<[string, object[]]>([
  ['under default deny', CLOSED],
  ['without default deny', OPEN],
  ['beside more blocks than a match condition holds', [...CLOSED, ...MANY]],
])('%s, a block stops only its digests, also in an outage', async (_, documents) => {
  const cluster = openCluster([...GOOD, ...BAD])
  const listStored = () =>
    DIGESTS.filter((each) => JSON.stringify([cluster.list, cluster.map]).includes(each))
  const before = await cluster.deploy(documents)
  expect(await before.comeBack()).not.toContain(false)
  expect(listStored()).toContain(signed.digest)
  const after = await cluster.deploy([...documents, BLOCK])
  expect(listStored()).toEqual([])
  expect(await before.comeBack(BAD)).not.toContain(true)
  expect(await after.run()).toEqual(EXPECTED)
  expect(await after.comeBack()).toEqual(EXPECTED)
  const forecast = await after.forecast()
  expect(forecast.comeBack).toBe(GOOD.length)
  expect(JSON.stringify(forecast)).toContain('use a release that is not blocked')
  expect(JSON.stringify(forecast)).not.toContain('add an exception')
})

describe('at admission', () => {
  const open = () => start(world, [...CLOSED, BLOCK])

  test('a denial names the image, and advises no exception', async () => {
    const { denial } = await (await open()).admit(pod(blocked.tagged))
    expect(denial).toContain(`blocked, so use another release: ${blocked.tagged}@sha256:`)
    expect(denial).not.toContain('exception')
  })

  test('while the registry is down, only the tags of its repositories are denied', async () => {
    const { admit } = await open()
    stopRegistry()
    expect((await admit(pod(stranger.tagged))).isAdmitted).toBe(true)
    expect((await admit(pod(tools.tagged))).isAdmitted).toBe(false)
    expect((await admit(pod(web.tagged))).denial).toMatch(
      /write the digest into the image, which policy block needs.* and default-deny and shop in its policyRefs/,
    )
    const advised = [
      shop(),
      defaultDeny(),
      BLOCK,
      exempting([web.pinned], ['shop', 'default-deny']),
    ]
    expect((await (await start(world, advised)).admit(pod(web.pinned))).isAdmitted).toBe(true)
  })

  test('a debug container is denied', async () => {
    const spec = { containers, serviceAccountName: 'default' }
    const oldObject = ownedPod('web', spec)
    const ephemeralContainers = [{ name: 'debug', image: blocked.tagged }]
    const object = ownedPod('web', { ...spec, ephemeralContainers })
    const update = { operation: 'UPDATE', subResource: 'ephemeralcontainers', oldObject } as const
    expect((await (await open()).admit(object, update)).denial).toContain('blocked, so')
  })

  test('a workload can be scaled down, deleted and fixed, but not rolled back', async () => {
    const deployed = await open()
    const down = await connect(world, 'down', deployed)
    const create = (image: string, replicas = 2): JsonObject => {
      const own = Object(workload('Deployment', image, { name: 'web', namespace: 'shop' }))
      return { ...own, spec: { ...own.spec, replicas } }
    }
    const [bad, good] = [create(signed.pinned), create(web.tagged)]
    const results = [
      await down(create(signed.pinned, 0), { operation: 'UPDATE', oldObject: bad }),
      await down(bad, { operation: 'DELETE', oldObject: bad }),
      await deployed.admit(good, { operation: 'UPDATE', oldObject: bad }),
      await deployed.admit(bad, { operation: 'UPDATE', oldObject: good }),
    ]
    expect(results.map(({ isAdmitted }) => isAdmitted)).toEqual([true, true, true, false])
  })
})
