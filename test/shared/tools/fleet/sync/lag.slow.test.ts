import { describe, expect, test } from 'vitest'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { FOR_EVER, NEW, OLD, start } from './lag-setup.ts'

useHeldTimers()

describe('a sync right after a deployment', () => {
  test.each([
    ['finishes a rotation', 'rotation', 'ooo', '', NEW],
    ["waits for the API server's data centre", 'rotation', '', 'oooooo', NEW],
    ['replaces a leaked token between old and new answers', 'leak', 'onononno', 'ono', NEW],
    ['adds a policy', 'policy', 'oooooo', 'oo', OLD],
  ] as const)('%s', async (_, change, here, there, token) => {
    const { sync, setLag, getToken } = await start(change)
    setLag(here, there)
    const { status, functions, error } = await sync()
    expect([status, functions, getToken()], error).toEqual(['synced', 'current', token])
  })

  test.each([
    ['does not wait for a revoked token to be accepted', 'leak', '', '', 'synced', NEW, 0],
    ['does not wait for functions that are down', 'policy', 'x', '', 'failed', OLD, 0],
    ['still rolls back what the cluster cannot call', 'leak', '', 'nxxxx', 'failed', OLD, 0],
    ['gives up on a rotation that is not deployed', 'rotation', FOR_EVER, '', 'drift', OLD, 10],
    ['writes no token that stays refused', 'leak', FOR_EVER, FOR_EVER, 'failed', OLD, 10],
  ] as const)('%s', async (_, change, here, there, ...expected) => {
    const { sync, setLag, getToken, countPauses } = await start(change)
    setLag(here, there)
    expect([(await sync()).status, getToken(), countPauses()]).toEqual(expected)
  })
})

describe('status right after a deployment and a sync', () => {
  test.each([
    ['does not wait for current functions', 'policy', '', [], 0],
    ['waits for the new policies', 'policy', 'ooo', [], 3],
    ['waits for the new token', 'leak', 'ooo', [], 3],
    ['reports what stays outdated', 'policy', FOR_EVER, ['other-policies'], 10],
    ['does not wait for functions that are down', 'policy', 'x', ['functions-down'], 0],
  ] as const)('%s', async (_, change, there, ...expected) => {
    const { sync, setLag, listFailures, countPauses } = await start(change)
    await sync()
    setLag('', there)
    expect([await listFailures(), countPauses()]).toEqual(expected)
  })
})
