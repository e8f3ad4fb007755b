import { expect, test } from 'vitest'
import { batchesOf } from './arrivals.ts'
import { judgeListed, judgeRestricted, judgeUnlisted, NAMES } from './listed-report.ts'
import { figuresOf, type Measured, type Turn } from './report.ts'

test.each([
  [1, [1]],
  [2, [1, 1]],
  [3, [1, 2]],
  [50, [1, 2, 4, 8, 16, 19]],
])('%i replicas are created in batches of %j', (pods, batches) => {
  expect(batchesOf(pods)).toEqual(batches)
})

test('the price of a million Pods adds up billed time, invocations and KMS requests', () => {
  const turn: Turn = {
    form: 'tags',
    state: 'cold',
    name: 'Countersign',
    role: 'countersign',
    latenciesMs: [100, 40],
    elapsedMs: 140,
    instances: 2,
    invocations: 4,
    billedMs: 120,
    registry: 6,
    kms: 3,
  }
  const figures = figuresOf([turn, turn])
  expect(figures).toMatchObject({ p99: 100, instances: 2, registry: 6, kms: 3, billedMsPerPod: 60 })
  expect(figures.dollarsPerMillion).toBeCloseTo(1 + 0.4 + 4.5)
})

function measured(name: string, ms: number, counts: Partial<Measured> = {}): Measured {
  const none = { instances: 0, invocations: 0, billedMs: 0, registry: 0, kms: 0 }
  const role = name === 'Ratify' ? 'ratify' : 'countersign'
  return { name, role, latenciesMs: [ms], elapsedMs: ms, ...none, ...counts }
}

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
