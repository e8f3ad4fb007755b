import { generateKeyPairSync } from 'node:crypto'
import { expect, onTestFinished, test, vi } from 'vitest'
import { describeVariants, oneIn } from '#test/runner/variants.ts'
import { useWorld, world } from '#test/shared/engine/attestations/setup.ts'
import { type Scene, startInstance } from './round-trips-setup.ts'

useWorld()

const CASES = [
  { name: 'a tag on a new instance', isNew: true, by: 'tag' },
  { name: 'a digest on a new instance', isNew: true, by: 'digest' },
  { name: 'a new digest of a known repository', by: 'digest' },
  { name: 'a tag of another repository', repository: 'other', by: 'tag' },
  { name: 'a new tag of a known repository', by: 'tag' },
].map((each) => ({ ...each, by: each.by as 'tag' | 'digest' }))

/**
 * Answers no call of a round trip before all of them have been made. A call that waits for another
 * of the same trip therefore never comes, and the test fails with it among the `missing`.
 */
async function expectTrips(
  trips: string,
  mutate: (onCall: (name: string) => Promise<void>) => Promise<string>,
  expected = 'pass',
) {
  const due = trips
    .split(' > ')
    .map((trip) => ({ missing: trip.split(' '), waiting: [] as (() => void)[] }))
  const unexpected: string[] = []
  // On a slow machine, the search of the other layout would otherwise start too.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => {
    vi.useRealTimers()
    expect({ missing: due.flatMap(({ missing }) => missing), unexpected }).toEqual({
      missing: [],
      unexpected: [],
    })
  })
  const status = await mutate(async (name) => {
    const trip = due.find(({ missing }) => missing.includes(name))
    if (trip === undefined) return void unexpected.push(name)
    trip.missing.splice(trip.missing.indexOf(name), 1)
    await new Promise<void>((resolve) => {
      trip.waiting.push(resolve)
      if (due[0]?.missing.length === 0) for (const answer of due.shift()!.waiting) answer()
    })
  })
  expect(status).toBe(expected)
}

describeVariants<[string, Scene, string[]]>(
  [
    [
      'a signature under its tag',
      {},
      [
        'challenge seal-key secret > token > tag > .sig referrers > blob key',
        'challenge seal-key secret > token > manifest .sig referrers > blob key',
        'manifest .sig > blob',
        'token > tag > .sig > blob',
        'tag > .sig > blob',
      ],
    ],
    [
      "ECR's login",
      { login: 'ecr' },
      [
        'ecr seal-key > tag > .sig referrers > blob key',
        'ecr seal-key > manifest .sig referrers > blob key',
        'manifest .sig > blob',
        'tag > .sig > blob',
        'tag > .sig > blob',
      ],
    ],
    [
      'a registry without logins',
      { login: 'none' },
      [
        'tag seal-key > .sig referrers > blob key',
        'manifest seal-key > .sig referrers > blob key',
        'manifest .sig > blob',
        'tag > .sig > blob',
        'tag > .sig > blob',
      ],
    ],
    [
      'a bundle of cosign 3',
      { signed: 'bundle' },
      [
        'challenge seal-key secret > token > tag > .sig referrers > manifest > blob key',
        'challenge seal-key secret > token > manifest .sig referrers > manifest > blob key',
        'manifest referrers > manifest > blob',
        'token > tag > referrers > manifest > blob',
        'tag > referrers > manifest > blob',
      ],
    ],
    [
      'a bundle without the referrers API',
      { signed: 'bundle', referrersApi: false },
      [
        'challenge seal-key secret > token > tag > .sig referrers > index > manifest > blob key',
        'challenge seal-key secret > token > manifest .sig referrers > index > manifest > blob key',
        'manifest index referrers > manifest > blob',
        'token > tag > index referrers > manifest > blob',
        'tag > index referrers > manifest > blob',
      ],
    ],
    [
      'an attestation under its tag',
      { signed: 'attestation tag' },
      [
        'challenge seal-key secret > token > tag > .att referrers > blob key',
        'challenge seal-key secret > token > manifest .att referrers > blob key',
        'manifest .att referrers > blob',
        'token > tag > .att referrers > blob',
        'tag > .att referrers > blob',
      ],
    ],
    [
      'an attestation in a bundle',
      { signed: 'attestation bundle' },
      [
        'challenge seal-key secret > token > tag > .att referrers > manifest > blob key',
        'challenge seal-key secret > token > manifest .att referrers > manifest > blob key',
        'manifest .att referrers > manifest > blob',
        'token > tag > .att referrers > manifest > blob',
        'tag > .att referrers > manifest > blob',
      ],
    ],
    [
      'a Notary signature',
      { signed: 'notary' },
      [
        'challenge seal-key secret > token > tag > referrers > manifest > blob',
        'challenge seal-key secret > token > manifest referrers > manifest > blob',
        'manifest referrers > manifest > blob',
        'token > tag > referrers > manifest > blob',
        'tag > referrers > manifest > blob',
      ],
    ],
    [
      'an attestation that Notary signed',
      { signed: 'notary attestation' },
      [
        'challenge seal-key secret > token > tag > referrers > manifest referrers > manifest > blob > blob',
        'challenge seal-key secret > token > manifest referrers > manifest referrers > manifest > blob > blob',
        'manifest referrers > manifest referrers > manifest > blob > blob',
        'token > tag > referrers > manifest referrers > manifest > blob > blob',
        'tag > referrers > manifest referrers > manifest > blob > blob',
      ],
    ],
  ],
  oneIn(3),
)('with %s', (_, scene, trips) => {
  test.each(CASES.map((each, at) => ({ ...each, trips: trips[at]! })))(
    '$name takes $trips',
    async ({ isNew, repository = 'app', by, trips }) => {
      const { push, mutate } = await startInstance(scene)
      if (!isNew) await mutate((await push('app', '1')).tag)
      const image = await push(repository, '2')
      await expectTrips(trips, (onCall) => mutate(image[by], onCall))
    },
  )
})

