import { getEventListeners, once } from 'node:events'
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { describe, expect, test } from 'vitest'
import { abortAfter, wait, withTimeout } from '#shared/timeout.ts'

const never = () => new Promise<never>(() => undefined)

describe('timeouts', () => {
  test.each([
    { name: 'a pause', use: (signal: AbortSignal) => wait(0, signal) },
    { name: 'a call', use: (signal: AbortSignal) => withTimeout(signal, 1000, 'x', async () => 1) },
  ])('$name that has ended leaves no listener on the signal', async ({ use }) => {
    const { signal } = new AbortController()
    await use(signal)
    expect(getEventListeners(signal, 'abort')).toEqual([])
  })

  test('a timeout that is joined with another signal fires after a garbage collection', async () => {
    setFlagsFromString('--expose-gc')
    const collect = runInNewContext('gc')
    const signal = abortAfter(100, new AbortController().signal)
    const aborted = once(signal, 'abort')
    // An object is safe from the collector in the turn in which it was made.
    await setImmediate()
    collect()
    await aborted
    expect(signal.reason.name).toBe('TimeoutError')
  })

  test('a timeout ends early with any of the other signals', () => {
    const last = new AbortController()
    const signal = abortAfter(10_000, new AbortController().signal, last.signal)
    last.abort('stopped')
    expect(signal.reason).toBe('stopped')
  })

  test('many calls and pauses share one listener, and all end with the signal', async () => {
    const request = new AbortController()
    const { signal } = request
    const all = Array.from({ length: 20 }, () => [
      withTimeout(signal, 60_000, 'x', never),
      wait(60_000, signal),
    ]).flat()
    await withTimeout(signal, 1000, 'x', async () => 1)
    expect(getEventListeners(signal, 'abort')).toHaveLength(1)
    request.abort()
    const ended = await Promise.allSettled(all)
    expect(new Set(ended.map(({ status }) => status))).toEqual(new Set(['rejected']))
  })

  test('work that ignores its signal ends with the request', async () => {
    const request = new AbortController()
    const call = withTimeout(request.signal, 60_000, 'x', never)
    request.abort()
    await expect(call).rejects.toMatchObject({ code: 'DEADLINE_EXCEEDED' })
  })

  test.each([
    { name: 'x', code: 'DEADLINE_EXCEEDED' },
    { name: { what: 'x', code: 'KMS_UNAVAILABLE' }, code: 'KMS_UNAVAILABLE' },
  ] as const)('a timeout of the call $name has the code $code', async ({ name, code }) => {
    const call = withTimeout(new AbortController().signal, 0, name, never)
    await expect(call).rejects.toMatchObject({ code, reason: 'timeout' })
  })

  test('work that ignores its signal ends with the error that the caller names', async () => {
    const error = new Error('too slow')
    const call = withTimeout(new AbortController().signal, 0, 'x', never, () => error)
    await expect(call).rejects.toBe(error)
  })
})
