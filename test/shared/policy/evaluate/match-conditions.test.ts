import { describe, expect, test } from 'vitest'
import { matchConditions } from '#shared/policy/match-conditions.ts'
import { createView } from '#shared/policy/request-view.ts'
import { review } from '../review.ts'
import { prepared } from './setup.ts'

describe('matchConditions', () => {
  const TRUE = { name: 'yes', expression: 'request.operation == "CREATE"' }
  const FALSE = { name: 'no', expression: 'request.operation == "UPDATE"' }
  const ERROR = { name: 'broken', expression: 'object.spec.nothing == 1' }
  const OTHER = { name: 'other', expression: 'object.nobody == 1' }

  test.each<{ name: string; conditions: object[]; failurePolicy?: string; is: object }>([
    { name: 'none is a match', conditions: [], is: { status: 'matched' } },
    { name: 'all true is a match', conditions: [TRUE], is: { status: 'matched' } },
    {
      name: 'a false is none',
      conditions: [TRUE, FALSE],
      is: { status: 'unmatched', condition: 'no' },
    },
    {
      name: 'a false outranks an error before it',
      conditions: [ERROR, FALSE],
      is: { status: 'unmatched', condition: 'no' },
    },
    {
      name: 'a false outranks an error behind it',
      conditions: [FALSE, ERROR],
      is: { status: 'unmatched', condition: 'no' },
    },
    {
      name: 'an error under Fail is an error',
      conditions: [TRUE, ERROR],
      is: {
        status: 'error',
        message: 'failed to evaluate policy: match condition broken: no such key: nothing',
        fault: { kind: 'nested', causes: [{ kind: 'missing-key' }] },
      },
    },
    {
      name: 'every error is told',
      conditions: [ERROR, TRUE, OTHER],
      is: {
        status: 'error',
        message:
          'failed to evaluate policy: match condition broken: no such key: nothing; match condition other: no such key: nobody',
        fault: { kind: 'nested', causes: [{ kind: 'missing-key' }, { kind: 'missing-key' }] },
      },
    },
    {
      name: 'an error under Ignore is no match, and says so',
      conditions: [ERROR],
      failurePolicy: 'Ignore',
      is: {
        status: 'failed-open',
        message: 'failed to evaluate policy: match condition broken: no such key: nothing',
        fault: { kind: 'nested', causes: [{ kind: 'missing-key' }] },
      },
    },
    {
      name: 'a false under Ignore is just no match',
      conditions: [ERROR, FALSE],
      failurePolicy: 'Ignore',
      is: { status: 'unmatched', condition: 'no' },
    },
  ])('$name', async ({ conditions, failurePolicy = 'Fail', is }) => {
    const policy = await prepared({ matchConditions: conditions, failurePolicy })
    expect(matchConditions(policy, createView(review()))).toEqual(is)
  })

  test('conditions that cost too much together are an error', async () => {
    const expression = '[1,2,3,4,5,6,7,8,9,10].all(a, object.list.all(b, b > 0))'
    const conditions = Array.from({ length: 10 }, (_, i) => ({ name: `c${i}`, expression }))
    const policy = await prepared({ matchConditions: conditions })
    const object = { list: Array.from({ length: 10_000 }, () => 1) }
    const result = matchConditions(policy, createView(review({ object })))
    expect(result.status).toBe('error')
    expect('message' in result && result.message).toContain('cost budget')
  })
})
