import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  canonicalJson,
  goJson,
  goJsonString,
  JsonDouble,
  type JsonValue,
  parseJson,
  setOwn,
  stringifyJson,
} from '#shared/json.ts'

describe('stringifyJson', () => {
  test.each([
    { name: 'a double stays a double', value: new JsonDouble(1), text: '1.0' },
    { name: 'a large double keeps its exponent', value: new JsonDouble(1e300), text: '1e+300' },
    {
      name: 'so does one among ordinary values',
      value: { a: ['b', new JsonDouble(1)] },
      text: '{"a":["b",1.0]}',
    },
    { name: 'a negative zero keeps its sign', value: [-0], text: '[-0]' },
    { name: 'a bigint keeps its digits', value: 9007199254740993n, text: '9007199254740993' },
    { name: 'an unsafe number is a double', value: 2 ** 60, text: '1152921504606847000.0' },
    {
      name: 'members keep their order',
      value: { b: 1, a: [true, null] },
      text: '{"b":1,"a":[true,null]}',
    },
  ])('$name', ({ value, text }) => {
    expect(stringifyJson(value)).toBe(text)
  })

  test.each([
    { name: 'NaN', value: Number.NaN },
    { name: 'infinity', value: new JsonDouble(Number.POSITIVE_INFINITY) },
    { name: 'undefined', value: { a: undefined } as unknown as JsonValue },
  ])('refuses $name as a mistake of the caller', ({ value }) => {
    expect(() => stringifyJson(value)).toThrow(TypeError)
  })

  test('parseJson gives back what stringifyJson wrote', async () => {
    await fc.assert(
      fc.property(jsonValue(), (value) => {
        expect(parseJson(stringifyJson(value))).toStrictEqual(value)
      }),
    )
  })
})

describe('canonicalJson', () => {
  test('is the same text whatever the order of the members', () => {
    expect(canonicalJson({ b: { d: 1, c: 2 }, a: 1.5 })).toBe('{"a":1.5,"b":{"c":2,"d":1}}')
    expect(canonicalJson({ a: 1.5, b: { c: 2, d: 1 } })).toBe('{"a":1.5,"b":{"c":2,"d":1}}')
  })

  test('tells 1 from 1.0', () => {
    expect(canonicalJson([1, new JsonDouble(1)])).toBe('[1,1.0]')
  })
})

describe('goJson', () => {
  test('sorts keys and escapes as Go does', () => {
    expect(goJson({ b: 'a<b>&c', a: '\u2028\u2029\b\f\n\u0001\u007f"\\' })).toBe(
      '{"a":"\\u2028\\u2029\\b\\f\\n\\u0001\u007f\\"\\\\","b":"a\\u003cb\\u003e\\u0026c"}',
    )
  })

  test('a lone surrogate is the replacement character', () => {
    expect(goJsonString('a\ud800b😀')).toBe('"a\ufffdb😀"')
  })
})

/** Any value that parseJson can give. */
function jsonValue(): fc.Arbitrary<JsonValue> {
  const double = fc.double({ noDefaultInfinity: true, noNaN: true })
  const scalar: fc.Arbitrary<JsonValue> = fc.oneof(
    fc.constant(null),
    fc.boolean(),
    fc.string({ unit: 'binary' }),
    fc.maxSafeInteger(),
    double.filter((value) => !Number.isInteger(value)),
    double.filter(Number.isInteger).map((value) => new JsonDouble(value)),
    fc
      .bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })
      .filter((value) => !Number.isSafeInteger(Number(value))),
  )
  const key = fc.oneof(fc.string({ unit: 'binary' }), fc.constant('__proto__'))
  return fc.letrec<{ value: JsonValue }>((tie) => ({
    value: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      scalar,
      fc.array(tie('value'), { maxLength: 4 }),
      fc.array(fc.tuple(key, tie('value')), { maxLength: 4 }).map((entries) => {
        const out: { [name: string]: JsonValue } = {}
        for (const [name, member] of entries) setOwn(out, name, member)
        return out
      }),
    ),
  })).value
}
