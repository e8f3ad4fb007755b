import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { InFlightReviews } from '#functions/middleware/concurrency.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { MIB } from '#shared/limits/units.ts'

const CLUSTER = { name: 'a' } as ClusterConfig
const FULL =
  'this instance is at its memory limit of 8 MiB for lists and attestations, and other reviews left no room in time; try again'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** An instance with 8 MiB for large responses, in which one review has taken more than that. */
async function busyInstance() {
  const inFlight = new InFlightReviews(Date.now, 16 * MIB)
  const enter = (timeMs = 10_000) => inFlight.enter(CLUSTER, Date.now() + timeMs)
  const exempt = enter(20_000)
  await exempt.reserve(100 * MIB)
  return { enter, exempt }
}

/** Returns a function that lets time pass, and then says what became of the reservation. */
function watch(reserving: Promise<unknown>) {
  let state = 'waiting'
  reserving.then(
    () => (state = 'granted'),
    (error: Error) => (state = error.message),
  )
  return async (ms = 100) => {
    await vi.advanceTimersByTimeAsync(ms)
    return state
  }
}

test('a response that fits does not wait for the one review that exceeds the limit', async () => {
  const { enter } = await busyInstance()
  expect(await watch(enter().reserve(8 * MIB))(0)).toBe('granted')
})

test('a response that does not fit waits until another is given back', async () => {
  const { enter } = await busyInstance()
  const held = await enter().reserve(6 * MIB)
  const after = watch(enter().reserve(6 * MIB))
  expect(await after()).toBe('waiting')
  held.shrink(3 * MIB)
  expect(await after()).toBe('waiting')
  held.shrink(2 * MIB)
  expect(await after()).toBe('granted')
})

test('reviews that each hold a part and need more go on one at a time, in order', async () => {
  const { enter, exempt } = await busyInstance()
  const [first, second] = [enter(), enter()]
  await Promise.all([first.reserve(4 * MIB), second.reserve(4 * MIB)])
  const states = [watch(first.reserve(50 * MIB)), watch(second.reserve(50 * MIB))]
  const look = async () => [await states[0]!(), await states[1]!()]
  expect(await look()).toEqual(['waiting', 'waiting'])
  exempt.release()
  expect(await look()).toEqual(['granted', 'waiting'])
  first.release()
  expect(await look()).toEqual(['granted', 'granted'])
})

test('a blob that reviews share counts once, and until the last of them ends', async () => {
  const { enter } = await busyInstance()
  const sharers = [enter(), enter()]
  await Promise.all(sharers.map((each) => each.reserve(6 * MIB, 'sbom')))
  const after = watch(enter().reserve(6 * MIB, 'another'))
  sharers[0]!.release()
  expect(await after()).toBe('waiting')
  sharers[1]!.release()
  expect(await after()).toBe('granted')
})

test('a review that finds no room is told so before its deadline', async () => {
  const { enter } = await busyInstance()
  const after = watch(enter().reserve(9 * MIB))
  expect(await after(8500)).toBe('waiting')
  expect(await after(600)).toBe(FULL)
})

test('a review that the platform has dropped holds nothing after its deadline', async () => {
  const { enter } = await busyInstance()
  const after = watch(enter(30_000).reserve(9 * MIB))
  expect(await after(19_000)).toBe('waiting')
  expect(await after(1100)).toBe('granted')
})

test('small responses never wait, and count with the reviews themselves', async () => {
  const { enter } = await busyInstance()
  await enter().reserve(8 * MIB)
  enter().add(11 * MIB)
  const slot = enter()
  const held = await slot.reserve(MIB)
  expect(() => slot.add(MIB)).toThrow('this instance is at its memory limit of 16 MiB')
  held.shrink(0)
  expect(() => slot.add(MIB)).not.toThrow()
})

test('a response that arrives after its review has ended is not refused, and takes no room', async () => {
  const { enter } = await busyInstance()
  const ended = enter()
  ended.release()
  ended.add(11 * MIB)
  await ended.reserve(MIB)
  expect(() => enter().add(11 * MIB)).not.toThrow()
})
