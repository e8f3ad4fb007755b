import { expect, test } from 'vitest'
import { sha256Digest, utf8 } from '#shared/bytes.ts'
import { parseReference } from '#shared/image/reference.ts'
import { MAX_SESSION_BYTES } from '#shared/limits/registry.ts'
import { createCircuitBreakers } from '#shared/registry/circuit-breaker.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import type { RegistrySession } from '#shared/registry/types.ts'
import { codeOf, never } from './setup.ts'

const PLACE = { host: 'registry.example.com', repository: 'app' }
const BYTES = utf8('hello')
const BLOB = { mediaType: 'text/plain', digest: await sha256Digest(BYTES), size: BYTES.length }

/** A client whose first request waits for the test. Later ones are answered at once. */
function holding({ sharesQuestions = true } = {}) {
  let answerFirst = (_: Response) => {}
  const first = new Promise<Response>((resolve) => {
    answerFirst = resolve
  })
  let requests = 0
  const client = createRegistryClient({
    fetch: async () => (++requests === 1 ? first : new Response(BYTES)),
    now: () => 0,
    credentials: async () => undefined,
    credentialsFor: () => async () => undefined,
    sharesQuestions,
  })
  const open = ({ signal = never(), cluster = 'prod', timeMs = 30_000 } = {}) =>
    client.session(signal, { cluster, timeMs, silent: [] })
  return { open, answerFirst, requests: () => requests }
}

const read = (session: RegistrySession) => session.blob(PLACE, BLOB, 100)

test('reviews that ask at the same time get one answer, and a later one asks again', async () => {
  const { open, answerFirst, requests } = holding()
  const reads = [read(open()), read(open()), read(open())]
  answerFirst(new Response(BYTES))
  expect([await Promise.all(reads), requests()]).toEqual([[BYTES, BYTES, BYTES], 1])
  await read(open())
  expect(requests()).toBe(2)
})

type Open = ReturnType<typeof holding>['open']

test.each<[string, boolean, (open: Open) => RegistrySession]>([
  ['another cluster', true, (open) => open({ cluster: 'lab' })],
  ['another login', true, (open) => open().withCredentials({ secrets: ['a'], providers: [] })],
  ['a review that has waited for half of its time', true, (open) => open({ timeMs: 2 })],
  ['every review where questions are not shared', false, (open) => open()],
])('%s asks for itself', async (_, sharesQuestions, sessionOf) => {
  const { open, answerFirst, requests } = holding({ sharesQuestions })
  const first = read(open())
  expect([await read(sessionOf(open)), requests()]).toEqual([BYTES, 2])
  answerFirst(new Response(BYTES))
  await first
})

test.each([
  ['is refused', new Response(null, { status: 403 }), 'REGISTRY_UNAUTHORIZED'],
  ['gets other bytes', new Response('other'), 'REGISTRY_DIGEST_MISMATCH'],
  ['runs out of time', undefined, 'DEADLINE_EXCEEDED'],
])('when the first one %s, the next asks for itself', async (_, answer, code) => {
  const { open, answerFirst } = holding()
  const ending = new AbortController()
  const [first, next] = [codeOf(read(open({ signal: ending.signal }))), read(open())]
  await new Promise(setImmediate)
  if (answer === undefined) ending.abort()
  else answerFirst(answer)
  expect([await first, await next]).toEqual([code, BYTES])
})

test.each([
  ['the same rollout takes it', 'web', 'web', 'before'],
  ['another rollout asks for itself', 'web', 'job', 'after'],
  ['a Pod of no rollout asks for itself', undefined, undefined, 'after'],
])('while an answer about a tag is under way, %s', async (_, first, next, build) => {
  const manifestOf = (text: string) =>
    JSON.stringify({ schemaVersion: 2, manifests: [], annotations: { text } })
  const [asked, answered] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  let pushed = 'before'
  const client = createRegistryClient({
    // Without a digest in the answer to HEAD, the manifest is read by its tag.
    fetch: async (_, { method }) => {
      if (method === 'HEAD') return new Response(null)
      const response = new Response(manifestOf(pushed))
      asked.resolve()
      await answered.promise
      return response
    },
    now: () => 0,
    credentials: async () => undefined,
    sharesQuestions: true,
  })
  const resolve = (rollout?: string) =>
    client
      .session(never(), { cluster: 'prod', timeMs: 30_000, silent: [] }, { rollout })
      .resolve(parseReference(`${PLACE.host}/app:1`), 'write')
  const earlier = resolve(first)
  await asked.promise
  pushed = 'after'
  const later = resolve(next)
  await new Promise(setImmediate)
  answered.resolve()
  await earlier
  expect((await later).descriptor.digest).toBe(await sha256Digest(utf8(manifestOf(build))))
})

test('a review that waits ends at its own deadline, and the first one goes on', async () => {
  const { open, answerFirst } = holding()
  const ending = new AbortController()
  const [first, next] = [read(open()), read(open({ signal: ending.signal }))]
  ending.abort()
  await expect(next).rejects.toThrow(/^GET registry.example.com\/v2\/.*before the deadline$/)
  answerFirst(new Response(BYTES))
  expect(await first).toEqual(BYTES)
})

test('a shared answer counts against the bytes of the review that takes it', async () => {
  const { open, answerFirst } = holding()
  const spent = open()
  spent.context.onBytes(MAX_SESSION_BYTES - 1)
  const [first, next] = [read(open()), codeOf(read(spent))]
  answerFirst(new Response(BYTES))
  expect([await first, await next]).toEqual([BYTES, 'REGISTRY_BUDGET_SPENT'])
})

test('an answer that a review has fetched itself counts once, though the shared one follows', async () => {
  const { open, answerFirst } = holding()
  const impatient = open({ timeMs: 2 })
  const first = read(open())
  await read(impatient)
  answerFirst(new Response(BYTES))
  await first
  await new Promise(setImmediate)
  expect(() => impatient.context.onBytes(MAX_SESSION_BYTES - BYTES.length)).not.toThrow()
})

test.each([
  ['takes what that one cached', 'cached', 'cached'],
  ['asks for itself if that one cached nothing', undefined, 'own'],
])('a verification that waits for another %s', async (_, cached, expected) => {
  const { open } = holding()
  const verify = (verdict: string) =>
    open().afterOthers?.(
      'verdict',
      async () => verdict,
      () => cached,
    )
  expect(await Promise.all([verify('first'), verify('own')])).toEqual(['first', expected])
})

test('a silent repository is remembered by the longest wait, not by the last', async () => {
  let now = 0
  const silenceFor = createCircuitBreakers(() => now)
  const open = () => silenceFor({ cluster: 'prod', silent: [], timeMs: 5000 })
  const fail = async () => {
    await null
    throw new Error('timed out')
  }
  const target = { service: 'host', repository: 'app', pingUrl: new URL('https://host/v2/') }
  const call = {
    target,
    name: { what: 'GET', code: 'REGISTRY_UNREACHABLE' } as const,
    run: fail,
    ping: fail,
  }
  const first = open().guard(call)
  now = 2500
  const next = open().guard(call)
  now = 5000
  await Promise.allSettled([first, next])
  await expect(open().guard(call)).rejects.toThrow('not tried, because of a recent timeout')
})
