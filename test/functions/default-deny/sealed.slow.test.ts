import { afterAll, describe, expect, test } from 'vitest'
import { objectsAt, withMetadata } from '#shared/json/fields.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { by, createDocuments, exception, start } from './setup.ts'

const world = await createWorld()
const { signer, shopWith, defaultDeny } = createDocuments(world)
const [signed, unsigned] = [
  await world.push('shop/api', ['release']),
  await world.push('shop/x', []),
]
const TIMEOUT = { webhookConfiguration: { timeoutSeconds: 20 } }
const config = { outcomes: { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } } }

useHeldTimers((ms) => ms > 1000)
afterAll(() => world.close())

describe("under onMissing: deny, a workload's tag that is exempt from its signer's policy needs only its signature", () => {
  test.each<[string, string, object, object]>([
    ['an exception that skips the policy', 'pods', {}, {}],
    ['the same, with the signer in another webhook', 'workloads', TIMEOUT, {}],
    ['an exception for the tags', 'workloads', {}, { images: [signed.tagged, unsigned.tagged] }],
    ['the same, with the signer in another webhook', 'pods', TIMEOUT, { images: ['*'] }],
  ])('with %s, and pin: %s', async (_, pin, spec, exempt) => {
    const documents = [signer('shop', 'release', spec), exception(['shop'], exempt), defaultDeny()]
    const { admit } = await start(world, documents, { config, cluster: { pin } })
    const create = (image: string) =>
      admit(
        withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), {
          namespace: 'shop',
        }),
      )
    const { denial, object } = await create(signed.tagged)
    const [stored] = objectsAt(object, 'spec', 'template', 'spec', 'containers')
    expect([denial, stored?.image]).toEqual([undefined, signed.tagged])
    expect((await create(unsigned.tagged)).denial).toContain('Policy default-deny failed')
  })
})

describe('default deny, if a sealed signature ends a validation before it reads the time', () => {
  test.each([
    ['has begun to require it', '2020', true],
    ['will require it one day', '2100', false],
  ])('decides by whether the policy %s', async (_, year, isAdmitted) => {
    const check = `${by('release')} > 0 || time.now() < timestamp('${year}-01-01T00:00:00Z')`
    const { admit } = await start(world, [shopWith([check]), defaultDeny()])
    expect((await admit(podWith([signed.tagged]))).isAdmitted).toBe(isAdmitted)
  })
})
