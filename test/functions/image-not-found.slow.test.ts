import { describe, expect, test } from 'vitest'
import { applyPatch } from '#shared/admission/patch.ts'
import type { JsonObject } from '#shared/json.ts'
import { pushWithFutureBundle } from '#test/fakes/future-bundle.ts'
import { review } from '#test/fakes/review.ts'
import { podWith } from '#test/fakes/world.ts'
import { byKey, only, policy, useWorld, world } from '#test/shared/engine/attestations/setup.ts'
import { inContainers, mutating } from '#test/shared/engine/mutating/setup.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { serveTenants, TOKEN } from './pull-secrets-setup.ts'

useWorld()

const UNPINNED = { validationConfigurations: { mutateDigest: false, verifyDigest: false } }

const signed = (spec: object = {}) =>
  policy({
    attestors: [byKey('release')],
    ...only('images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)'),
    spec,
  })

interface Scene {
  policy(): string
  /** The webhooks, of which the last one decides. */
  routes?: string[]
  cluster?: object
}

/** The message and the cause in the log, for a Pod with these images of the registry. */
async function deny(
  { routes = ['ivpol/mutate', 'ivpol/validate'], ...scene }: Scene,
  names: string[],
) {
  const options = {
    policy: scene.policy(),
    cluster: scene.cluster ?? {},
    hasImageReview: false,
    fetch,
  }
  const { post, logs } = await serveTenants(world, options)
  const images = names.map((name) => `${world.registry.host}/${name}`)
  let object: JsonObject = podWith(images, { name: 'web', namespace: 'a' })
  let message = ''
  for (const route of routes) {
    const { body } = await post(`prod/${TOKEN}/${route}`, review({ namespace: 'a', object }))
    const { patch = '', status, warnings = [] } = JSON.parse(body).response
    object = applyPatch(object, JSON.parse(atob(patch) || '[]'))
    message = status?.message ?? warnings[0]
  }
  return { message, line: logs.findLast((line) => Object(line).event === 'decision') }
}

describe.each<[string, Scene]>([
  ['a policy that pins', { policy: signed }],
  ['a policy that does not pin', { policy: () => signed(UNPINNED) }],
  ['a policy that pins only Pods', { policy: signed, cluster: { pin: 'pods' } }],
  ['a cluster in audit mode', { policy: signed, cluster: { mode: 'audit' } }],
  [
    'a ValidatingPolicy',
    {
      policy: () => {
        const expression = 'object.spec.containers.all(c, image.GetMetadata(c.image).tag != "")'
        return JSON.stringify(validatingDocument({ validations: [{ expression }] }))
      },
      routes: ['vpol/validate'],
    },
  ],
  [
    'a MutatingPolicy',
    {
      policy: () =>
        JSON.stringify(
          mutating('a', [inContainers('image: image.GetMetadata(c.image).resolvedImage')]),
        ),
      routes: ['mpol/mutate'],
    },
  ],
])('under %s,', (_, scene) => {
  test.each([
    ['tag', 'shop/api:2'],
    ['digest', `shop/api@sha256:${'2'.repeat(64)}`],
  ])('a %s that does not exist is said first, and is no outage', async (kind, name) => {
    await world.push('shop/api', ['release'])
    const { message, line } = await deny(scene, [name])
    expect(message).toMatch(
      new RegExp(
        `Policy \\w+( error)?: ${kind} not found(, so Countersign could not verify image|; failed to) `,
      ),
    )
    expect(line).toMatchObject({ cause: 'image-not-found' })
  })

  test('an image that its registry withholds is no outage', async () => {
    const body = JSON.stringify({ errors: [{ code: 'DENIED', message: 'it is vulnerable' }] })
    world.registry.failures.add({ kind: 'status', status: 412, body })
    const { message, line } = await deny(scene, ['shop/api:2'])
    expect(message).toContain('answered 412 DENIED: "it is vulnerable"')
    expect(message).not.toContain('unavailable')
    expect(line).toMatchObject({ cause: 'image-refused' })
  })

  test('a registry that fails is an outage', async () => {
    world.registry.failures.add({ kind: 'status', status: 503 })
    const { message, line } = await deny(scene, ['shop/api:2'])
    expect(message).not.toMatch(/not found|error: error/)
    expect(line).toMatchObject({ cause: 'inconclusive' })
  })

  test("a proxy's page is no missing tag", async () => {
    const page = { status: 404, headers: { 'content-type': 'text/html' }, body: '<html>' }
    world.registry.failures.add({ kind: 'status', ...page })
    expect((await deny(scene, ['shop/api:2'])).line).toMatchObject({ cause: 'inconclusive' })
  })
})

test.each<[string, Scene]>([
  ['denies', { policy: signed }],
  ['is in audit mode', { policy: signed, cluster: { mode: 'audit' } }],
])('an unsupported signature is no outage in a cluster that %s', async (_, scene) => {
  await pushWithFutureBundle(world, 'shop/future')
  const { message, line } = await deny(scene, ['shop/future:1.0'])
  expect(message).toContain(' error: a signature is not supported, so ')
  expect(line).toMatchObject({ cause: 'signature-unsupported' })
})

test.each<[string, Scene, string[]]>([
  ['pins', { policy: signed }, ['shop/api:2', 'shop/down:1']],
  ['does not pin', { policy: () => signed(UNPINNED) }, ['shop/api:2', 'shop/down:1']],
])('a denial that names an outage is one, from a policy that %s', async (_, scene, names) => {
  world.registry.failures.add({ kind: 'status', status: 503 }, { on: /down/ })
  const { line } = await deny(scene, names)
  expect(line).toMatchObject({ cause: 'inconclusive' })
})
