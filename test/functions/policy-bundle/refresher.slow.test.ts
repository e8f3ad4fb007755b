import { describe, expect, test } from 'vitest'
import type { Platform } from '#functions/adapters/ports.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { MAX_POLICY_BUNDLE_REFRESHES } from '#shared/limits/policy-bundle.ts'
import type { FetchPort } from '#shared/ports.ts'
import { hashOf } from '#test/fakes/review.ts'
import {
  allowShortWait,
  denied,
  instance,
  KEY,
  PLACE,
  store,
  useStore,
  withResolve,
} from './refresher-setup.ts'
import { bundleOf, deploymentOf, forbids, ISSUED, NOW, TOKEN } from './setup.ts'

useStore()

/** Holds calls back until so many are waiting, or the first could end before the last has begun. */
function together(count: number): Pick<Platform, 'fetch'> {
  const waiting: (() => void)[] = []
  return {
    async fetch(url, init) {
      await new Promise<void>((resolve) => {
        if (waiting.push(resolve) >= count) for (const release of waiting) release()
      })
      return fetch(url, init)
    },
  }
}

describe('a function that has just started', () => {
  test('waits for the bundle, and answers by it from the first review on', async () => {
    const { put, said, told, lines } = await instance()
    await put('stored')
    expect(await said('stored')).toEqual(denied('stored'))
    expect(await said('built')).toBe('admitted')
    expect(told()).toEqual([['swapped', undefined]])
    expect(lines.find(({ event }) => event === 'policy-bundle')).toMatchObject({
      sequence: 1,
      issued: new Date(ISSUED).toISOString(),
      phase: expect.stringContaining('validate'),
      policyBundleAge: 0,
      policyBundleFaults: 0,
    })
  })

  test('has the policies of its build where there is none', async () => {
    const { said, told } = await instance()
    expect(await said('built')).toEqual(denied('built'))
    expect(await said('stored')).toBe('admitted')
    expect(told()).toEqual([['failed', expect.stringContaining('answered 404')]])
  })

  test('denies everything where there is none and that is what the operator wants', async () => {
    const { said } = await instance({ onUnavailable: 'deny' })
    expect(await said('any')).toContain('the policies are not available')
    expect(await said('built')).toContain('the policies are not available')
  })

  test('leaves objects as they are in the mutate phase meanwhile', async () => {
    const { ask } = await instance({ onUnavailable: 'deny' })
    expect((await ask('any', 'mutate?timeout=9s')).said).toBe('admitted')
  })

  test('denies reviews of images, too, in the words that their API servers read', async () => {
    const members = { clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)], imageReview: true }] }
    const { app, transport, put, clock } = await instance({ onUnavailable: 'deny' }, {}, members)
    const send = async () => {
      const body = JSON.stringify({
        apiVersion: 'imagepolicy.k8s.io/v1alpha1',
        kind: 'ImageReview',
        spec: { containers: [{ image: 'registry.example/web:built' }], namespace: 'shop' },
      })
      const headers = { 'content-type': 'application/json' }
      const url = `https://x/v1/prod/${TOKEN}/image-review`
      const request = new Request(url, { method: 'POST', headers, body })
      const answer = await handleRequest(app, request, transport)
      const { status } = JSON.parse(await answer.text())
      return [answer.status, status.allowed, status.reason]
    }
    expect(await send()).toEqual([
      200,
      false,
      expect.stringContaining('policies are not available'),
    ])
    await put('stored')
    clock.now += 10_000
    expect((await send()).slice(0, 2)).toEqual([200, true])
  })

  test('finds the bundle with a later review, once it is there', async () => {
    const { said, put, clock } = await instance({ onUnavailable: 'deny' })
    expect(await said('any')).toContain('not available')
    await put('stored')
    // No immediate retry: an unreachable store is not polled on every review.
    expect(await said('any')).toContain('not available')
    expect(store.requests).toHaveLength(1)
    clock.now += 10_000
    expect(await said('any')).toBe('admitted')
  })

  test('leaves the review time for a verdict when the store does not answer', async () => {
    store.failures.add({ kind: 'stall' })
    const { ask } = await instance()
    allowShortWait()
    expect((await ask('built', 'validate?timeout=1s')).said).toEqual(denied('built'))
  })

  test('tells probes that it is there without looking', async () => {
    const { app, transport } = await instance({ onUnavailable: 'deny' })
    const answer = await handleRequest(app, new Request('https://x/readyz'), transport)
    expect([answer.status, store.requests]).toEqual([200, []])
  })

  test('looks for each of the reviews that come at once: none waits for what another one began', async () => {
    const { put, said } = await instance({}, together(3))
    await put('stored')
    const answers = await Promise.all(['stored', 'stored', 'stored'].map(said))
    expect(answers).toEqual([denied('stored'), denied('stored'), denied('stored')])
    expect(store.requests).toHaveLength(3)
  })
})

