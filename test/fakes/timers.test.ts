import { expect, test, vi } from 'vitest'
import { holdTimers } from './timers.ts'

const startTimer = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

test('a held timer is overtaken by a longer one, and fires once it is let go', async () => {
  holdTimers((ms) => ms === 1)
  const fired = vi.fn()
  const held = startTimer(1).then(fired)
  await startTimer(2)
  expect(fired).not.toHaveBeenCalled()
  holdTimers(() => false)
  await held
})

test('a held timer can be cleared', async () => {
  holdTimers((ms) => ms === 1)
  const fired = vi.fn()
  const timer = setTimeout(fired, 1)
  await startTimer(2)
  clearTimeout(timer)
  holdTimers(() => false)
  await startTimer(2)
  expect(fired).not.toHaveBeenCalled()
})

test('a held timer fires once its call has hung for two minutes', async () => {
  holdTimers((ms) => ms === 1)
  const held = startTimer(1).then(() => 'fired')
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 120_000)
  expect(await held).toBe('fired')
})
