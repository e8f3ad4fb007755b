import { expect, test } from 'vitest'
import type { Reviewed } from '#shared/events/from-review.ts'
import { isCancelled } from '#shared/timeout.ts'
import { at, setUp } from '../webhooks-setup.ts'

test.each(['mutate', 'validate'])(
  'a runtime that can defer work gets the reply of %s first, and then the same log and events',
  async (phase) => {
    const clock = { now: 0 }
    const start = () => {
      const events: Reviewed[] = []
      return { events, ...setUp({ now: () => clock.now, events: (each) => events.push(each) }) }
    }
    const [direct, deferring] = [start(), start()]
    const deferred: (() => void)[] = []
    const path = at('prod', `ivpol/${phase}`)

    const expected = await direct.post(path)
    const reply = await deferring.post(path, {
      transport: { defer: (work) => deferred.push(work) },
    })
    expect(reply.text).toBe(expected.text)
    expect([deferring.lines, deferring.events]).toEqual([[], []])

    // The logged duration ends with the reply, however late the line is written.
    clock.now += 500
    for (const work of deferred) work()
    expect(direct.lines).toMatchObject([{ event: 'decision', ms: 0 }])
    expect(deferring.lines).toEqual(direct.lines)
    expect(direct.events).toHaveLength(1)
    expect(deferring.events).toEqual(direct.events)
    expect(deferring.calls.map(({ signal }) => isCancelled(signal))).toEqual([true])
  },
)
