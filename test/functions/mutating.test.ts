import { describe, expect, test } from 'vitest'
import { objectsAt } from '#shared/json/fields.ts'
import { testVariants } from '#test/runner/variants.ts'
import { FAILING, inContainers, mark, mutating } from '#test/shared/engine/mutating/setup.ts'
import { post, SETTINGS, signed, trail, useImages, world } from './mutating-setup.ts'
import { createRelease, pair, signedBy, startCluster } from './stale-webhooks-setup.ts'

useImages()

describe('under stale webhooks', () => {
  const UNSURE = expect.stringContaining('might not run exactly once')

  testVariants(
    [
      ['new policies run once, in their place', 'a b c d:own e', 'b d:own', 'abcde'],
      ['a removed policy denies nothing', 'd:own', 'b d:own', 'd'],
      ['a renamed policy runs once', 'z', 'a', 'z'],
      ['a policy that is split runs whole', 'a1 a2 m:own', 'a m:own', 'a1a2m'],
      ['a policy that moves to a webhook of its own runs once', 'a b:own c', 'a b c', 'abc'],
      ['namespaced policies run once', 'z shop/a shop/b', 'z shop/b', 'zshop.ashop.b'],
      ['selectors still hold', 'a:prod b:dev c d', 'a:prod b:dev c', 'acd'],
      ['a rename past another webhook is denied', 'm:services z', 'a m:services', UNSURE],
      ['a policy that may no longer run twice is denied', 'a', 'a:again', UNSURE],
      [
        'a selector that nobody can decide is denied',
        'a:dev',
        'a',
        expect.stringContaining('failed to execute matching'),
      ],
    ],
    (_, at) => at === 0 || at >= 7,
  )('%s', async (_, functions, webhooks, expected) => {
    expect(await trail(functions, webhooks)).toEqual(expected)
  })
})

test('the image is verified and pinned under the name that a policy gives it', async () => {
  const { host } = world.registry
  const rewrite = mutating('z', [inContainers(`image: c.image.replace('origin.test', '${host}')`)])
  const own = await createRelease(world, [rewrite, signedBy(world, 'release', 'a')])
  const create = await startCluster(world, pair(own, own))
  const written = signed.tagged.replace(host, 'origin.test')
  expect(objectsAt((await create(written)).object, 'spec', 'containers')).toMatchObject([
    { image: signed.pinned },
  ])
  expect(own.lines.filter(({ event }) => event === 'decision')).toMatchObject([
    {
      scope: 'mpol',
      policies: [{ policy: 'z', kind: 'MutatingPolicy', mutated: true }],
      mutations: 1,
    },
    { scope: 'ivpol', pinned: 1 },
    { phase: 'validate', seal: 'open' },
  ])
  expect((await create(written.replace('signed', 'unsigned'))).status?.message).toContain(
    'not signed',
  )
})

test.each([
  ['denies under Fail', 'a', { allowed: false }],
  ['denies if one policy says Fail', 'a/b', { allowed: false }],
  [
    'admits with a warning under Ignore',
    'b',
    { allowed: true, warnings: [expect.stringContaining('Policy b not applied')] },
  ],
])('a review that cannot be evaluated %s', async (_, names, expected) => {
  const documents = [mutating('a', [mark('a')]), mutating('b', [mark('b')], SETTINGS.ignore)]
  expect(await post(documents, `mpol/mutate/${names}`, { kind: 1 })).toMatchObject(expected)
})

test('validate neither serves nor runs a MutatingPolicy', async () => {
  const documents = [mutating('a', [FAILING])]
  expect(await post(documents, 'mpol/validate')).toBe(404)
  expect(await post(documents, 'vpol/validate')).toMatchObject({
    allowed: true,
    line: { policies: [] },
  })
})
