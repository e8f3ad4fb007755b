import { describe, expect, test } from 'vitest'
import { object } from '../objects.ts'
import { policy, scanned, yamlOf } from '../scanned.ts'

describe('verdicts', () => {
  test.each([
    ['a message', { stringData: { key: 'hunter2-hunter2' } }, "'found ' + object.data.key"],
    ['a decoding error', { data: { key: 73_104_955 } }, "'none'"],
  ])('%s does not give away the value of a Secret', async (_, body, messageExpression) => {
    const rule = policy('p', [], { validations: [{ expression: 'false', messageExpression }] })
    const report = await scanned(yamlOf(object('Secret', 'web', body)), [rule])
    expect(report.exitCode).toBe(1)
    expect(JSON.stringify(report)).not.toMatch(/hunter2|aHVudGVy|73104955/)
  })
})
