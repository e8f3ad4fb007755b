import { expect, test } from 'vitest'
import { retryWhileRateLimited } from '#cli/commands/deploy/workers/tokens.ts'
import { CHECK_BURST, type CheckDebts, tryCountCheck } from '#functions/check/rate-limit.ts'
import { formatCheckResults } from '#shared/admission/dry-run/checks.ts'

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
