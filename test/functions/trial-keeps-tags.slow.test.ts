import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { podWith } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  AUDIT,
  connect,
  type Deployed,
  deploy,
  exception,
  type Settings,
  start,
} from './default-deny/setup.ts'
import { createShop } from './shop.ts'

const { world, signed, unsigned, open, signer, defaultDeny } = await createShop()
const DENY = { validationActions: ['Deny'] }
const SEAL_ONLY = { outcomes: { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } } }

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

describe('a trial', () => {
  const trial = signer('shop', 'release', AUDIT)

  test.each([
    ['alone', [trial], {}],
    ['beside default deny on trial', [trial, defaultDeny(AUDIT)], {}],
    ['if only the seal is trusted', [trial, defaultDeny(AUDIT)], SEAL_ONLY],
    [
      'of default deny, beside a signer that an exception skips',
      [signer('shop', 'release'), exception(['shop']), defaultDeny(AUDIT)],
      {},
    ],
  ])('writes no digest %s, and warns only of an unsigned image', async (_, documents, config) => {
    const { admit } = await start(world, documents, { config })
    for (const image of [signed, unsigned]) {
      const { object, warnings } = await admit(podWith([image.tagged]))
      expect([listImages(object!), warnings.length > 0]).toEqual([
        [image.tagged],
        image === unsigned,
      ])
    }
  })

  test('keeps the digest that a Pod has', async () => {
    const earlier = await start(world, [signer('shop', 'release')])
    const oldObject = (await earlier.admit(podWith([signed.tagged]))).object!
    const object = JSON.parse(JSON.stringify(oldObject))
    object.spec.containers[0].image = signed.tagged
    expect(await (await open([trial]))(object, { operation: 'UPDATE', oldObject })).toBe(
      signed.pinned,
    )
  })

  test('pins nothing through the stale webhook of a denying policy', async () => {
    const vendor = signer('vendor', 'other')
    const functions = await deploy(world, [vendor, trial])
    const admit = await connect(world, functions, await deploy(world, [vendor]))
    expect(listImages((await admit(podWith([signed.tagged]))).object!)).toEqual([signed.tagged])
  })
})

describe('going to Deny, or back', () => {
  type Action = 'Audit' | 'Deny'
  const ACTIONS: Action[] = ['Audit', 'Deny']
  const vendors = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => signer(name, 'other'))
  const ofOperator = {
    name: 'web',
    namespace: 'shop',
    ownerReferences: [{ apiVersion: 'a.io/v1', kind: 'Db', name: 'a', uid: 'a', controller: true }],
  }

  /** Both functions and both webhook configurations, each from one of the two versions. */
  async function mix(
    versions: Record<Action, Deployed>,
    [mutate, validate, mutating, validating]: Action[],
  ) {
    const post = (url: string, body: JsonObject) =>
      versions[url.includes('/mutate/') ? mutate! : validate!].post(url, body)
    const configurations = [
      versions[mutating!].generated.mutating,
      versions[validating!].generated.validating,
    ]
    const synced = { ...versions.Deny, generated: { ...versions.Deny.generated, configurations } }
    return connect(world, { ...versions.Deny, post }, synced)
  }

  testVariants<[string, (action: object) => object[], Settings?]>(
    [
      ['one policy', (action) => [signer('shop', 'release', action)]],
      [
        'a signer and default deny',
        (action) => [signer('shop', 'release', action), defaultDeny(action)],
      ],
      [
        'a policy beside a denying one',
        (action) => [signer('shop', 'release', action), vendors[0]!],
      ],
      ['a policy behind a short name', (action) => [signer('shop', 'release', action), ...vendors]],
      [
        'onMissing: deny',
        (action) => [signer('shop', 'release', action), defaultDeny(action)],
        { config: SEAL_ONLY },
      ],
    ],
    oneIn(3),
  )('denies no signed Pod for good, with %s', async (_, write, settings) => {
    const versions = {
      Audit: await deploy(world, write(AUDIT), settings),
      Deny: await deploy(world, write(DENY), settings),
    }
    for (const mutate of ACTIONS)
      for (const validate of ACTIONS)
        for (const mutating of ACTIONS)
          for (const validating of ACTIONS) {
            const state = [mutate, validate, mutating, validating]
            const admit = await mix(versions, state)
            const expected = mutate === 'Audit' && validate === 'Deny' ? 503 : 'admitted'
            for (const metadata of [undefined, ofOperator]) {
              const { isAdmitted, status, object } = await admit(podWith([signed.tagged], metadata))
              const answer = isAdmitted ? 'admitted' : status.code
              // A sync in the middle of a deployment may leave nothing but 503.
              expect(
                mutating === validating ? [expected] : ['admitted', 503],
                `${state}`,
              ).toContain(answer)
              if (isAdmitted && validate === 'Deny')
                expect(listImages(object!), `${state}`).toEqual([signed.pinned])
            }
            const { isAdmitted } = await admit(podWith([unsigned.tagged]))
            expect(isAdmitted, `${state}`).toBe(validate === 'Audit')
          }
  })
})
