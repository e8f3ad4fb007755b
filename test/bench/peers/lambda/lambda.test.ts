import { expect, test } from 'vitest'
import { batchesOf } from './arrivals.ts'
import { figuresOf, type Turn } from './report.ts'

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
