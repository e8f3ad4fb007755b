import { describe, expect, test } from 'vitest'
import type { Role } from './contender.ts'
import { beside, figuresOf, type Sample, verdictsOf } from './report.ts'

function sample(role: Role, ms: number, cpuMs: number, more: Partial<Sample> = {}): Sample {
  return {
    name: role,
    role,
    latenciesMs: [ms, ms],
    requestsByTurn: [0],
    cpuMs,
    adapterCpuMs: 0,
    ...more,
  }
}

const ours = (ms: number, cpuMs: number) => sample('countersign', ms, cpuMs)
const asking = (...requestsByTurn: number[]) => sample('countersign', 1, 1, { requestsByTurn })
const RATIFY = sample('ratify', 10, 100, { adapterCpuMs: 50 })

describe('the report on the peers', () => {
  test('figures are for one Pod, and latencies are ranked as numbers', () => {
    const latenciesMs = Array.from({ length: 200 }, (_, i) => 200 - i)
    const more = { latenciesMs, requestsByTurn: [100, 300], adapterCpuMs: 100 }
    expect(figuresOf(sample('ratify', 0, 600, more))).toEqual({
      median: 101,
      p99: 198,
      cpu: 3,
      adapterCpu: 0.5,
      requests: 2,
    })
  })

  test.each([
    [4, '3.0 (×0.75)'],
    [0, '3.0'],
    [undefined, '3.0'],
  ])("3 beside Ratify's %s is %s", (ratify, text) => expect(beside(3, ratify, 1)).toBe(text))

  test.each([
    [
      'less latency than Ratify is enough, whatever the CPU',
      'warm',
      [ours(9, 300), RATIFY],
      [true],
    ],
    ['as much latency misses', 'cold', [ours(10, 50), RATIFY], [false]],
    ['each Node is judged', 'warm', [ours(5, 50), ours(20, 50), RATIFY], [true, false]],
    ['a latency of 0 is no result', 'warm', [ours(0, 5), RATIFY], [false]],
    ['no other peer stands in for Ratify', 'warm', [ours(1, 1), sample('cosign', 9, 9)], [false]],
    ['nothing is met without Countersign', 'burst', [RATIFY], [false]],
    ['six requests in each burst are enough', 'burst', [asking(6, 6)], [true]],
    ['one burst of seven misses', 'burst', [asking(1, 7, 1)], [false]],
  ] as const)('%s', (_, kind, samples, met) => {
    expect(verdictsOf(kind, samples).map(({ isMet }) => isMet)).toEqual(met)
  })
})
