import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { AdmissionError } from '#shared/errors.ts'
import { JsonDouble, type JsonValue, parseJson, stringifyJson } from '#shared/json.ts'
import { parseJsonOrYaml, parseYaml } from '#shared/yaml.ts'
import { scale } from '#test/runner/random.ts'

const one = (text: string): JsonValue | undefined => parseYaml(`v: ${text}`).map(memberOf)[0]

function memberOf(document: JsonValue): JsonValue {
  // Every text of the table is a map of one key.
  return (document as { v: JsonValue }).v
}

function errorOf(read: () => unknown): string {
  try {
    return `read as ${JSON.stringify(read())}`
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return `${thrown.code}: ${thrown.message}`
    throw thrown
  }
}

describe('scalars', () => {
  test('a mistake is reported with its place', () => {
    expect(errorOf(() => one('!!binary /w=='))).toBe(
      'YAML_INVALID: YAML is not valid at 1:13: binary that is not UTF-8 text',
    )
  })

  test('an unknown tag leaves its value as text', () => {
    expect(one('!custom 1')).toBe('1')
  })

  test('a million digits are text, and are read at once', () => {
    const digits = '1'.repeat(1_000_000)
    expect([one(digits), one(`0x${digits}`)]).toEqual([digits, `0x${digits}`])
  })
})

describe('maps', () => {
  test.each<[string, string, JsonValue]>([
    [
      'numbers and booleans as keys are text',
      '{1: a, 1.5: b, yes: c}',
      { 1: 'a', 1.5: 'b', true: 'c' },
    ],
    ['a key may be called like a member of every object', '{constructor: 1}', { constructor: 1 }],
    [
      'a merged map gives what the map itself does not have',
      'base: &b {x: 1, z: 2}\nv: {<<: *b, z: 3}',
      { base: { x: 1, z: 2 }, v: { x: 1, z: 3 } },
    ],
    [
      'of several merged maps the first wins',
      'a: &a {x: 1}\nb: &b {x: 2, z: 2}\nv: {<<: [*a, *b]}',
      { a: { x: 1 }, b: { x: 2, z: 2 }, v: { x: 1, z: 2 } },
    ],
    ['an alias may be a key', 'a: &n web\nb:\n  *n : 1', { a: 'web', b: { web: 1 } }],
    ['a merge overwrites the keys before it', '{a: 1, <<: {a: 2}}', { a: 2 }],
    ['the last of two merge keys wins', '{<<: {a: 2}, <<: {a: 3}}', { a: 3 }],
    ['a merge key may have its tag', '!!merge <<: {a: 1}', { a: 1 }],
    ['a quoted merge key is an ordinary one', '{"<<": 1}', { '<<': 1 }],
  ])('%s', (_, text, value) => {
    expect(parseYaml(text)).toEqual([value])
  })

  test('__proto__ is a key like any other', () => {
    const [value] = parseYaml('{__proto__: {a: 1}}')
    expect(Object.keys(value as object)).toEqual(['__proto__'])
    expect(Object.getPrototypeOf(value)).toBe(Object.prototype)
  })

  test.each([
    ['a key that occurs twice', 'a: 1\nb: 2\na: 3', '3:1: key "a" occurs twice'],
    ['a number that is the same key as a text', '1: a\n"1": b', '2:1: key "1" occurs twice'],
    ['null as a key', '~: 1', '1:1: a key must be a string, a number or a boolean'],
    [
      'an alias of a list as a key',
      'a: &n [b]\n*n : 1',
      '2:1: a key must be a string, a number or a boolean',
    ],
    ['an alias that repeats a key', 'a: &n a\n*n : 1', '2:1: key "a" occurs twice'],
    ['a list as a key', '[a]: 1', '1:1: a key must be a string, a number or a boolean'],
    [
      'a merge of something else',
      '<<: 1',
      '1:1: map merge requires map or sequence of maps as the value',
    ],
    ['an alias of nothing', 'a: *b', '1:4: '],
    ['a syntax error', 'a: [1', '1:6: '],
  ])('%s is refused with its place', (_, text, message) => {
    expect(errorOf(() => parseYaml(text))).toContain(
      `YAML_INVALID: YAML is not valid at ${message}`,
    )
  })
})

describe('documents', () => {
  test('every one that holds something', () => {
    expect(parseYaml('---\na: 1\n---\n---\n# nothing\n---\n- 2\n')).toEqual([{ a: 1 }, [2]])
    expect(parseYaml('')).toEqual([])
  })

  test('aliases are expanded so often, and no more', () => {
    const bomb = [
      'a: &a [x, x]',
      'b: &b [*a, *a]',
      'c: &c [*b, *b]',
      'd: &d [*c, *c]',
      'e: &e [*d, *d]',
    ]
    expect(errorOf(() => parseYaml([...bomb, 'f: [*e, *e, *e, *e]'].join('\n')))).toMatch(
      /more than 100 aliases/,
    )
  })

  test('nesting has a bound', () => {
    expect(errorOf(() => parseYaml('['.repeat(600) + ']'.repeat(600)))).toMatch(
      /nested deeper than 500/,
    )
    expect(errorOf(() => parseYaml('['.repeat(200_000)))).toMatch(/^YAML_INVALID: /)
  })
})

describe('JSON or YAML', () => {
  test.each<[string, string, JsonValue[]]>([
    ['JSON keeps its doubles', '{"a": 1.0, "b": 1}', [{ a: new JsonDouble(1), b: 1 }]],
    ['YAML has none of integral value', 'a: 1.0', [{ a: 1 }]],
    ['braces may be YAML', '{a: yes}', [{ a: true }]],
    ['JSON documents one after the other', '{"a": 1}\n---\n{"a": 2}', [{ a: 1 }, { a: 2 }]],
  ])('%s', (_, text, value) => {
    expect(parseJsonOrYaml(text)).toEqual(value)
  })
})

describe('whatever the text', () => {
  test('JSON without integral doubles reads the same as YAML', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 4 }), (value) => {
        const json = parseJson(JSON.stringify({ value }))
        fc.pre(!/\.0\b|e[+-]?\d/i.test(stringifyJson(json)))
        expect(parseYaml(JSON.stringify({ value }))).toEqual([json])
      }),
    )
  })

  test('nothing but YAML_INVALID is thrown', async () => {
    const part = fc.constantFrom(
      ...[
        'a',
        ':',
        ' ',
        '\n',
        '-',
        '[',
        ']',
        '{',
        '}',
        '&a',
        '*a',
        '<<',
        '!!int',
        '"',
        "'",
        '|',
        '1',
        '?',
        '#',
        '%',
        '\t',
      ],
    )
    await fc.assert(
      fc.property(fc.array(part, { maxLength: 30 }), (parts) => {
        expect(errorOf(() => parseYaml(parts.join('')))).toMatch(/^(read as|YAML_INVALID: )/)
      }),
      { numRuns: scale(500) },
    )
  })
})
