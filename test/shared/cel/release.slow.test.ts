import { describe, expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'

/** The value or the error with its cost, or that the expression does not compile. */
async function outcome(expression: string, ...args: string[]): Promise<string> {
  const { out } = await countersign(['cel', expression, '--output', 'json', ...args])
  const { phase, value, cost } = JSON.parse(out)
  if (phase === 'parse' || phase === 'check') return 'refused'
  return `${phase === 'ok' ? JSON.stringify(Object.values(value)[0]).replaceAll('"', '') : 'error'} at ${cost}`
}

function outcomes(expression: string, ...versions: string[]): Promise<string[]> {
  return Promise.all(versions.map((version) => outcome(expression, '--kubernetes', version)))
}

describe('by Kubernetes version', () => {
  // The answers of k8s.io/apiserver v0.36.6, v0.37.2 and v0.38.0.
  test.each([
    ['isMask comes with 1.38', "cidr('10.0.0.0/8').isMask()", ['refused', 'refused', 'true at 2']],
    [
      'an address with host bits is no mask',
      "cidr('2001:db8::1/32').isMask()",
      ['refused', 'refused', 'false at 3'],
    ],
    [
      'startsWith costs by its argument from 1.37',
      "'registry.example.com/shop/api'.startsWith('r')",
      ['true at 3', 'true at 1', 'true at 1'],
    ],
    [
      'endsWith costs by its argument from 1.37',
      "''.endsWith(':latest')",
      ['false at 0', 'false at 1', 'false at 1'],
    ],
    [
      'a negative range fails from 1.37',
      'lists.range(-1)',
      ['[] at 11', 'error at 12', 'error at 11'],
    ],
    ['no int is a duration', 'duration(1)', ['refused', 'refused', 'refused']],
    [
      'nor is one that is only known when it runs',
      'duration(dyn(1 + 1))',
      ['error at 3', 'error at 3', 'error at 3'],
    ],
    ['existsOne takes two variables', '[1].existsOne(x, true)', ['refused', 'refused', 'refused']],
    ['fields in back quotes come with 1.37', "{'a-b': 1}.`a-b`", ['refused', '1 at 2', '1 at 2']],
    [
      'NaN is not less than a number from 1.38',
      '0.0 / 0.0 < 1.0',
      ['error at 2', 'error at 2', 'false at 2'],
    ],
    ['nor is a number at least NaN', '1 >= 0.0 / 0.0', ['error at 2', 'error at 2', 'false at 2']],
    [
      'a list has no order beside NaN either',
      'dyn([]) < dyn(0.0 / 0.0)',
      ['error at 3', 'error at 3', 'error at 3'],
    ],
    [
      'an empty text is a range from 1.38',
      "dyn('').all(x, false)",
      ['error at 0', 'error at 0', 'true at 1'],
    ],
    [
      'a call ends at an error from 1.38',
      '1 / 0 + (2 + 3) > 0 || true',
      ['true at 4', 'true at 4', 'true at 1'],
    ],
    [
      'an equality with an error is still paid for',
      '1 / 0 == 2 + 3',
      ['error at 3', 'error at 3', 'error at 2'],
    ],
    ['so is a negation', '!(1 / 0 > 1)', ['error at 3', 'error at 3', 'error at 2']],
    [
      'a list of an error is free from 1.38',
      '[1 / 0]',
      ['error at 11', 'error at 11', 'error at 1'],
    ],
    [
      'a map of an error is free from 1.38',
      "{'a': 1 / 0}",
      ['error at 31', 'error at 31', 'error at 1'],
    ],
    [
      'map evaluates nothing after an error from 1.38',
      '[2, 0, 1].map(n, 4 / n)',
      ['error at 43', 'error at 43', 'error at 19'],
    ],
    [
      'transformMap does not pay for adding an error',
      '[2, 0, 1].transformMap(i, n, 4 / n)',
      ['error at 12', 'error at 12', 'error at 11'],
    ],
    [
      'nor does transformMapEntry',
      '[2, 0, 1].transformMapEntry(i, n, {i: 4 / n})',
      ['error at 106', 'error at 106', 'error at 41'],
    ],
    [
      'a slice that fails has no length from 1.38',
      '[1].slice(1, 7)',
      ['error at 12', 'error at 12', 'error at 11'],
    ],
    [
      'an optional selection that fails costs from 1.38',
      'dyn([1]).?a',
      ['error at 1', 'error at 1', 'error at 2'],
    ],
    [
      'has of a conditional costs its selection from 1.38',
      "has((true ? {'a': 1} : {'b': 1}).a)",
      ['true at 0', 'true at 0', 'true at 1'],
    ],
    [
      'optionals compare at a flat cost from 1.38',
      "optional.of('abcdefghijkl') == optional.of('abcdefghijkl')",
      ['true at 4', 'true at 4', 'true at 3'],
    ],
    [
      'every int64 quantity is an integer from 1.38',
      "quantity('9223372036854775807').isInteger()",
      ['false at 3', 'false at 3', 'true at 3'],
    ],
    [
      'one more is none',
      "quantity('9223372036854775808').isInteger()",
      ['false at 3', 'false at 3', 'false at 3'],
    ],
    [
      'an exponent does not wrap around from 1.38',
      "quantity('1e4294967296') == quantity('1')",
      ['true at 4', 'true at 4', 'false at 4'],
    ],
    [
      '29 digits of a quantity count from 1.38',
      "quantity('100000000000000000000000000001') == quantity('100000000000000000000000000010')",
      ['false at 7', 'false at 7', 'true at 7'],
    ],
    [
      'a far smaller summand is rounded up from 1.38',
      "quantity('1e40').add(1).sub(quantity('1e40')).compareTo(quantity('1e11'))",
      ['-1 at 6', '-1 at 6', '0 at 6'],
    ],
    [
      'zero is zero at any exponent from 1.38',
      "quantity('0e400').asApproximateFloat()",
      ['NaN at 2', 'NaN at 2', '0 at 2'],
    ],
    [
      'a large suffix alone is no quantity',
      "isQuantity('Ei')",
      ['false at 1', 'false at 1', 'false at 1'],
    ],
    ['a small one is', "isQuantity('Ki')", ['true at 1', 'true at 1', 'true at 1']],
    [
      'a long sum of lists is a list to functions of one argument',
      '(lists.range(40) + lists.range(40)).sum()',
      ['1560 at 183', '1560 at 183', '1560 at 183'],
    ],
  ])('%s', async (_, expression, expected) => {
    expect(await outcomes(expression, '1.36', '1.37', '1.38')).toEqual(expected)
  })

  test.each(['1.33', '1.34', '1.37', '1.38'])(
    'a power of ten has no spaces in %s, and fills its width',
    async (version) => {
      expect(await outcomes("'%.15e'.format([1.5])", version)).toEqual(['  1.500000×10⁰⁰ at 1'])
    },
  )

  test('a power of ten has narrow spaces before 1.33', async () => {
    expect(await outcomes("'%e'.format([1.5])", '1.32')).toEqual(['1.500000\u202f×\u202f10⁰⁰ at 1'])
  })

  test('the first of a list comes with 1.33', async () => {
    expect(await outcomes('[1].first().value()', '1.32', '1.33')).toEqual(['refused', '1 at 2'])
  })
})

describe.each(['kubernetes', 'kyverno'])('without a version, in the %s profile', (profile) => {
  test.each([
    ['duration(1)', '0.000000001s at 0'],
    ['lists.range(-1)', '[] at 11'],
    ["''.endsWith(':latest')", 'false at 0'],
    ['0.0 / 0.0 < 1.0', 'error at 2'],
    ['[1].existsOne(x, true)', 'true at 4'],
    ["cidr('10.0.0.0/8').isMask()", 'refused'],
    ['(lists.range(40) + lists.range(40)).sum()', '1560 at 183'],
  ])('%s is %s', async (expression, expected) => {
    expect(await outcome(expression, '--profile', profile)).toBe(expected)
  })
})

test.each([
  [
    'orValue passes on what is no optional until 1.36',
    'dyn(3).orValue(1)',
    ['3 at 0', 'error at 0'],
  ],
  [
    'orValue unwraps an optional in every version',
    'optional.of(3).orValue(1)',
    ['3 at 1', '3 at 1'],
  ],
  [
    'or falls back in every version',
    'optional.none().or(optional.none()).orValue(1)',
    ['1 at 2', '1 at 2'],
  ],
])('%s', async (_, expression, expected) => {
  expect(await outcomes(expression, '1.36', '1.37')).toEqual(expected)
})
