import { describe, expect, test } from 'vitest'
import { MAX_POLICY_BUNDLE_BYTES, POLICY_BUNDLE_TIMEOUT_MS } from '#shared/limits/policy-bundle.ts'
import type { ObjectStore } from '#test/fakes/object-store.ts'
import { holdTimers } from '#test/fakes/timers.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { denied, instance, KEY, OTHER_KEY, PLACE, store, useStore } from './refresher-setup.ts'
import { bundleOf, deploymentOf, forbids, NOW, type SigningOptions, signPayload } from './setup.ts'

useStore()

describe('the last good bundle stays when what is stored', () => {
  /** What is stored after a good one of sequence 5, and what the log says of it. */
  type Bad = [string, (made: Made) => Promise<string>, RegExp]
  type Made = {
    bundle: (options?: SigningOptions, key?: typeof KEY) => Promise<string>
    envelope: () => Promise<{ payload: string; signatures: { sig: string }[] }>
  }
  const NEXT = { sequence: 6 }

  test.each<Bad>([
    [
      'is signed twice',
      async ({ envelope }) => {
        const { signatures, ...rest } = await envelope()
        return JSON.stringify({ ...rest, signatures: [...signatures, ...signatures] })
      },
      /2 signatures, expected one/,
    ],
    [
      'is not signed',
      async ({ envelope }) => JSON.stringify({ ...(await envelope()), signatures: [] }),
      /0 signatures, expected one/,
    ],
    ['is signed by another key', ({ bundle }) => bundle(NEXT, OTHER_KEY), /is not signed by/],
    [
      'was changed afterwards',
      async ({ envelope }) => {
        const { payload, ...rest } = await envelope()
        const text = Buffer.from(payload, 'base64').toString().replace('no evil', 'no one!')
        return JSON.stringify({ ...rest, payload: Buffer.from(text).toString('base64') })
      },
      /is not signed by/,
    ],
    ['is older', ({ bundle }) => bundle({ sequence: 4 }), /it is outdated: its sequence is 4/],
    [
      'is another one of the same sequence',
      ({ bundle }) => bundle({ sequence: 5 }),
      /differs from the loaded bundle with the same sequence/,
    ],
    [
      'is for another endpoint',
      ({ bundle }) =>
        bundle({
          ...NEXT,
          change: (p) =>
            Object.assign(p, {
              audience: { endpoints: ['https://staging.example'], clusters: ['prod'] },
            }),
        }),
      /it is for https:\/\/staging\.example, and this function is at https:\/\/admission\.example\.com/,
    ],
    [
      'is for other clusters',
      ({ bundle }) =>
        bundle({
          ...NEXT,
          change: (p) =>
            Object.assign(p, {
              audience: { endpoints: ['https://admission.example.com'], clusters: ['staging'] },
            }),
        }),
      /it is for clusters staging, and not for prod/,
    ],
    [
      'says nothing of whom it is for',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => delete p.audience }),
      /its audience is missing or invalid/,
    ],
    [
      'is signed as something else',
      ({ bundle }) => bundle({ ...NEXT, payloadType: 'application/vnd.in-toto+json' }),
      /payload type is "application\/vnd\.in-toto\+json"/,
    ],
    ['is cut short', async ({ bundle }) => (await bundle(NEXT)).slice(0, -40), /JSON is not valid/],
    ['is no JSON', async () => '<html>', /JSON is not valid/],
    ['is a list', async () => '[]', /payload type/],
    [
      'holds no JSON',
      async () => signPayload(new TextEncoder().encode('{"format":1,'), KEY),
      /its payload cannot be read/,
    ],
    [
      'is too large',
      async () => ' '.repeat(MAX_POLICY_BUNDLE_BYTES + 1),
      /has more than 4194304 bytes/,
    ],
    [
      'was compiled for another engine',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => Object.assign(p, { format: 2 }) }),
      /compiled to format 2, and this function reads format 1: build the functions and the bundle with the same version/,
    ],
    [
      'has a member that nobody knows',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => Object.assign(p, { except: ['prod'] }) }),
      /unknown fields: except/,
    ],
    [
      'holds a policy for the background among those for admission',
      ({ bundle }) =>
        bundle({ ...NEXT, change: (p) => Object.assign(first(p), { admission: false }) }),
      /policies\[0\]: .*admission/,
    ],
    [
      'holds a malformed policy for the background',
      ({ bundle }) =>
        bundle({
          ...NEXT,
          change: (p) => Object.assign(p, { background: [{ admission: false }] }),
        }),
      /background\[0\]: /,
    ],
    [
      'holds no policy',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => Object.assign(p, { policies: [] }) }),
      /contains no policies/,
    ],
    [
      'holds a policy of a kind that nobody knows',
      ({ bundle }) =>
        bundle({ ...NEXT, change: (p) => Object.assign(first(p), { kind: 'DeletingPolicy' }) }),
      /policies\[0\]: its kind is invalid or not supported by this version/,
    ],
    [
      'holds a policy with a member that nobody knows',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => Object.assign(first(p), { unless: [] }) }),
      /policies\[0\]: its unless is invalid/,
    ],
    [
      'holds a policy without validations',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => delete first(p).validations }),
      /policies\[0\]: its validations is invalid/,
    ],
    [
      'holds something else among its policies',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => Object.assign(first(p), { attestors: 1 }) }),
      /contains an invalid policy|its attestors is invalid/,
    ],
    [
      'holds a policy twice',
      ({ bundle }) =>
        bundle({ ...NEXT, change: (p) => Object.assign(p, { policies: [first(p), first(p)] }) }),
      /policy tags appears twice/,
    ],
    [
      'holds an expression that calls what nobody knows',
      ({ bundle }) =>
        bundle({
          ...NEXT,
          change: (p) => {
            const text = JSON.stringify(p)
              .replaceAll('ends_with_string', 'ends_at_string')
              .replaceAll('"fn":"endsWith"', '"fn":"endsAt"')
            Object.assign(p, JSON.parse(text))
          },
        }),
      /policy tags \(0\.json:1\) cannot run here/,
    ],
    [
      'has expired',
      ({ bundle }) => bundle({ ...NEXT, expiresAt: NOW }),
      /it expired at 2027-01-01T00:00:00\.000Z/,
    ],
    [
      'is from the future',
      ({ bundle }) => bundle({ ...NEXT, issuedAt: NOW + 3_600_000 }),
      /which is in the future/,
    ],
    [
      'has a sequence that is none',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => Object.assign(p, { sequence: 6.5 }) }),
      /its sequence is not a positive integer/,
    ],
    [
      'was signed at no time',
      ({ bundle }) => bundle({ ...NEXT, change: (p) => Object.assign(p, { issuedAt: 'now' }) }),
      /its issuedAt is not a valid time/,
    ],
    [
      'has pinned keys that are none',
      ({ bundle }) =>
        bundle({
          ...NEXT,
          change: (p) => Object.assign(p, { pinned: { fetchedAt: '', keys: [{}] } }),
        }),
      /its pinned keys are invalid/,
    ],
  ])('%s', async (_, make, message) => {
    const { config, put, said, settled, clock, told } = await instance()
    await put('good', { sequence: 5 })
    expect(await said('good')).toEqual(denied('good'))
    const evil = await deploymentOf([forbids('evil')], config)
    const bundle: Made['bundle'] = (options, key = KEY) => bundleOf(evil, key, options)
    const envelope = async () => JSON.parse(await bundle(NEXT))
    store.put(PLACE, await make({ bundle, envelope }))
    clock.now += 60_000
    await said('any')
    await settled()
    expect(told().at(-1)).toEqual(['refused', expect.stringMatching(message)])
    expect(await said('good')).toEqual(denied('good'))
    expect(await said('evil')).toBe('admitted')
  })

  const first = (payload: Record<string, unknown>) =>
    (payload.policies as Record<string, unknown>[])[0]!

  test('one that the row above would refuse is taken without the change', async () => {
    const { put, said, settled, clock } = await instance()
    await put('good', { sequence: 5 })
    await said('any')
    await put('evil', NEXT)
    clock.now += 60_000
    await said('any')
    await settled()
    expect(await said('evil')).toEqual(denied('evil'))
  })
})

