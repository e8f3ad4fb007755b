import { setImmediate } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { DeliveryError, NoAnswerError } from '#functions/events/delivery.ts'
import { SinkQueue } from '#functions/events/queue.ts'
import { LambdaFreezer } from '#functions/runtimes/lambda/freezer.ts'
import { createVaultRenewal } from '#functions/vault-renewal.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { FetchPort } from '#shared/ports.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { denied, instance, useStore } from '#test/functions/policy-bundle/refresher-setup.ts'

const MINUTE = 60_000
const BROKEN = new TypeError('fetch failed')

/** Calls that last until the test ends them. */
function holdCalls<T>() {
  const open: { resolve(value: T): void; reject(error: Error): void }[] = []
  const call = () => new Promise<T>((resolve, reject) => open.push({ resolve, reject }))
  const next = async () => {
    await expect.poll(() => open.length, { interval: 1 }).toBeGreaterThan(0)
    return open.shift()!
  }
  return { open, call, next }
}

describe('events on a frozen instance', () => {
  function start(timeoutMs?: number) {
    const clock = { now: 1 }
    const now = () => clock.now
    const freezer = new LambdaFreezer(now)
    const calls = holdCalls<void>()
    const lines: Record<string, unknown>[] = []
    const sent: string[] = []
    const queue = new SinkQueue(
      {
        name: 'test',
        maxEvents: 10,
        send(events) {
          sent.push(...events.map(({ id }) => id))
          return calls.call()
        },
      },
      { now, freezer, log: (line) => lines.push(line), ...(timeoutMs && { timeoutMs }) },
    )
    queue.add([eventWith()])
    /** An invocation that sends, and ends before the answer. A minute of freeze follows. */
    async function invoke(awakeMs: number) {
      const ended = await freezer.invoke(async () => {
        const sending = freezer.resume()
        clock.now += awakeMs
        return { sending }
      })
      clock.now += MINUTE
      return ended
    }
    return { freezer, calls, lines, sent, invoke }
  }

  test.each([
    ['a broken connection is no try, and only each third one warns', 200, BROKEN, 5, ['warn']],
    ['no answer of a cluster is no try', 200, new NoAnswerError('no answer'), 5, ['warn']],
    ['an error status is a try', 200, new DeliveryError('answered 503', true), 2, ['warn', 'warn']],
    ['no answer during a whole ping is a try', 2000, BROKEN, 2, ['warn', 'warn']],
  ])('%s', async (_, awakeMs, error, copies, levels) => {
    const { calls, lines, sent, invoke } = start()
    for (let round = 0; round < 5; round++) {
      const { sending } = await invoke(awakeMs)
      calls.open.shift()?.reject(error)
      await sending
    }
    expect(sent).toEqual(Array(copies).fill(eventWith().id))
    expect(lines.map(({ level }) => level)).toEqual(levels)
  })

  test('an invocation sends again what fails only after it has begun', async () => {
    const { freezer, calls, lines, sent, invoke } = start()
    await invoke(200)
    await freezer.invoke(async () => {
      const resumed = freezer.resume()
      ;(await calls.next()).reject(BROKEN)
      ;(await calls.next()).resolve()
      await resumed
    })
    expect([sent.length, lines, freezer.resume()]).toEqual([2, [], undefined])
  })

  test('an answer that is read just after the timer has fired saves a copy', async () => {
    const { freezer, calls, lines, invoke } = start(1)
    const { sending } = await invoke(0)
    // Timers of the same length fire in their order.
    setTimeout(() => calls.open.shift()?.resolve(), 1)
    await sending
    expect([lines, freezer.resume()]).toEqual([[], undefined])
  })
})

describe('the policy bundle of a frozen instance', () => {
  useStore()

  /** An instance with the first bundle, whose look for the second one a freeze has interrupted. */
  async function interrupt(awakeMs: number) {
    const calls = holdCalls<Response>()
    const state = { isHeld: false }
    const held: FetchPort = (url, init) => (state.isHeld ? calls.call() : fetch(url, init))
    const freezer: LambdaFreezer = new LambdaFreezer(() => followed.clock.now)
    const followed = await instance({}, { freezer, fetch: held })
    const { put, said, clock } = followed
    const review = () => freezer.invoke(() => said('second'))
    await put('first')
    await review()
    await put('second', { sequence: 2 })
    clock.now += 10 * MINUTE
    state.isHeld = true
    const look = await freezer.invoke(async () => {
      expect(await said('second')).toBe('admitted')
      const call = await calls.next()
      clock.now += awakeMs
      return call
    })
    clock.now += 10 * MINUTE
    const outcomes = () => followed.told().map(([outcome]) => outcome)
    return { ...followed, calls, state, look, review, outcomes }
  }

  test.each([
    ['before the next review', true],
    ['only after the next review', false],
  ])('is waited for, without a fault, if the interrupted look fails %s', async (_, isEarly) => {
    const { state, look, review, settled, outcomes } = await interrupt(200)
    state.isHeld = false
    if (isEarly) look.reject(BROKEN)
    await setImmediate()
    expect(await review()).toEqual(denied('second'))
    look.reject(BROKEN)
    await settled()
    expect(outcomes()).toEqual(['swapped', 'swapped'])
  })

  test.each([
    ['the store has answered with an error', 200, new Response(null, { status: 503 })],
    ['the look was awake for a second', 1000, undefined],
  ])('counts a fault if %s', async (_, awakeMs, response) => {
    const { look, settled, outcomes } = await interrupt(awakeMs)
    if (response) look.resolve(response)
    else look.reject(BROKEN)
    await settled()
    expect(outcomes()).toEqual(['swapped', 'failed'])
  })

  test('stays as it is if the store hangs, and the look that was waited for is a fault', async () => {
    const { calls, look, said, ask, settled, outcomes } = await interrupt(200)
    look.reject(BROKEN)
    await settled()
    expect((await ask('second', 'validate?timeout=30ms')).said).toBe('admitted')
    ;(await calls.next()).reject(BROKEN)
    await settled()
    expect([outcomes(), await said('first')]).toEqual([['swapped', 'failed'], denied('first')])
  })
})

test('a renewal of a Vault token that freezes is begun again at once, and warns only the third time', async () => {
  const freezer = new LambdaFreezer(() => 0)
  const calls = holdCalls<Response>()
  const vault = { address: 'https://vault.test', mount: 'transit', tokenEnv: 'TOKEN' }
  const reasons: unknown[] = []
  const renew = createVaultRenewal({ kms: { vault } } as Config, {
    env: { TOKEN: 'stored' },
    fetch: calls.call,
    now: () => 0,
    log: ({ reason }) => reasons.push(reason),
    hash: nodeHash,
    maxBodyBytes: 0,
    freezer,
  })!
  const counts: number[] = []
  for (let round = 0; round < 3; round++) {
    const { renewal, call } = await freezer.invoke(async () => ({
      renewal: renew(),
      call: await calls.next(),
    }))
    call.reject(BROKEN)
    const failRetries = setInterval(() => calls.open.shift()?.reject(BROKEN), 1)
    await renewal?.finally(() => clearInterval(failRetries))
    counts.push(reasons.length)
  }
  expect([counts, reasons]).toEqual([[0, 0, 1], [expect.stringContaining('turn on the pings')]])
})
