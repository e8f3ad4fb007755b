import { describe, expect, test } from 'vitest'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { NEW, start } from './lag-setup.ts'

useHeldTimers()

describe('a sync right after a deployment', () => {
  test.each([
    ['replaces a leaked token', 'leak', 'ooo', 'ooo', NEW],
    ['does not roll back to a leaked token', 'leak', '', 'noooooooo', NEW],
  ] as const)('%s', async (_, change, here, there, token) => {
    const { sync, setLag, getToken } = await start(change)
    setLag(here, there)
    const { status, functions, error } = await sync()
    expect([status, functions, getToken()], error).toEqual(['synced', 'current', token])
  })
})
