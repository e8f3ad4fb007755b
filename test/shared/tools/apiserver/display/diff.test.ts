import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { JsonDouble, type JsonObject, type JsonValue, parseJson } from '#shared/json.ts'
import { diffObjects } from '#shared/tools/apiserver/display/diff.ts'
import { parseYaml } from '#shared/yaml.ts'
import { scale } from '#test/runner/random.ts'

test.each<[string, JsonObject | null, JsonObject | null, string[]]>([
  ['the order of keys does not count', { b: 1, a: 2 }, { a: 2, b: 1 }, [' a: 2', ' b: 1']],
  ['a new object is added whole', null, { a: { b: [] } }, ['+a:', '+  b: []']],
  ['a deleted object is removed whole', { a: null }, null, ['-a: null']],
  ['no objects have no lines', null, null, []],
  ['an item put in front is one addition', { a: [1] }, { a: [0, 1] }, [' a:', '+- 0', ' - 1']],
  [
    'items are recognised by name',
    { a: [{ image: 'v1', name: 'app' }] },
    { a: [{ name: 'proxy' }, { image: 'v2', name: 'app' }] },
    [' a:', '+- name: proxy', ' - name: app', '-  image: v1', '+  image: v2'],
  ],
  [
    'numbers keep their form',
    { a: 2n ** 62n },
    { a: new JsonDouble(1) },
    ['-a: 4611686018427387904', '+a: 1.0'],
  ],
  ['only ambiguous strings are quoted', null, { a: 'no', b: '100m' }, ['+a: "no"', '+b: 100m']],
  ['control characters are escaped', null, { a: '\x1b\x9b\n' }, ['+a: "\\u001b\\u009b\\n"']],
  [
    '__proto__ is a key like any other',
    null,
    { a: parseJson('{"__proto__":1}') },
    ['+a:', '+  __proto__: 1'],
  ],
])('%s', (_, before, after, expected) => {
  expect(diffObjects(before, after).map(({ sign, text }) => sign + text)).toEqual(expected)
})

test('each side of a diff reads back as its object', async () => {
  const { map } = fc.letrec<{ value: JsonValue; map: JsonObject }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.constantFrom<JsonValue>(null, 1, '1', '', 'a', 'a: b', '--v=1'),
      fc.array(tie('value'), { maxLength: 3 }),
      tie('map'),
    ),
    map: fc.dictionary(fc.constantFrom('name', 'a', 'y'), tie('value'), { maxKeys: 3 }),
  }))
  const property = fc.property(map, map, (old, now) => {
    const sides: [JsonObject, JsonObject] = [{ items: [old] }, { items: [now] }]
    const lines = diffObjects(...sides)
    const without = (other: string) =>
      lines.flatMap(({ sign, text }) => (sign === other ? [] : text))
    expect(['+', '-'].flatMap((other) => parseYaml(without(other).join('\n')))).toEqual(sides)
  })
  await fc.assert(property, { numRuns: scale(200) })
})

test('a long list that was reversed needs no search', () => {
  const items = Array.from({ length: 5000 }, (_, index) => index)
  expect(diffObjects({ items }, { items: items.toReversed() })).toHaveLength(10_000)
})
