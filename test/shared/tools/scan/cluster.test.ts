import { describe, expect, test } from 'vitest'
import { gate, POD, params } from './cluster-fixtures.ts'
import { pod, reported } from './objects.ts'
import { binding, policy, scanned, yamlOf } from './scanned.ts'

describe('a scan never passes in silence', () => {
  test.each([['no policies', POD, [], 'no policies were found']])(
    '%s',
    async (_, text, policies, says) => {
      expect(await scanned(text, policies)).toMatchObject({
        exitCode: 2,
        faults: [{ message: expect.stringContaining(says) }],
      })
    },
  )
})

describe('the cluster is made of the input', () => {
  test('a policy counts wherever it stands, and once if it is given twice', async () => {
    const rules = [policy('p', 'false'), binding('p')]
    const report = await scanned(
      { 'a.yaml': POD, 'z.yaml': yamlOf(...rules, policy('q', 'false')) },
      rules,
    )
    expect([report.faults, reported(report)]).toEqual([
      [],
      ['fail p validations[0]', 'fail q validations[0]'],
    ])
  })
})

describe('libraries', () => {
  test('a scanned file cannot replace the params that it is judged by', async () => {
    const report = await scanned(yamlOf(pod(), params(true)), [gate, params(false)])
    expect(report).toMatchObject({ exitCode: 2, counts: { pass: 0 } })
  })
})
