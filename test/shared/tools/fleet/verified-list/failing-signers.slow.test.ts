import { afterAll, beforeEach, expect, test } from 'vitest'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { formatRules, getValidity, parseRole } from '#shared/tools/fleet/verified-list/role.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { formatEntryName } from '#shared/tools/webhook/verified-list/names.ts'
import { createWorld } from '#test/fakes/world.ts'
import { by, createDocuments, forEvery } from '#test/functions/default-deny/setup.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { useProject } from './default-deny-setup.ts'
import { FAILING_SIGNER } from './released-projects.ts'

const { defaultDeny, host, matching, openCluster, setPod, signer, stopRegistry, timeout, world } =
  await useProject()
const elsewhere = await createWorld()
const hosts = [host, elsewhere.registry.host]

beforeEach(() => elsewhere.reset())
afterAll(() => elsewhere.close())

async function pushElsewhere(name: string) {
  const image = await elsewhere.push(name, [])
  await signImage(image.target, image, [world.signers.release, world.signers.audit], 'tag')
  return image.pinned
}

const approved = (await world.push('shop/approved', ['release', 'audit'])).pinned
const built = (await world.push('shop/built', ['release'])).pinned
const sidecar = await pushElsewhere('shop/sidecar')
const proxy = await pushElsewhere('mesh/proxy')

const WORKLOADS = {
  approved: [approved],
  built: [built],
  'approved-with-sidecar': [approved, sidecar],
  'built-with-sidecar': [built, sidecar],
  'approved-with-proxy': [approved, proxy],
  'built-with-proxy': [built, proxy],
}
const PODS = Object.entries(WORKLOADS).map(([name, images]) => setPod(name, images))
const IS_APPROVED = Object.keys(WORKLOADS).map((name) => name.startsWith('approved'))

const wantingBoth = (spec: object) =>
  createDocuments(world).shopWith([`${by('release', 'audit')} == 2`], {
    ...matching(...hosts.map((each) => `${each}/shop/*`)),
    ...spec,
  })
const mesh = signer('mesh', 'release', matching(`${elsewhere.registry.host}/mesh/*`))

describeVariants([
  ['shares the webhook of default deny', {}],
  ['has a webhook of its own', timeout(5)],
  ['fails open', { failurePolicy: 'Ignore' }],
])('if a policy that wants two signatures %s', (_, spec) => {
  const documents = [defaultDeny(), wantingBoth(spec), mesh]

  /** Deploys, and lists all workloads for default deny, as release 0.9.0 did for one signature. */
  async function listAll() {
    const cluster = openCluster(PODS, { hosts })
    const { files } = await cluster.refresh(documents)
    const { lists } = await findVerifiedLists(files)
    const { hash } = lists.find(({ policies }) =>
      policies.some(({ name }) => name === 'default-deny'),
    )!
    const clock = { validHours: 24, now: world.clock.now }
    const names = Object.values(WORKLOADS).map((images) =>
      formatEntryName('shop', [images, [], []]),
    )
    const read = () => parseRole(cluster.list[0], clock).entries
    const others = read().filter((entry) => entry.hash !== hash)
    const entries = names.map((name) => ({ hash, name, ...getValidity(clock) }))
    cluster.list[0] = { ...cluster.list[0], rules: formatRules([...others, ...entries]) }
    const findListed = () =>
      names.map((name) => read().some((each) => each.hash === hash && each.name === name))
    expect(findListed()).not.toContain(false)
    return { ...cluster, findListed }
  }

  test('the next refresh removes the images with one, as the functions and the audit say', async () => {
    const cluster = await listAll()
    const deployed = await cluster.deploy(documents)
    expect(cluster.findListed()).toEqual(IS_APPROVED)
    expect([await deployed.run(), await deployed.comeBack()]).toEqual([IS_APPROVED, IS_APPROVED])
    const { comeBack, blocked } = await deployed.forecast()
    const names = blocked.flatMap(({ workloads }) => workloads.map(({ name }) => name))
    expect([comeBack, [...new Set(names)].sort()]).toEqual([
      3,
      ['built', 'built-with-proxy', 'built-with-sidecar'],
    ])
    expect([...new Set(blocked.map(({ reason }) => reason))]).toEqual(['rejected'])
  })

  test("it does so while another image's registry is down, and keeps the others", async () => {
    const cluster = await listAll()
    elsewhere.registry.failures.add({
      kind: 'status',
      status: 503,
      headers: { 'retry-after': '0' },
    })
    const deployed = await cluster.deploy(documents)
    expect(cluster.findListed()).toEqual(IS_APPROVED)
    expect(await deployed.comeBack()).toEqual(IS_APPROVED)
  })

  test('an outage removes no entry if the policy also blocks a signer', async () => {
    const blocking = wantingBoth({
      ...spec,
      ...forEvery(`${by('release', 'audit')} == 2`, `${by('other')} == 0`),
    })
    const cluster = openCluster(PODS, { hosts })
    await cluster.deploy([defaultDeny(), blocking, mesh])
    stopRegistry()
    const deployed = await cluster.deploy([defaultDeny(), blocking, mesh])
    expect(await deployed.comeBack()).toEqual(IS_APPROVED)
  })
})

test('the lists of such a project have the hashes that release 0.9.0 gave them', async () => {
  const { files } = await openCluster([]).refresh(FAILING_SIGNER)
  const { lists } = await findVerifiedLists(files)
  expect(lists.map(({ hash }) => hash)).toEqual([
    'e19053f368ddf81efc0afff575b4bd42',
    '48d020b83477e6902c7fbc27a7d1de4d',
  ])
})
