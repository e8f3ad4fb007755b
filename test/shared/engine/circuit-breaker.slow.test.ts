import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { BREAKER_OPEN_MS } from '#shared/limits/registry.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  admit,
  callFor,
  createWorld,
  NO_KMS,
  type PushedImage,
  patched,
  podWith,
  policyText,
  requestFor,
  said,
  type World,
} from '#test/fakes/world.ts'

useHeldTimers()

let world: World
let signed: PushedImage
let slow: PushedImage
/** Calls that were waited for in vain. */
let waits: number
/** While it is set, calls whose URL has this text take seconds of the world's clock, and fail. */
let stalls: string | undefined
/** What happens while a call waits. */
let meanwhile: (() => Promise<unknown>) | undefined

beforeAll(async () => {
  world = await createWorld()
  signed = await world.push('shop/signed', ['release'])
  slow = await world.push('cache/slow', ['release'])
})
afterAll(() => world.close())
beforeEach(() => {
  world.reset()
  waits = 0
  stalls = '/'
  meanwhile = undefined
})

/** An instance of a function, with a memory of its own. */
function instance(waitMs = 5000, sharesQuestions = false) {
  const now = () => world.clock.now
  const registry = createRegistryClient({
    fetch: async (url, init) => {
      if (stalls === undefined || !String(url).includes(stalls)) return fetch(url, init)
      await meanwhile?.()
      waits++
      world.clock.now += waitMs
      throw new TypeError('timed out')
    },
    now,
    sharesQuestions,
    credentials: async () => undefined,
    plainHttpHosts: [world.registry.host],
  })
  const verifier = createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) })
  const texts = ['first', 'second'].map((name) => policyText(world.keys, { name }))
  return world.engine(texts, { live: async () => ({ registry, verifier }) })
}

describe('a registry that does not answer', () => {
  test.each(['tagged', 'pinned'] as const)(
    'is waited for once by all webhooks and rounds of a request, on whatever instances (%s)',
    async (form) => {
      let object = podWith([signed[form]])
      const changes = []
      for (const name of ['first', 'second', 'first', 'second']) {
        const mutated = await (await instance()).mutate(
          requestFor(object),
          callFor({ policies: [name] }),
        )
        changes.push(mutated.patch.length > 0)
        object = patched(object, mutated)
      }
      const validated = await (await instance()).validate(requestFor(object), callFor())
      expect(said(validated)).toMatch(/^Policy first error: registry \S+ is unavailable, so /)
      expect({ waits, changes }).toEqual({ waits: 1, changes: [true, true, false, false] })
    },
  )

  test('is asked again after some seconds, however many requests came in between', async () => {
    const engine = await instance()
    await admit(engine, podWith([signed.pinned]))
    stalls = undefined
    const verdicts = []
    for (let step = 0; step < 4; step++) {
      world.clock.now += BREAKER_OPEN_MS / 4
      verdicts.push((await admit(engine, podWith([signed.pinned]))).validated.allowed)
    }
    expect(verdicts).toEqual([false, false, false, true])
  })

  test.each([
    { name: 'is skipped by a webhook with as little time', timeMs: 1700, allowed: false },
    { name: 'is called by a webhook with more time', timeMs: 4700, allowed: true },
  ])('after a short wait $name', async ({ timeMs, allowed }) => {
    const engine = await instance(1500)
    const object = podWith([signed.pinned])
    const once = patched(object, await engine.mutate(requestFor(object), callFor({ timeMs: 1700 })))
    stalls = undefined
    expect((await engine.validate(requestFor(once), callFor({ timeMs }))).allowed).toBe(allowed)
  })

  test('is still asked for another cluster', async () => {
    const engine = await instance()
    await admit(engine, podWith([signed.pinned]))
    stalls = undefined
    const request = requestFor(podWith([signed.pinned]))
    expect(said(await engine.validate(request, callFor({ cluster: 'test' })))).toBe('admitted')
  })

  test('is cut off as a whole once a ping gets no answer either', async () => {
    const engine = await instance()
    await admit(engine, podWith([slow.pinned]))
    const second = await admit(engine, podWith([signed.pinned]))
    const third = await admit(engine, podWith([`${world.registry.host}/third/app:1`]))
    expect(said(second.validated)).toContain('not tried, because of a recent timeout')
    expect(said(third.validated)).toContain('not tried, because of a recent timeout')
    expect(waits).toBe(2)
  })

  test('is not pinged where it answered somebody else meanwhile', async () => {
    const engine = await instance()
    stalls = '/slow/'
    meanwhile = () => admit(engine, podWith([signed.tagged]))
    const first = await admit(engine, podWith([slow.tagged]))
    const next = await admit(engine, podWith([signed.tagged]))
    expect([first.validated.allowed, said(next.validated)]).toEqual([false, 'admitted'])
    expect(world.registry.requests.map(({ url }) => url)).not.toContain('/v2/')
  })
})

describe('a repository that hangs', () => {
  beforeEach(() => {
    stalls = '/cache/'
  })

  test.each([
    { form: 'tagged', shares: false },
    { form: 'pinned', shares: false },
    { form: 'tagged', shares: true },
    { form: 'pinned', shares: true },
  ] as const)('denies only its own images ($form, shared calls: $shares)', async (row) => {
    const engine = await instance(5000, row.shares)
    await admit(engine, podWith([slow[row.form]]))
    const [retried, other] = await Promise.all([
      admit(engine, podWith([slow[row.form]])),
      admit(engine, podWith([signed[row.form]])),
    ])
    expect(said(retried.validated)).toContain('not tried, because of a recent timeout')
    expect([said(other.validated), waits]).toEqual(['admitted', 1])
  })

  test('does not cut off its registry, even if a second repository hangs too', async () => {
    const engine = await instance()
    await admit(engine, podWith([slow.tagged, `${world.registry.host}/cache/other:1`]))
    expect(said((await admit(engine, podWith([signed.tagged]))).validated)).toBe('admitted')
  })

  test('is the only repository that the next webhook skips because of the seal', async () => {
    const object = podWith([slow.pinned])
    const sealed = patched(object, await (await instance()).mutate(requestFor(object), callFor()))
    const validate = async (image: string) => {
      const { spec = null } = podWith([image])
      return said(await (await instance()).validate(requestFor({ ...sealed, spec }), callFor()))
    }
    expect(await validate(slow.pinned)).toContain('is unavailable')
    expect([await validate(signed.pinned), waits]).toEqual(['admitted', 1])
  })
})
