import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { batchesOf } from './arrivals.ts'
import { PING, PING_INTERVAL_MS } from './idle.ts'
import { judgeListed, judgeRestricted, judgeUnlisted, NAMES } from './listed-report.ts'
import {
  figuresOf,
  judgeLonePod,
  judgeRollouts,
  type Measured,
  NO_COUNTS,
  priceProvisioned,
  type Turn,
} from './report.ts'
import { LONE_POD, ROWS } from './rows.ts'

test.each([
  [1, [1]],
  [2, [1, 1]],
  [3, [1, 2]],
  [50, [1, 2, 4, 8, 16, 19]],
])('%i replicas are created in batches of %j', (pods, batches) => {
  expect(batchesOf(pods)).toEqual(batches)
})

function measured(name: string, ms: number, counts: Partial<Measured> = {}): Measured {
  const role = name === 'Ratify' ? 'ratify' : 'countersign'
  return { name, role, latenciesMs: [ms], elapsedMs: ms, ...NO_COUNTS, ...counts }
}

test('the price of a million Pods adds up billed time, invocations and KMS requests', () => {
  const counts = {
    instances: 2,
    invocations: 4,
    billedMs: 120,
    registry: 6,
    kms: 3,
    publicKeys: 1,
    ecr: 1,
  }
  const turn = measured('Countersign', 140, { latenciesMs: [100, 40], ...counts })
  const figures = figuresOf([turn, turn])
  expect(figures).toMatchObject({ ...counts, p99: 100, billedMsPerPod: 60 })
  // AWS's price list for arm64 has $0.0000000133 for a millisecond at 1,024 MB.
  expect(figures.dollarsPerMillion).toBeCloseTo(60 * 0.01333 * (1769 / 1024) + 0.4 + 3 + 7.5)
})

test('the pings are those that the Terraform module schedules', () => {
  const file = new URL('../../../../infra/terraform/aws/keep-warm.tf', import.meta.url)
  const schedule = readFileSync(file, 'utf8')
  expect(schedule).toContain(`"rate(${PING_INTERVAL_MS / 60_000} minutes)"`)
  expect(schedule).toContain(`jsonencode({ countersign = "${PING.countersign}" })`)
})

const lone = (name: string, ms: number): Turn => ({ row: LONE_POD, ...measured(name, ms) })
const cold = (name: string, ms: number): Turn => ({
  ...lone(name, ms),
  row: { ...LONE_POD, instances: 'cold' },
})

test.each([
  ["may take half of Ratify's time", [lone('Ours', 200), lone('Ratify', 400)], true],
  ['may take no more than that', [lone('Ours', 201), lone('Ratify', 400)], false],
  ['is compared within its row', [lone('Ours', 150), cold('Ours', 700), lone('Ratify', 400)], true],
  ['gains nothing from another checkout', [lone(NAMES.other, 100), lone('Ratify', 400)], false],
  ['misses its target without Ratify', [lone('Ours', 100), cold('Ratify', 400)], false],
])('a lone Pod %s', (_, turns, isMet) => {
  expect(judgeLonePod(turns, 'Ours').isMet).toBe(isMet)
})

test.each([
  ["may take 1.5 times Ratify's time", { Ours: 150, Ratify: 100 }, true],
  ['may take no more than that', { Ours: 151, Ratify: 100 }, false],
  ['miss their target without Ratify', { Ours: 100 }, false],
])('the rollouts on provisioned instances %s', (_, times, isMet) => {
  const turns = ROWS.flatMap((row) =>
    Object.entries(times).map(([name, ms]) => ({ row, ...measured(name, ms) })),
  )
  expect(judgeRollouts(turns, 'Ours').map((each) => each.isMet)).toEqual([isMet, isMet])
})

test('a provisioned instance of both functions costs $30 a month', () => {
  expect(priceProvisioned(1)).toBeCloseTo(30.27, 1)
})

const others = [measured('Ratify', 20), measured(NAMES.bare, 10)]

test.each([
  ['meet all targets', [measured(NAMES.on, 15), ...others], [true, true, true]],
  [
    'may invoke nothing',
    [measured(NAMES.on, 15, { invocations: 1 }), ...others],
    [false, true, true],
  ],
  [
    'may ask no registry',
    [measured(NAMES.on, 15, { registry: 1 }), ...others],
    [false, true, true],
  ],
  ['have to be near no webhooks', [measured(NAMES.on, 16), ...others], [true, true, false]],
  ['have to beat Ratify', [measured(NAMES.on, 20), ...others], [true, false, false]],
  ['miss what was not compared', [measured(NAMES.on, 15)], [true, false, false]],
  ['miss all if they were not measured', others, [false, false, false]],
])('listed Pods %s', (_, turns, met) => {
  expect(judgeListed(turns).map(({ isMet }) => isMet)).toEqual(met)
})

test.each([
  ['may be slower than without webhooks', [measured(NAMES.on, 30), ...others], true],
  ['may invoke nothing', [measured(NAMES.on, 15, { invocations: 1 }), ...others], false],
  ['has to be measured', others, false],
])('a Pod under the profile restricted %s', (_, turns, isMet) => {
  expect(judgeRestricted(turns)).toMatchObject([{ isMet }])
})

test.each([
  ['may take a tenth longer', 21.9, 2, [true, true]],
  ['may take no more than that', 22.1, 2, [true, false]],
  ['has to reach the functions', 5, 0, [false, true]],
])('an unlisted Pod %s', (_, ms, invocations, met) => {
  const turns = [
    measured(NAMES.on, ms, { invocations }),
    measured(NAMES.off, 20, { invocations: 2 }),
  ]
  expect(judgeUnlisted(turns).map(({ isMet }) => isMet)).toEqual(met)
})