describe('a place that does not give a bundle', () => {
  test.each<[string, Parameters<ObjectStore['failures']['add']>[0], RegExp]>([
    ['is not there', { kind: 'down' }, /connection failed/],
    ['answers 403', { kind: 'status', status: 403 }, /answered 403/],
    ['answers 404', { kind: 'status', status: 404 }, /answered 404/],
    ['answers 500', { kind: 'status', status: 500 }, /answered 500/],
    ['answers 304 to who has nothing', { kind: 'status', status: 304 }, /answered 304/],
    ['answers 204', { kind: 'status', status: 204 }, /answered 204/],
    [
      'redirects',
      { kind: 'redirect', to: 'http://127.0.0.1:1/elsewhere' },
      /answered 302; redirects are not followed/,
    ],
    ['announces too much', { kind: 'content-length', bytes: 5_000_000 }, /more than 4194304 bytes/],
    ['never ends', { kind: 'endless' }, /more than 4194304 bytes/],
  ])('%s', async (_, error, message) => {
    const { put, said, told } = await instance()
    await put('stored')
    store.failures.add(error)
    expect(await said('built')).toEqual(denied('built'))
    expect(told()).toEqual([
      [expect.stringMatching(/^(failed|refused)$/), expect.stringMatching(message)],
    ])
    // The place is named once.
    expect(String(told()[0]?.[1]).split('/prod.json')).toHaveLength(2)
  })

  test('and never answers is given up', FULL_ONLY, async () => {
    const { put, said, settled, told } = await instance()
    await put('stored')
    store.failures.add({ kind: 'stall' })
    holdTimers((ms) => ms > POLICY_BUNDLE_TIMEOUT_MS)
    expect(await said('built')).toEqual(denied('built'))
    await settled()
    const place = `${new URL(store.url).host}${PLACE}`
    expect(told()).toEqual([['failed', `${place}: no answer in 5000 ms`]])
  })
})
