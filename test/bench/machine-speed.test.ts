import { describe, expect, test } from 'vitest'
import { checkSpeed, MachineSpeed } from './machine-speed.ts'

const check = (times: number[]) => checkSpeed(times.map((ms, at) => ({ ms, when: `after ${at}` })))

describe('a run of a benchmark', () => {
  test.each([
    ['counts if the speed varies a little', [8, 12, 9], true],
    ['does not count if the machine slows down halfway', [4, 4, 10, 10], false],
    ['does not count if the machine speeds up', [10, 4], false],
    ['does not count if the machine is slow only for a while', [4, 9, 4], false],
    ['does not count if the machine slows down in small steps', [4, 5, 6, 7], false],
    ['does not count with one sample', [4], false],
    ['does not count if nothing was measured', [0, 0], false],
  ])('%s', (_, times, counts) => {
    const { isSteady, text } = check(times)
    expect([isSteady, text.includes('DOES NOT COUNT')]).toEqual([counts, !counts])
  })

  test('says when the machine was fastest and slowest', () => {
    expect(check([5, 10, 4]).text).toContain('4.0 ms after 2, and 10.0 ms after 1: ×2.50')
  })

  test.each([0, 1])('keeps its exit code %i if it uses no API server', async (code) => {
    expect(await MachineSpeed.watch(async () => code)).toBe(code)
  })
})