test('an image without signatures costs no request for a key', async () => {
  const { push, mutate, registry } = await startInstance({})
  const { tag } = await push('app', '1')
  const body = JSON.stringify({ errors: [{ code: 'MANIFEST_UNKNOWN' }] })
  registry.failures.add({ kind: 'status', status: 404, body }, { on: /\.sig$/ })
  const calls: string[] = []
  expect(await mutate(tag, async (name) => void calls.push(name))).toBe('fail')
  expect(calls).not.toContain('key')
})

test.each<[Scene, 'tag' | 'digest', string]>([
  [{}, 'tag', 'tag > .sig > blob > referrers > index'],
  [{}, 'digest', 'manifest .sig > blob > referrers > .sig index'],
  [{ referrersApi: false }, 'tag', 'tag > .sig > blob > index referrers'],
  [
    { signed: 'attestation tag' },
    'digest',
    'manifest .att referrers > blob > .att index referrers',
  ],
])("with %j, another signer's image by %s takes %s", async (scene, by, trips) => {
  const { push, mutate } = await startInstance(scene)
  await mutate((await push('app', '1')).tag)
  const image = await push(
    'app',
    '2',
    generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey,
  )
  await expectTrips(trips, (onCall) => mutate(image[by], onCall), 'fail')
})

test('a token that has run out is renewed without a challenge', async () => {
  const { push, mutate } = await startInstance({})
  const { tag } = await push('app', '1')
  await mutate(tag)
  world.clock.now += 55_000
  await expectTrips('token > tag', (onCall) => mutate(tag, onCall))
})

describeVariants(['tag', 'bundle', 'attestation tag', 'notary'] as const)(
  'beside a good %s',
  (signed) => {
    test.each([
      ['is gone', { kind: 'status', status: 404 }],
      ['has other bytes', { kind: 'wrong-bytes' }],
    ] as const)('a manifest that %s is an error, also the next time', async (_, failure) => {
      const { push, mutate, registry } = await startInstance({ signed })
      await mutate((await push('app', '1')).tag)
      const { digest } = await push('app', '2')
      // A good image keeps the review open until the signature has been verified.
      const slow = await push('other', '1')
      registry.failures.add(failure, { on: new RegExp(`manifests/${digest.split('@')[1]}`) })
      expect([await mutate([digest, slow.tag]), await mutate(digest)]).toEqual(['error', 'error'])
    })
  },
)
