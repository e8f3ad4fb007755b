import { expect, onTestFinished, test, vi } from 'vitest'
import { ROUND_PAUSE_MS, waitUntilServing } from '#cli/commands/deploy/workers/serving.ts'
import { retryWhileRateLimited } from '#cli/commands/deploy/workers/tokens.ts'
import { CHECK_BURST, type CheckDebts, tryCountCheck } from '#functions/check/rate-limit.ts'
import { formatCheckResults } from '#shared/admission/dry-run/checks.ts'
import { recorder } from '#test/cli/harness.ts'
import { skipPauses } from '#test/fakes/timers.ts'
import { listen } from './setup.ts'
import { useLaggingEdge } from './worker-setup.ts'

// The suite `infra` runs wrangler and workerd.

/** A Worker whose limit is used up, and for which one question is this many checks. */
function askSpent(checks: number) {
  const debts: CheckDebts = new Map()
  let now = 0
  const take = (count: number) =>
    Array.from({ length: count }, () => tryCountCheck(debts, 'a', now))
  take(CHECK_BURST)
  const send = async () => {
    const state = take(checks).includes(false) ? 'limited' : 'ok'
    const warnings = formatCheckResults('0', [{ phase: 'validate', type: 'call', name: '', state }])
    return { allowed: false, message: state, warnings: warnings.join('\n') }
  }
  return retryWhileRateLimited(send, async (ms) => {
    now += ms
  })
}

test.each([1, 8])('a question of %i checks waits for the rate limit', async (checks) => {
  expect(await askSpent(checks)).toMatchObject({ message: 'ok' })
})

test('a question that the rate limit never lets through fails', async () => {
  await expect(askSpent(CHECK_BURST + 1)).rejects.toThrow('too many checks')
})

const VERSION = { endpoint: 'https://admission.shop.dev', worker: 'countersign', id: 'new' }
const NEW = 'n'.repeat(12)

test.each([
  ['at once', NEW, false],
  ['after the old one', `oooooooo${NEW}`, true],
  ['in turn with the old one', `nnnonnnnnnnnnnnonnnnnonn${NEW}`, true],
  ['after error pages and lost connections', `exxe${NEW}`, true],
  ['that it has crashed', 'c'.repeat(12), false],
])('the wait ends when the new version answers %s', async (_, pattern, isTold) => {
  const { left } = useLaggingEdge(pattern)
  const { io, ran } = recorder()
  await waitUntilServing(io, VERSION, 'key')
  expect([left, ran.err]).toEqual([
    [],
    isTold ? 'Waiting up to 120 seconds for version new to get the calls.\n' : '',
  ])
})

test.each([
  ['the old version', 'o', 'HTTP 404'],
  ["Cloudflare's error page", 'e', 'HTTP 500'],
  ['a page of somebody else', 'p', 'HTTP 200'],
  ['nobody', 'x', 'ECONNRESET'],
])('the wait fails if %s keeps answering', async (_, pattern, why) => {
  useLaggingEdge(pattern)
  await expect(waitUntilServing(recorder().io, VERSION, 'key')).rejects.toThrow(
    new RegExp(`is deployed with all traffic, but after 120 seconds .*${why}`),
  )
})

test('the rounds have a pause between them, and each call has a new connection', async () => {
  const sockets = new Set<unknown>()
  const pausesBefore: number[] = []
  skipPauses(ROUND_PAUSE_MS)
  const timers = vi.spyOn(globalThis, 'setTimeout')
  onTestFinished(() => timers.mockRestore())
  const endpoint = await listen(({ socket }, response) => {
    sockets.add(socket)
    pausesBefore.push(timers.mock.calls.filter(([, ms]) => ms === ROUND_PAUSE_MS).length)
    response.end('{"trusted":[]}')
  })
  await waitUntilServing(recorder().io, { ...VERSION, endpoint }, 'key')
  expect([sockets.size, pausesBefore.join('')]).toEqual([12, '000011112222'])
})

test('an interrupted wait says that the version is deployed', async () => {
  useLaggingEdge('o')
  const stop = new AbortController()
  const { io } = recorder({ signal: stop.signal, err: () => stop.abort() })
  await expect(waitUntilServing(io, VERSION, 'key')).rejects.toThrow(
    'interrupted: version new is deployed',
  )
})
