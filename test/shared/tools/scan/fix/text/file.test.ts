import { describe, expect, test } from 'vitest'
import type { FieldEdit } from '#shared/tools/scan/fix/edit.ts'
import { edited } from './edited.ts'

const HEAD = 'apiVersion: v1\nkind: Pod\n'
const JSON_HEAD = '"apiVersion": "v1", "kind": "Pod"'

const steps = (path: string) =>
  path.split('.').map((step) => (/^\d/.test(step) ? Number(step) : step))
const set = (path: string, value: string | number = 2): FieldEdit => ({
  path: steps(path),
  fix: { type: 'set', value },
})
const remove = (path: string): FieldEdit => ({ path: steps(path), fix: { type: 'remove' } })

function expectEdit(before: string, edits: FieldEdit[], after: string): void {
  expect(edited(HEAD + before, edits)).toEqual({ text: HEAD + after, refused: [] })
}

describe('setting a field', () => {
  test.each([
    ['keeps spacing and comments', 'a:\n  b:   1  # c\n', 'a:\n  b:   2  # c\n'],
    ['fills an empty value', 'a:\n  b: # c\n', 'a:\n  b: 2 # c\n'],
    ['appends to a mapping', 'a:\n   c: 1 # c\n\n# d\n', 'a:\n   c: 1 # c\n   b: 2\n\n# d\n'],
    ['passes inner comments', 'a:\n c:\n  # d\n', 'a:\n c:\n  # d\n b: 2\n'],
    ['indents as the file does', 'c:\n    d: 1', 'c:\n    d: 1\na:\n    b: 2'],
    ['opens {}', 'a: {} # c\n', 'a: # c\n  b: 2\n'],
    ['keeps a comment inside {}', 'a: { # c\n }\n', 'a: {b: 2 # c\n }\n'],
    ['replaces null', 'a: ~\n', 'a:\n  b: 2\n'],
    ['fills an empty parent', 'a:\n# c\nc: 1\n', 'a:\n  b: 2\n# c\nc: 1\n'],
    ['stays in flow style', 'a: { c: 1 }\n', 'a: { c: 1, b: 2 }\n'],
    ['keeps trailing commas', 'a: {\n c: 1, # c\n }\n', 'a: {\n c: 1, # c\n b: 2,\n }\n'],
    ['follows kept blank lines', 'a:\n c: |+\n  x\n\n', 'a:\n c: |+\n  x\n\n b: 2\n'],
    ['precedes an unended block scalar', 'a:\n c: |\n  x', 'a:\n b: 2\n c: |\n  x'],
    ['keeps an unused anchor', 'a: &x\n b: 1\n', 'a: &x\n b: 2\n'],
    ['adds beside a merge key', 'c: &x {}\na:\n <<: *x\n', 'c: &x {}\na:\n <<: *x\n b: 2\n'],
    ['ignores a variable elsewhere', 'a: {b: 1, c: $C}', 'a: {b: 2, c: $C}'],
  ])('%s', (_, before, after) => expectEdit(before, [set('a.b')], after))

  test.each([
    ['x', 'Always', 'Always'],
    ['"x"', 'Always', '"Always"'],
    ["'x'", "it's", "'it''s'"],
    ["'x'", 'a\nb', '"a\\nb"'],
    ['"1"', 2, '2'],
    ...['on', 'N', '017', '1e3', '', 'null', '12:30', '2027-01-31', 'a: b', '*'].map(
      (text): [string, string, string] => ['x', text, `"${text}"`],
    ),
  ])('replaces %s by %j as %s', (old, value, text) =>
    expectEdit(`a: ${old}\n`, [set('a', value)], `a: ${text}\n`),
  )

  test('creates a shared parent once, and inner fields before outer ones', () => {
    expectEdit(
      'a:\n- b: 1\n',
      [set('e'), set('a.0.c.d'), set('a.0.c.e')],
      'a:\n- b: 1\n  c:\n    d: 2\n    e: 2\ne: 2\n',
    )
  })
})