describe('requests that come at once to a function that has just started', () => {
  const many = Array.from({ length: 12 }, () => 'stored')

  test('look a few times, however many they are, and all are answered by what was found', async () => {
    const { put, said, told } = await instance({}, together(MAX_POLICY_BUNDLE_REFRESHES))
    await put('stored')
    expect(await Promise.all(many.map(said))).toEqual(many.map(() => denied('stored')))
    expect(store.requests).toHaveLength(MAX_POLICY_BUNDLE_REFRESHES)
    expect(told().filter(([outcome]) => outcome === 'swapped')).toHaveLength(1)
  })

  test('from nobody whom the config knows look a few times, too', async () => {
    const { app, transport } = await instance()
    store.failures.add({ kind: 'stall' })
    allowShortWait(() => store.requests.length >= MAX_POLICY_BUNDLE_REFRESHES)
    const stranger = () =>
      handleRequest(
        app,
        new Request('https://x/v1/a/b/validate?timeout=1s', { method: 'POST' }),
        transport,
      )
    const answers = await Promise.all(many.map(stranger))
    expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([404]))
    expect(store.requests).toHaveLength(MAX_POLICY_BUNDLE_REFRESHES)
  })

  test('look again when those before them have ended without a word', async () => {
    const { said, clock, put, ask } = await instance()
    store.failures.add({ kind: 'stall' })
    allowShortWait(() => store.requests.length >= MAX_POLICY_BUNDLE_REFRESHES)
    await Promise.all(many.map(() => ask('built', 'validate?timeout=1s')))
    store.failures.clear()
    await put('stored')
    clock.now += 5000
    expect(await said('stored')).toEqual(denied('stored'))
  })
})

