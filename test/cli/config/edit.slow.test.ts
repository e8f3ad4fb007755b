import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { editConfig } from '#cli/config/edit.ts'
import { parseYaml } from '#cli/files/yaml.ts'
import { rewriteYaml } from '#cli/files/yaml-rewrite.ts'
import { scale } from '#test/runner/random.ts'

const edit = (text: string, path: (string | number)[], value: unknown) =>
  editConfig(parseYaml({ file: 'c.yaml', text }), [{ path, value }])

const CLUSTERS = `clusters:
# First.
-   name: 'a'   # Ours.
    tokens: [ x ]
    # mode: audit

-   name: b
# The end.
pin: pods
`

const MERGED = 'a: &t\n  m: 1\n  n: 2\nb:\n  <<: *t # Why.\n  n: 3\n'

describe('an edit of the config', () => {
  test.each([
    [
      'replaces a value and keeps its comment',
      'a: 1 # Why.\nb: 2\n',
      ['a'],
      'x',
      'a: x # Why.\nb: 2\n',
    ],
    [
      'turns a value into a map',
      'a: 1 # Why.\nb: 2\n',
      ['a'],
      { m: 1 },
      'a: # Why.\n  m: 1\nb: 2\n',
    ],
    ['turns a map into a value', 'a:\n  m: 1\nb: 2\n', ['a'], 'x', 'a: x\nb: 2\n'],
    ['fills an empty key', 'a:\nb: 2\n', ['a', 0], 'x', 'a:\n  - x\nb: 2\n'],
    [
      'adds missing parents after a last line without an end',
      'a: 1',
      ['b', 'c'],
      '1.30',
      'a: 1\nb:\n  c: "1.30"\n',
    ],
    [
      'deletes a key with the comments inside it',
      'a:\n  m: 1\n  # In.\n# Out.\nb: 2\n',
      ['a'],
      undefined,
      '# Out.\nb: 2\n',
    ],
    ['deletes nothing that is not there', 'a: 1\n', ['b', 'c'], undefined, 'a: 1\n'],
    [
      'keeps JSON as JSON',
      '{"a": [{"n": 1}]}',
      ['a', 1],
      { n: 'x' },
      '{"a": [{"n": 1}, { "n": "x" }]}',
    ],
    ['keeps the line ends of Windows', 'a: 1\r\n', ['b'], ['x'], 'a: 1\r\nb:\r\n  - x\r\n'],
    [
      'writes out an alias that it changes',
      'a: &t [x]\nb: *t\n',
      ['b', 1],
      'y',
      'a: &t [x]\nb:\n  - x\n  - y\n',
    ],
    ['keeps a merge key', MERGED, ['b', 'n'], 4, MERGED.replace('3', '4')],
    ['overrides a merged value', MERGED, ['b', 'm'], 4, `${MERGED}  m: 4\n`],
    ['changes what no merge takes', MERGED, ['a', 'n'], 4, MERGED.replace('2', '4')],
    [
      'adds a key to an item',
      CLUSTERS,
      ['clusters', 0, 'k'],
      1,
      CLUSTERS.replace('[ x ]\n', '$&    k: 1\n'),
    ],
    [
      'appends an item',
      CLUSTERS,
      ['clusters', 9],
      { name: 'c' },
      CLUSTERS.replace('name: b\n', '$&- name: c\n'),
    ],
    [
      'deletes an item',
      CLUSTERS,
      ['clusters', 0],
      undefined,
      CLUSTERS.replace(/- {3}name: 'a'.*audit\n/s, ''),
    ],
  ])('%s', (_, text, path, value, expected) => {
    expect(edit(text, path, value)).toBe(expected)
  })

  test.each([
    ['changes', ['a', 1], 'y'],
    ['deletes', ['a'], undefined],
  ])('is refused if it %s what another value shares', (_, path, value) => {
    expect(() => edit('a: &t [x]\nb: *t\n', path, value)).toThrow(
      /^c.yaml: cannot change a.*anchor/,
    )
  })

  test.each([
    ['changes a value that is merged elsewhere', ['a', 'm'], 4],
    ['adds a key to a map that is merged elsewhere', ['a', 'k'], 4],
    ['deletes a map that is merged elsewhere', ['a'], undefined],
    ['deletes a merged value', ['b', 'm'], undefined],
    ['deletes a value that hides a merged one', ['b', 'n'], undefined],
  ])('is refused if it %s', (_, path, value) => {
    expect(() => edit(MERGED, path, value)).toThrow(/^c.yaml: cannot change .*anchor/)
  })

  test('gives any document any value at a key', async () => {
    const key = fc.constantFrom('a', 'b', 'c')
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom('x', 'a: b', '- y', '#', 1, true),
        fc.array(
          fc.oneof(key, fc.record({ name: key, v: tie('value') }, { noNullPrototype: true })),
          { maxLength: 3 },
        ),
        fc.dictionary(key, tie('value'), { noNullPrototype: true }),
      ),
    }))
    const style = fc.constantFrom(
      {},
      { indent: 4, indentSeq: false },
      { collectionStyle: 'flow' as const },
    )
    const property = fc.property(value, value, style, (before, after, options) => {
      const text = stringify({ first: 1, key: before, last: 1 }, options)
      const wanted = { first: 1, key: after, last: 1 }
      expect(parse(rewriteYaml(text, wanted))).toEqual(wanted)
    })
    await fc.assert(property, { numRuns: scale(500) })
  })
})
