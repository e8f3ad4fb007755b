import { expect, test } from 'vitest'
import { run, show } from '#test/shared/cel/run.ts'

test.each([
  ['a list without quotes', "'%s'.format([['a', 1]])", '"[a, 1]"'],
  ['a map by its sorted keys', "'%s'.format([{'b': 2, 'a': 1}])", '"{a: 1, b: 2}"'],
  ['a number without separators', "'%.2f'.format([1234.5])", '"1234.50"'],
  ['an exponent of two digits', "'%.1e'.format([1200.0])", '"1.2e+03"'],
  ['no string as a number', "'%d'.format([dyn('a')])", 'error'],
])("the specification's format writes %s", (_, expression, gives) => {
  expect(show(run(expression, {}, { profile: 'spec' }))).toBe(gives)
})
