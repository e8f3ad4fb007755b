import { expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { RegistrySession, SessionSettings } from '#shared/registry/types.ts'
import { client, never, reference, start, target } from './setup.ts'

/** A client that has pinned `app:1` for a rollout in the cluster `prod`, after which the tag has moved. */
async function moved() {
  const registry = await start()
  const push = async (text: string, tag = '1') =>
    (await pushImage(target(registry), { text, tag })).digest
  const state = { now: 0, isDown: false, answerMs: 0 }
  const pulling = client([registry], {
    tagTtlMs: 10_000,
    now: () => state.now,
    credentialsFor: () => async () => undefined,
    fetch: async (url, init) => {
      state.now += state.answerMs
      return state.isDown ? new Response(null, { status: 403 }) : fetch(url, init)
    },
  })
  const open = (cluster = 'prod', settings: SessionSettings = { rollout: 'web' }) =>
    pulling.session(never(), { cluster, silent: [], timeMs: 5000 }, settings)
  const digestOf = async (session: RegistrySession, purpose?: 'pin', tag = '1') =>
    (await session.resolve(reference(registry, { tag }), purpose)).descriptor.digest
  const before = await push('before')
  await digestOf(open(), 'pin')
  return { registry, state, pulling, open, digestOf, push, before, after: await push('after') }
}

type Moved = Awaited<ReturnType<typeof moved>>

test('a tag is pinned, and its digest resolved, without a request', async () => {
  const { registry, open, digestOf, before } = await moved()
  const session = open()
  expect([await digestOf(session, 'pin'), session.calls]).toEqual([before, 0])
  const other = open('prod', {})
  await other.resolve(reference(registry, { digest: before }))
  expect(other.calls).toBe(0)
})

test.each<[string, (it: Moved) => RegistrySession]>([
  ['another cluster', ({ open }) => open('lab')],
  ['another rollout', ({ open }) => open('prod', { rollout: 'job' })],
  ['a named Secret', ({ open }) => open().withCredentials({ secrets: ['a'], providers: [] })],
  ['no login', ({ open }) => open().withCredentials({ secrets: [], providers: [] })],
  ['a session of no cluster', ({ pulling }) => pulling.session(never())],
])('%s asks for itself', async (_, sessionOf) => {
  const it = await moved()
  expect(await it.digestOf(sessionOf(it), 'pin')).toBe(it.after)
})

test('a tag is not kept for requests of no rollout', async () => {
  const { open, digestOf, push } = await moved()
  await digestOf(open('prod', {}), 'pin')
  const last = await push('last')
  expect(await digestOf(open('prod', {}), 'pin')).toBe(last)
})

test('a tag that is judged is asked for, also in a request that pinned it from memory', async () => {
  const { open, digestOf, before, after } = await moved()
  const session = open()
  expect(await digestOf(session, 'pin')).toBe(before)
  expect(await digestOf(session)).toBe(after)
  expect(await digestOf(session, 'pin')).toBe(before)
  expect(await digestOf(open(), 'pin')).toBe(after)
})

test('the time counts from the question, and using the memory does not extend it', async () => {
  const { state, open, digestOf, push, after } = await moved()
  state.answerMs = 4000
  await digestOf(open())
  const last = await push('last')
  state.now = 9999
  expect(await digestOf(open(), 'pin')).toBe(after)
  state.now = 10_000
  expect(await digestOf(open(), 'pin')).toBe(last)
})

test('a missing tag is found as soon as it is pushed', async () => {
  const { open, digestOf, push } = await moved()
  await expect(digestOf(open(), 'pin', '2')).rejects.toMatchObject({ code: 'REGISTRY_NOT_FOUND' })
  const pushed = await push('two', '2')
  expect(await digestOf(open(), 'pin', '2')).toBe(pushed)
})

test('a refusal is not remembered, and ends the memory', async () => {
  const { state, open, digestOf, after } = await moved()
  state.isDown = true
  await expect(digestOf(open())).rejects.toMatchObject({ code: 'REGISTRY_UNAUTHORIZED' })
  state.isDown = false
  expect(await digestOf(open(), 'pin')).toBe(after)
})