describe('a function that has a bundle', () => {
  test('looks again after refreshSeconds, with the ETag, and never in the way of the review that does', async () => {
    const { put, said, told, settled, clock } = await instance({ refreshSeconds: 60 })
    const etag = await put('first')
    await said('any')
    clock.now += 59_000
    await said('any')
    expect(store.requests).toHaveLength(1)
    clock.now += 1000
    expect(await said('first')).toEqual(denied('first'))
    await settled()
    expect(store.requests[1]?.headers['if-none-match']).toBe(etag)
    await put('second', { sequence: 2 })
    clock.now += 60_000
    // This review finishes with the policies it started with.
    expect(await said('second')).toBe('admitted')
    await settled()
    expect(await said('second')).toEqual(denied('second'))
    expect(told()).toEqual([
      ['swapped', undefined],
      ['swapped', undefined],
    ])
  })

  test('counts reviews under way by older policies against the limit of their cluster', async () => {
    const gate = withResolve()
    const reached = withResolve()
    const members = {
      http: { allow: ['api.example.com'] },
      clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)], limits: { concurrentReviews: 1 } }],
    }
    const fetch: FetchPort = async (url, init) => {
      if (!url.startsWith('https://api.')) return globalThis.fetch(url, init)
      reached.resolve()
      await gate.promise
      return Response.json({ ok: true })
    }
    const { config, ask, put, clock, settled } = await instance(
      { refreshSeconds: 10 },
      { fetch },
      members,
    )
    const asking = {
      validations: [{ expression: "http.Get('https://api.example.com/').ok == true" }],
    }
    store.put(PLACE, await bundleOf(await deploymentOf([forbids('', asking)], config), KEY))
    const long = 'validate?timeout=30s'
    const slow = ask('any', long)
    await reached.promise
    await put('second', { sequence: 2 })
    clock.now += 10_000
    const tooMany = { said: expect.stringContaining('limits.concurrentReviews') }
    expect(await ask('any', long)).toMatchObject(tooMany)
    await settled()
    expect(await ask('second', long)).toMatchObject(tooMany)
    gate.resolve()
    expect(await slow).toMatchObject({ said: 'admitted' })
    expect(await ask('second', long)).toMatchObject({ said: denied('second') })
  })

  test('a review under way ends with what it began with', async () => {
    const gate = withResolve()
    let calls = 0
    const reached = withResolve()
    const members = { http: { allow: ['api.example.com'] } }
    const fetch: FetchPort = async (url, init) => {
      if (!url.startsWith('https://api.')) return globalThis.fetch(url, init)
      reached.resolve()
      // The others are answered at once.
      if (calls++ === 0) await gate.promise
      return Response.json({ tag: 'first' })
    }
    const { config, said, clock, settled } = await instance({}, { fetch }, members)
    const asking = {
      validations: [
        {
          expression:
            "images.containers.all(image, !image.endsWith(':' + http.Get('https://api.example.com/').tag))",
          message: 'no first',
        },
      ],
    }
    const first = await deploymentOf([forbids('', asking)], config)
    store.put(PLACE, await bundleOf(first, KEY))
    const slow = said('first')
    await reached.promise
    const second = await deploymentOf([forbids('second')], config)
    store.put(PLACE, await bundleOf(second, KEY, { sequence: 2 }))
    clock.now += 60_000
    await said('any')
    await settled()
    expect(await said('second')).toEqual(denied('second'))
    gate.resolve()
    expect(await slow).toEqual(denied('first'))
  })

  test('keeps it while the store is away, and says how old what it knows is', async () => {
    const { put, said, settled, clock, lines } = await instance({}, { metrics: true })
    await put('stored')
    await said('any')
    store.failures.add({ kind: 'status', status: 503 })
    clock.now += 60_000
    await said('any')
    await settled()
    expect(await said('stored')).toEqual(denied('stored'))
    expect(lines.filter(({ event }) => event === 'policy-bundle').at(-1)).toMatchObject({
      level: 'error',
      outcome: 'failed',
      sequence: 1,
      policyBundleAge: 60,
      policyBundleFaults: 1,
      error: { code: 'POLICY_BUNDLE_UNAVAILABLE' },
      _aws: {
        Timestamp: clock.now,
        CloudWatchMetrics: [
          {
            Namespace: 'Countersign',
            Dimensions: [['phase']],
            Metrics: [
              { Name: 'policyBundleAge', Unit: 'Seconds' },
              { Name: 'policyBundleFaults', Unit: 'Count' },
            ],
          },
        ],
      },
    })
  })

  test('counts the age from its first request, however early it was started', async () => {
    const { said, clock, lines } = await instance({}, { metrics: true })
    clock.now += 7_200_000
    await said('any')
    expect(lines.find(({ event }) => event === 'policy-bundle')).toMatchObject({
      outcome: 'failed',
      policyBundleAge: 0,
    })
  })

  test('counts a 304 as confirmed', async () => {
    const { put, said, settled, clock, lines } = await instance({}, { metrics: true })
    await put('stored')
    await said('any')
    clock.now += 60_000
    await said('any')
    await settled()
    expect(lines.filter(({ event }) => event === 'policy-bundle').at(-1)).toMatchObject({
      outcome: 'current',
      policyBundleAge: 0,
      policyBundleFaults: 0,
    })
  })

  test('changes the policy set of its answers and the deployment of its log with it', async () => {
    const { put, ask, lines, deployment, clock, settled } = await instance()
    await put('first')
    const { set } = await ask('any')
    await put('second', { sequence: 2 })
    clock.now += 60_000
    await ask('any')
    await settled()
    const { set: next } = await ask('any')
    expect(next).not.toBe(set)
    const logged = lines.filter(({ event }) => event === 'decision').map((line) => line.deployment)
    expect(new Set([deployment.hash.slice(0, 12), ...logged]).size).toBe(3)
  })

  test('looks again when a look of before has ended without a word', async () => {
    let looks = 0
    const fetch: FetchPort = (url, init) => {
      looks++
      return globalThis.fetch(url, init)
    }
    const { put, said, clock } = await instance({}, { fetch })
    await put('first')
    await said('any')
    store.failures.add({ kind: 'stall' }, { times: 1 })
    await put('second', { sequence: 2 })
    clock.now += 60_000
    await said('any')
    // No other refresh starts while this one may still be running.
    clock.now += 4000
    await said('any')
    expect(looks).toBe(2)
    clock.now += 1000
    let answer: unknown
    for (let tries = 0; tries < 5000 && !String(answer).includes('no second'); tries++) {
      // The store has its turn.
      await new Promise((resolve) => setImmediate(resolve))
      answer = await said('second')
    }
    expect(answer).toEqual(denied('second'))
    expect(looks).toBe(3)
  })

  test('still looks after its clock was set back', async () => {
    const { put, said, settled, clock } = await instance()
    await put('first')
    await said('any')
    clock.now -= 3_600_000
    await said('any')
    await settled()
    expect(store.requests).toHaveLength(2)
  })

  test('keeps an expired one, unless nothing is what counts then', async () => {
    for (const [onUnavailable, answer] of [
      ['embedded', denied('stored')],
      ['deny', expect.stringContaining('not available')],
    ] as const) {
      const { put, said, settled, clock, told } = await instance({ onUnavailable })
      await put('stored', { expiresAt: NOW + 30_000 })
      expect(await said('stored')).toEqual(denied('stored'))
      clock.now += 60_000
      await said('any')
      await settled()
      expect(await said('stored')).toEqual(answer)
      // The store reports the file unchanged, but its payload has expired.
      expect(told().slice(0, 2)).toEqual([
        ['swapped', undefined],
        ['refused', expect.stringContaining('it expired at 2027-01-01T00:00:30')],
      ])
    }
  })
})