describe('removing a field', () => {
  test.each([
    ['takes its lines', 'a', 'a:\n  b: 1\nc: 1\n', 'c: 1\n'],
    ['keeps its comments', 'a', 'a: # 1\n  b: "#" # 2\n', '# 1\n# 2\n'],
    ['leaves an empty mapping', 'a.b', 'a: # c\n  b: 1', 'a: {} # c'],
    ['leaves an empty list', 'a.0', 'a:\n- b\n', 'a: []\n'],
    ['keeps the dash', 'a.0.b', 'a:\n- b: 1\n  c: 1\n', 'a:\n- c: 1\n'],
    ['takes the comma after it', 'a.0', 'a: [b, c]\n', 'a: [c]\n'],
    ['takes the comma before the last', 'a.c', 'a: { b: 1, c: 1 }', 'a: { b: 1 }'],
  ])('%s', (_, path, before, after) => expectEdit(before, [remove(path)], after))
})

describe('the rest of the file stays', () => {
  const [yaml, json] = ['\na:\n  b: 2', ', "a": {"b": 2}']
  // Each @ marks where the addition goes.
  test.each([
    ['CRLF and a BOM', '\ufeffkind: Pod\r\napiVersion: v1@\r\n', '\r\na:\r\n  b: 2'],
    ['lone carriage returns', 'kind: Pod\rapiVersion: v1@\r', '\ra:\r  b: 2'],
    ['many documents', `---\n${HEAD}c: 1@\n...\n--- # c\n---\n${HEAD}c: 1@`, yaml],
    ['a broken document', `${HEAD}c: 1@\n---\na: b: c\n---\n${HEAD}c: 1@`, yaml],
    ['a List', 'apiVersion: v1\nitems:\n- c: 1@\n- c: 2@\nkind: PodList\n', '\n  a:\n    b: 2'],
    ['JSON objects in a row', `{${JSON_HEAD}@}\n{${JSON_HEAD}, "c": 1.0@}\n`, json],
    [
      'a JSON List',
      `{"apiVersion":"v1","kind":"List","items":[{${JSON_HEAD}@},{${JSON_HEAD}@}]}`,
      json,
    ],
    [
      'JSON with tabs',
      `{\n\t${JSON_HEAD},\n\t"c": {\n\t\t"d": 1\n\t}@\n}`,
      ',\n\t"a": {\n\t\t"b": 2\n\t}',
    ],
  ])('with %s', (_, text, added) => {
    expect(edited(text.replaceAll('@', ''), [set('a.b')])).toEqual({
      text: text.replaceAll('@', added),
      refused: [],
    })
  })
})

describe('an edit is refused, and the others are made,', () => {
  test.each([
    ['under an anchor in use', 'a: &x {b: 1}\nc: *x', set('a.b'), 'shared'],
    ['through an alias', 'c: &x {b: 1}\na: *x', set('a.d'), 'shared'],
    ['of a merged field', 'c: &x {b: 1}\na: {<<: *x}', set('a.b'), 'shared'],
    ['if it removes an anchor', 'a: {b: &x 1}\nc: *x', remove('a'), 'shared'],
    ['if it uncovers a merged field', 'a: {<<: {b: 0}, b: 1}', remove('a.b'), 'shared'],
    ['of a variable', `a: \${A}`, set('a'), 'variable'],
    ['below a variable', 'a: $A', set('a.b'), 'variable'],
    ['of a tagged scalar', 'a: !!str 1', set('a'), 'plain or quoted'],
    ['of a missing item', 'a: []', set('a.0.b'), 'its parent in the manifest is missing'],
    ['below a scalar', 'a: 1', set('a.b'), 'its parent in the manifest is missing'],
    ['if there is nothing to remove', 'a: 1', remove('b'), 'does not have'],
  ])('%s', (_, text, edit, why) => {
    expect(edited(HEAD + text, [edit, set('z')])).toEqual({
      text: `${HEAD}${text}\nz: 2`,
      refused: [expect.stringContaining(why)],
    })
  })
})

test('an edit that reads back as something else is not made', () => {
  // The blank line would join the block scalar.
  const text = `${HEAD}a: |+\n  x\nb: 1\n\nc: 1\n`
  expect(edited(text, [remove('b')])).toEqual({
    text,
    refused: ['the way the document is written allows no safe edit'],
  })
})
