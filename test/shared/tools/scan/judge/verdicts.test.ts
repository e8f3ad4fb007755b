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

  test("a message does not give away the token in a webhook's URL", async () => {
    const data = { url: 'https://a.test/v1/prod/hunter2/ivpol/validate' }
    const validations = [{ expression: 'false', messageExpression: "'at ' + object.data.url" }]
    const report = await scanned(yamlOf(object('ConfigMap', 'web', { data })), [
      policy('p', [], { validations }),
    ])
    expect(JSON.stringify(report)).toContain('/v1/prod/(hidden)/ivpol')
    expect(JSON.stringify(report)).not.toContain('hunter2')
  })
})
