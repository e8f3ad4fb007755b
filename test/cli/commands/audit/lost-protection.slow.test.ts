import { expect, test } from 'vitest'
import { cluster, SIGNED, startForecasts, web } from './verified-list-setup.ts'

const { BARE, policy, run, signed } = await startForecasts()

const checking = (check: string) =>
  policy({ validations: [{ expression: `${SIGNED} && ${check}` }] })
const HOURS = checking('time.now().getHours() < 24')
const COMPARING = checking("time.now() > timestamp('2020-01-01T00:00:00Z')")
const LOST = 'would no longer come back in an outage: policy signed reads time'

function whatIf(current: object, next: object, ...flags: string[]) {
  const setup = { policies: [current], proposed: [next], cluster }
  return run([BARE, web(signed.pinned)], setup, ...flags)
}

test.each(['text', 'json', 'yaml', 'csv', 'html', 'openreports', 'policyreport'])(
  'a what-if names a workload that would no longer come back, as %s',
  async (output) => {
    const { code, out } = await whatIf(policy(), HOURS, '-o', output)
    expect(out.replace(/\s+/g, ' ')).toContain(LOST)
    expect(code).toBe(0)
  },
)

test('a workload that does not come back today is not named', async () => {
  const { code, out } = await whatIf(HOURS, HOURS)
  expect([code, out]).toEqual([0, expect.not.stringContaining('outage')])
})

test('a policy that only compares with the time loses nothing', async () => {
  const { code, out } = await whatIf(policy(), COMPARING)
  expect([code, out]).toEqual([0, expect.not.stringContaining('outage')])
})
