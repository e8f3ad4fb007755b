import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { deploymentWith } from '#test/fakes/workloads.ts'
import { podWith, START } from '#test/fakes/world.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { label, mutating } from '#test/shared/engine/mutating/setup.ts'
import { checks, when } from '#test/shared/engine/validating/setup.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { AUDIT, exception, type Settings, start } from './default-deny/setup.ts'
import { createShop } from './shop.ts'

const { world, signed, unsigned, signer, defaultDeny } = await createShop()

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

const DAY_MS = 86_400_000
const inDays = (days: number) => new Date(START + days * DAY_MS).toISOString().replace('.000Z', 'Z')
const says = (name: string, days: number, what = 'Deployment web') =>
  ADMISSION_SAYS.exceptionEnds(`shop/${name}`, inDays(days), what)

const BOTH = ['shop', 'default-deny']
const IMAGE = { images: [unsigned.tagged] }
const BY_DIGEST = { images: [unsigned.pinned.replace(/:[^:/]+@/, '@')] }
const APART = { webhookConfiguration: { timeoutSeconds: 15 } }

/** An exception for `shop` that ends in so many days, or never. */
function ending(name: string, days: number | undefined, spec: object = {}, policies = BOTH) {
  const end = days !== undefined && { expiresAt: inDays(days) }
  return exception(policies, { ...when("request.namespace == 'shop'"), ...end, ...spec }, name)
}

const deployment = (...images: string[]) => deploymentWith(images)

async function open(documents: object[], settings?: Settings) {
  const { admit } = await start(world, documents, settings)
  return async (...request: Parameters<typeof admit>) => {
    const { denial, warnings, ...rest } = await admit(...request)
    expect(denial).toBeUndefined()
    return { ...rest, warnings: warnings.map((each) => each.replace(/^299 - "|"$/g, '')) }
  }
}

describe('an exception to image policies', () => {
  const policies = [signer('shop', 'release', APART), defaultDeny()]

  test.each<[string, object[], string[]]>([
    ['warns once for two webhooks', [ending('a', 3, IMAGE)], [says('a', 3)]],
    ['warns without `images`', [ending('a', 3)], [says('a', 3)]],
    ['warns if it names the digest of the tag', [ending('a', 3, BY_DIGEST)], [says('a', 3)]],
    ['warns 14 days before', [ending('a', 14, IMAGE)], [says('a', 14)]],
    ['warns at its last instant', [ending('a', 0, IMAGE)], [says('a', 0)]],
    ['is silent before that', [ending('a', 14.001, IMAGE)], []],
    ['is silent without an end', [ending('a', undefined, IMAGE)], []],
    ['is silent beside a lasting one', [ending('a', 3, IMAGE), ending('b', undefined, IMAGE)], []],
    ['is silent beside a later one', [ending('a', 3, IMAGE), ending('b', 15)], []],
    ['gives way to one that ends soon after', [ending('a', 3), ending('b', 9)], [says('b', 9)]],
    ['shares one warning with its twin', [ending('a', 3), ending('b', 3)], [says('b', 3)]],
    [
      'warns if the later one covers only one policy',
      [ending('a', 3), ending('b', 30, {}, ['default-deny'])],
      [says('a', 3)],
    ],
    [
      'warns if the later one covers another image',
      [ending('a', 3), ending('b', 30, { images: [signed.tagged] })],
      [says('a', 3)],
    ],
    [
      'warns if the later one does not match',
      [ending('a', 3), ending('b', 30, when("request.namespace == 'shop'", 'false'))],
      [says('a', 3)],
    ],
    [
      'warns if the later one cannot be evaluated',
      [ending('a', 3), ending('b', 30, when("request.namespace == 'shop'", 'object.no == 1'))],
      [says('a', 3)],
    ],
    ['warns beside one that has ended', [ending('a', 3), ending('b', -1)], [says('a', 3)]],
  ])('%s', async (_, exceptions, expected) => {
    const admit = await open([...policies, ...exceptions])
    expect((await admit(deployment(signed.tagged, unsigned.tagged))).warnings).toEqual(expected)
  })

  test.each<[string, Settings]>([
    ['pin: pods', {}],
    ['pin: workloads', { cluster: { pin: 'workloads' } }],
    ['audit mode', { cluster: { mode: 'audit' } }],
    ['a cluster without the later one', { cluster: { exceptions: ['shop/a'] } }],
  ])('warns under %s, and asks the registry no more', async (name, settings) => {
    const later = name.includes('later') ? [ending('b', 30)] : []
    // Two webhooks would race for the cache, so that the number of calls would vary.
    const together = [signer('shop', 'release'), defaultDeny()]
    async function apply(days: number) {
      const admit = await open([...together, ending('a', days, IMAGE), ...later], settings)
      world.reset()
      const workload = await admit(deployment(signed.tagged, unsigned.tagged))
      const pod = await admit(podWith([unsigned.pinned], { name: 'one', namespace: 'shop' }))
      const asked = world.registry.requests.map(({ url }) => url).sort()
      return { warnings: [...workload.warnings, ...pod.warnings], asked }
    }
    const { asked } = await apply(20)
    expect(await apply(3)).toEqual({ warnings: [says('a', 3), says('a', 3, 'Pod one')], asked })
  })

  test.each([
    ['a workload with other images', deployment(signed.tagged)],
    [
      "a controller's Pod, since nobody would read it",
      podWith([unsigned.tagged], {
        name: 'web-1',
        namespace: 'shop',
        ownerReferences: [
          { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: '1', controller: true },
        ],
      }),
    ],
  ])('does not warn %s', async (_, object) => {
    const admit = await open([...policies, ending('a', 3, IMAGE)])
    expect((await admit(object)).warnings).toEqual([])
  })

  test('does not warn if its policy matches none of the images', async () => {
    const admit = await open([signer('vendor', 'other'), ending('a', 3, {}, ['vendor'])])
    expect((await admit(deployment(unsigned.tagged))).warnings).toEqual([])
  })

  test('warns during a trial', async () => {
    const documents = [signer('shop', 'release', AUDIT), ending('a', 3, IMAGE, ['shop'])]
    const admit = await open(documents)
    expect((await admit(deployment(unsigned.tagged))).warnings).toEqual([says('a', 3)])
  })

  test('warns of an unchanged workload, and asks no registry', async () => {
    const always = signer('shop', 'release', { matchConditions: [] })
    const admit = await open([always, ending('a', 3, IMAGE, ['shop'])])
    const object = deployment(signed.tagged, unsigned.tagged)
    const oldObject = (await admit(object)).object!
    world.reset()
    const { warnings } = await admit(oldObject, { operation: 'UPDATE', oldObject })
    expect([warnings, world.registry.requests]).toEqual([[says('a', 3)], []])
  })
})

