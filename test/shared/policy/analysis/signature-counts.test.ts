import { describe, expect, test } from 'vitest'
import { V, verdict } from './signature-counts-fixtures.ts'

describe('more signatures never turn a pass into anything else', () => {
  test.each([`${V} > 0`])('%s', async (expression) => {
    expect(await verdict([expression])).toBe(true)
  })
})

describe('more signatures may, or nobody knows', () => {
  test.each([`${V} == 0`])('%s', async (expression) => {
    expect(await verdict([expression])).toBe(false)
  })

  test('one validation of many is enough', async () => {
    expect(await verdict([`${V} > 0`, `${V} < 2`])).toBe(false)
  })
})
