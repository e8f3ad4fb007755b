import { expect, test } from 'vitest'
import { attributed, THING } from './fields-fixtures.ts'

test.each([
  ['object.mode == params.data.key', 'mode'],
  ['params.data.all(k, v, object.mode in [v])', 'mode'],
  ['has(params.data) && object.n == 2', 'n=2'],
])('no value is taken from a Secret: %s', (expression, fields) => {
  expect(attributed(expression, THING, { kind: 'Secret', data: { key: 'eA==' } })).toBe(fields)
})
