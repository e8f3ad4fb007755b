import { setImmediate as turn } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { FetchPort } from '#shared/ports.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { serve } from './serving.ts'

let world: World
beforeAll(async () => {
  world = await createWorld()
})
afterAll(() => world.close())

function later<T>() {
  let resolve!: (value: T) => void
  let reject!: (reason: Error) => void
  const promise = new Promise<T>((...settle) => ([resolve, reject] = settle))
  return { promise, resolve, reject }
}

/**
 * A registry without referrers API. Its fallback tag is asked for after all else has been answered,
 * and gets no answer for `waitMs` before the signature's last bytes arrive.
 */
function stallingOnce(waitMs: number) {
  const [blobBegun, asked, stalled] = [later<void>(), later<AbortSignal>(), later<Response>()]
  let hasStalled = false
  const stalling: FetchPort = async (url, init) => {
    if (hasStalled) return fetch(url, init)
    if (url.includes('/referrers/')) {
      await blobBegun.promise.then(() => turn())
      return new Response('', { status: 404 })
    }
    if (/manifests\/sha256-\w+$/.test(url)) {
      hasStalled = true
      asked.resolve(init.signal as AbortSignal)
      return stalled.promise
    }
    const answer = await fetch(url, init)
    if (!url.includes('/blobs/')) return answer
    const bytes = new Uint8Array(await answer.arrayBuffer())
    const start = async (body: ReadableStreamDefaultController) => {
      await asked.promise
      world.clock.now += waitMs
      body.enqueue(bytes)
      body.close()
    }
    blobBegun.resolve()
    return new Response(new ReadableStream({ start }))
  }
  return { fetch: stalling, signal: asked.promise, fail: stalled.reject }
}

describe('the search of the other layout, once a signature has verified', () => {
  test('ends with the answer', async () => {
    const { fetch, signal } = stallingOnce(0)
    const { send } = await serve(world, { platform: { fetch } })
    expect((await send('mutate')).patch).toMatch(/status\W+pass/)
    expect((await signal).aborted).toBe(true)
  })

  test.each([
    { name: 'fails after the function was frozen for a minute', waitMs: 0, frozenMs: 60_000 },
    { name: 'had waited for seconds when the answer left', waitMs: 4500, frozenMs: 0 },
  ])('marks no registry as unresponsive if it $name', async ({ waitMs, frozenMs }) => {
    const { fetch, fail } = stallingOnce(waitMs)
    const { send } = await serve(world, { platform: { fetch } })
    const next = await world.push(`next-${waitMs}`, ['release'])
    await send('mutate')
    world.clock.now += frozenMs
    fail(new Error('connection reset'))
    await turn()
    expect((await send('mutate', next.tagged)).patch).toMatch(/status\W+pass/)
  })
})
