import { describe, expect, test } from 'vitest'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { startServices } from './cluster.ts'
import { drawImage, drawManifest, type Manifest } from './draw-cases.ts'
import { drawProject, drawScope, listOthers } from './draw-project.ts'
import { DEFAULT_DENY, deletePolicy, describeProject, type Project } from './project.ts'

const { supply, deploy } = await startServices()
const OTHERS = listOthers(new Random(0), supply).map(({ name }) => name)
/** Default deny applies here, whatever its scope. */
const IN_SHOP = { namespace: 'shop' }

/** Deploys the project, and returns the manifests that default deny denies. */
async function listDenied(project: Project, manifests: readonly Manifest[]): Promise<Manifest[]> {
  const { admit } = await deploy(project)
  const denied: Manifest[] = []
  for (const each of manifests)
    if ((await admit(each.object)).denying.includes(DEFAULT_DENY)) denied.push(each)
  return denied
}

/** Draws a project in which nothing exempts a stranger from default deny. */
function drawClosed(random: Random): Project {
  const project = drawProject(random, supply, '0.9')
  const exceptions = project.exceptions.filter(
    ({ policies, folders }) =>
      !policies.includes(DEFAULT_DENY) || folders?.includes('stranger') === false,
  )
  return { ...project, exceptions }
}

/** Between them, these have all that a policy can verify without being a signer's. */
function drawStrangers(random: Random): Manifest[] {
  return (['stranger/tool', 'stranger/miner'] as const).map((name) =>
    drawManifest(random, [supply.named(name)], IN_SHOP),
  )
}

describe("default deny passes no more after a policy is added that is no signer's", () => {
  const cases = listSeeds(OTHERS.length, OTHERS.length).map((seed, at) => ({
    seed,
    name: OTHERS[at % OTHERS.length]!,
    isWidest: at < OTHERS.length,
  }))

  test.for(cases)('$name, with seed $seed', async ({ seed, name, isWidest }) => {
    const random = new Random(seed)
    const drawn = drawClosed(random)
    const { scope } = drawn.defaultDeny
    const draft = listOthers(random, supply).find((each) => each.name === name)!
    // A policy verifies the most if it matches every image, and shares the webhook of default deny.
    const widest = { folder: undefined, scope: draft.isNamespaced ? 'all' : scope } as const
    const added = { ...drawScope(random, draft, scope), ...(isWidest && widest) }
    const before = deletePolicy(drawn, added)
    const after = { ...before, policies: [...before.policies, added] }
    const strangers = drawStrangers(random)
    const more = [0, 1].map(() => drawManifest(random, [random.pick(supply.images)]))

    const denied = await listDenied(before, [...strangers, ...more])
    expect(denied, describeProject(before)).toEqual(expect.arrayContaining(strangers))
    expect(await listDenied(after, denied), describeProject(after)).toEqual(denied)
  })
})

describe('default deny passes no more after an image is taken out of an exception', () => {
  test.for(listSeeds(3, 1))('with seed %d', async (seed) => {
    const random = new Random(seed)
    const drawn = drawClosed(random)
    const names = drawn.policies.filter(({ isNamespaced }) => !isNamespaced).map(({ name }) => name)
    const policies = [DEFAULT_DENY, ...names.filter(() => random.chance(0.5))]
    const last = random.pick(['shop', 'vendor', 'built'] as const)
    const exempting = (...folders: ('stranger' | typeof last)[]): Project => ({
      ...drawn,
      exceptions: [...drawn.exceptions, { name: 'edited', policies, folders, isExpired: false }],
    })
    const strangers = drawStrangers(random)
    const more = [0, 1, 2].map(() => drawManifest(random, [drawImage(random, supply)]))
    const manifests = [...strangers, ...more]
    const about = describeProject(exempting('stranger', last))

    const withBoth = await listDenied(exempting('stranger', last), manifests)
    expect(withBoth, about).not.toContain(strangers[0])
    const withOne = await listDenied(exempting(last), manifests)
    expect(withOne, about).toEqual(expect.arrayContaining([...withBoth, ...strangers]))
    await expect(deploy(exempting()), about).rejects.toMatchObject({
      errors: [{ message: expect.stringMatching(/delete the.* exception/i) }],
    })
    expect(await listDenied(drawn, withOne), about).toEqual(withOne)
  })
})