describe('an exception to other policies', () => {
  const to = (kind: string, name: string, days: number, spec: object = {}) =>
    ending(name, days, { policyRefs: [{ kind, name: 'rule' }], ...spec })
  const toRule = to.bind(null, 'ValidatingPolicy')
  const rule = (expression: string, spec: object = {}) =>
    validatingDocument({ ...checks(expression), ...spec })
  const byName = rule('object.spec.containers.all(c, c.name in exceptions.allowedValues)')
  const values = (...allowedValues: string[]) => ({ allowedValues })

  test.each<[string, object[], string[]]>([
    ['warns if the workload fails without it', [rule('false'), toRule('a', 3)], [says('a', 3)]],
    ['is silent if it passes', [rule('true'), toRule('a', 3)], []],
    [
      'is silent if the policy does not apply',
      [rule('false', when("request.name == 'other'")), toRule('a', 3)],
      [],
    ],
    [
      'warns if only a lookup could tell',
      [rule("time.now() > timestamp('2020-01-01T00:00:00Z')"), toRule('a', 3)],
      [says('a', 3)],
    ],
    ['is silent beside a later one', [rule('false'), toRule('a', 3), toRule('b', 30)], []],
    [
      'warns only of the values that the workload uses',
      [byName, toRule('a', 3, values('c0')), toRule('b', 2, values('other'))],
      [says('a', 3)],
    ],
    [
      'is silent if a later one allows the value',
      [byName, toRule('a', 3, values('c0', 'other')), toRule('b', 30, values('c0'))],
      [],
    ],
    [
      'warns for a MutatingPolicy',
      [mutating('rule', [label('a', "'b'")]), to('MutatingPolicy', 'a', 3)],
      [says('a', 3)],
    ],
  ])('%s', async (_, documents, expected) => {
    expect((await (await open(documents))(deployment(signed.tagged))).warnings).toEqual(expected)
  })

  test('gives one warning for three kinds of policy and a generated name', async () => {
    const policyRefs = [
      { kind: 'ImageValidatingPolicy', name: 'shop' },
      ...['ValidatingPolicy', 'MutatingPolicy'].map((kind) => ({ kind, name: 'rule' })),
    ]
    const admit = await open([
      signer('shop', 'release'),
      rule('false'),
      mutating('rule', [label('a', "'b'")]),
      ending('a', 3, { policyRefs }),
    ])
    const metadata = { generateName: 'job-', namespace: 'shop' }
    const { warnings } = await admit({ ...podWith([unsigned.tagged]), metadata })
    expect(warnings).toEqual([says('a', 3, 'Pod job-*')])
  })
})
