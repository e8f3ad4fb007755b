import { describe, expect, test } from 'vitest'
import { MAX_DOCUMENT_CHARS } from '#shared/limits/inputs.ts'
import { MAX_ERRORS } from '#shared/limits/review.ts'
import { readManifests } from '#shared/tools/scan/read/manifests.ts'
import { MAX_DOCUMENT_LINES } from '#shared/yaml/document.ts'

const yaml = (kind: string) => `apiVersion: v1\nkind: ${kind}\n`
const json = (kind: string) => `{"apiVersion":"v1","kind":"${kind}"}`
const item = (kind: string) => `- apiVersion: v1\n  kind: ${kind}\n`
const list = (items: string) => `items:\n${items}kind: List\n`

const read = (text: string, kinds?: Set<string>) => [...readManifests({ name: 'f', text }, kinds)]
const manifests = (text: string) => read(text).filter((each) => 'object' in each)

/** `Pod:2` for an object and `error:2` for an error, each with its line. */
function summary(text: string, kinds?: Set<string>): string {
  return read(text, kinds)
    .map((each) =>
      'object' in each
        ? `${each.object.kind}:${each.locate([]).line}`
        : `fault:${each.place?.line}`,
    )
    .join(' ')
}

describe('files', () => {
  test.each([
    ['nothing', '', ''],
    ['output of Helm', `---\n# Source: a\n\n---\n---\n${yaml('A')}---\nnull\n---`, 'A:7'],
    [
      'comments on separators',
      `${yaml('A')}--- # b\n${yaml('B')}---#\n${yaml('C')}`,
      'A:2 B:5 C:8',
    ],
    ['end markers', `${yaml('A')}...\n---\n${yaml('B')}...\n`, 'A:2 B:6'],
    ['joined files with byte order marks', `${yaml('A')}---\n\ufeff${yaml('B')}`, 'A:2 B:5'],
    ['a later file with a mark and dashes', `${yaml('A')}---\n\ufeff---\n${yaml('B')}`, 'A:2 B:6'],
    ['a quote that is open at a separator', `a: "b\n---\n${yaml('A')}`, 'fault:1 A:4'],
    ['a bad separator', `${yaml('A')}--- ${json('B')}\n---\n${yaml('C')}`, 'A:2 fault:3 C:6'],
    ['a JSON stream', `${json('A')}${json('B')} null\n${json('C')}`, 'A:1 B:1 C:2'],
    ['a stream with a cut line', `${json('A')}\n{"a":"b\n${json('C')}`, 'A:1 fault:2 C:3'],
    [
      'a stream with other text',
      `${json('A')}${json('B')}\nx\n{'\n${json('C')}`,
      'A:1 B:1 fault:2 fault:3 C:4',
    ],
    ['YAML in braces', "{apiVersion: v1, a: '}{',\nkind: A}", 'A:2'],
    [
      'a List with a broken item',
      list(`${item('A')}- a: b: c\n-\n${item('B')}`),
      'A:3 fault:4 fault:5 B:7',
    ],
    ['a List that was cut off', `apiVersion: v1\nitems:\n${item('A')}`, 'fault:1'],
    ['a List with items twice', `${list(item('A'))}items: []`, 'fault:5'],
    ['items that share an anchor', list(`- &a ${json('A')}\n- <<: *a\n- *a\n`), 'A:2 A:3 A:4'],
    ['a List in a List', list(`- kind: List\n  items: [${json('A')}]\n`), 'A:3'],
    ['a JSON List', `{"items":[\n${json('A')},\n${json('B')}],"kind":"List"}`, 'A:2 B:3'],
    ['a JSON List with a number', `{"items":[${json('A')},\n1],"kind":"List"}`, 'A:1 fault:2'],
    ['a typed List', `${yaml('AList')}items:\n- a: b\n- kind: B`, 'A:4 fault:5'],
    ['a List within a string', `${yaml('A')}a: "\n${list(item('B'))}"`, 'A:2'],
    [
      'a template',
      `{{- if .Values.a }}\n${yaml('A')}---\n${yaml('B')}---\n{{ end }}`,
      'fault:1 B:6',
    ],
  ])('reads %s with any line ends', (_, text, expected) => {
    expect(summary(text)).toBe(expected)
    expect(summary(`\ufeff${text.replaceAll('\n', '\r\n')}`)).toBe(expected)
    expect(summary(text.replaceAll('\n', '\r'))).toBe(expected)
  })

  test.each([
    ['[yes, 017, "no", 1.0]', [true, 15, 'no', 1]],
    ['|\n  b', 'b\n'],
    ['[\nb,\n"c\nd"\n]', ['b', 'c d']],
    ['"b\\\n\n  c"', 'b\nc'],
    ['&a "b\\\n\n  c"', 'b\nc'],
    ['"{{ .Values.b }}"', '{{ .Values.b }}'],
  ])('reads %j as kubectl does', (written, value) => {
    expect(manifests(`${yaml('A')}a: ${written}`)[0]?.object.a).toEqual(value)
  })

  const third = 'x'.repeat(MAX_DOCUMENT_CHARS / 3)
  test.each([
    ['YAML', list(`${item('A')}  a: ${third}\n`.repeat(3))],
    ['JSON', JSON.stringify({ apiVersion: 'v1', items: Array(3).fill({ third }), kind: 'AList' })],
  ])('a List in %s may be larger than a document', (_, text) => {
    expect(manifests(text)).toHaveLength(3)
  })
})

describe('errors', () => {
  test.each([
    ['a tab', 'a:\n\tb: hunter2', 4, 'tabs'],
    ['a tab after spaces', 'a:\n  b: 1\n  \tc: hunter2', 5, 'tabs'],
    ['a repeated key', 'a: "{{ .Values.a }}"\na: hunter2', 4, 'key "a" occurs twice'],
    [
      'an alias bomb',
      `a: &a [1]\nb: &b [${'*a,'.repeat(20)}]\nc: [${'*b,'.repeat(20)}]`,
      4,
      'aliases',
    ],
    ['a cycle', 'a: &a\n  b: *a', 4, 'cycle'],
    ['a lone alias', 'a: *hunter2', 3, 'no anchor'],
    ['an anchor with a dot', 'a: &b.hunter2 c', 3, 'anchor'],
    ['a tag', 'a: !hunter2', 3, 'unknown tag'],
    ['an expression that starts with !', 'a: !has(b) || hunter2', 3, 'starts with !'],
    ['an expression that starts with a quote', "a: 'hunter2' in b", 3, 'in double quotes'],
    ['text after double quotes', 'a: "hunter2" in b', 3, 'in single quotes'],
    ['an error below a tag', 'a: !b c\nd: |hunter2', 4, 'header'],
    ['a bad escape', 'a: "\\Uhunter2"', 3, 'escape'],
    ['an escape of JSON', 'a: "\\/hunter2"', 3, 'escaped slashes'],
    ['a quote that only looks closed', "a: 'hunter2''\nb: c", 3, 'not closed'],
    ['a bad block header', 'a: |hunter2', 3, 'header'],
    ['a question mark in brackets', 'a: [b?hunter2]', 3, 'quoted'],
    ['a key without a colon', 'a: b\nhunter2\nc: d', 4, 'colon'],
    ['a line that is indented wrongly', 'a:\n    b: c\n  d: hunter2', 5, 'indented'],
    ['a control character', 'a: \0', 3, 'control'],
    ['a field hidden in a comment', '#\u2028a: hunter2', 3, 'line break'],
    ['text after an end marker', '...\na: hunter2', 4, 'kubectl ignores'],
    ['a directive', '...\n%YAML 1.1', 4, 'kubectl'],
    ['items outside a List', `items: [${json('Pod')}]`, 3, 'for a List'],
    ['a template', 'a: {{ .Values.a }}', 3, '`helm template`'],
    ['a template in quotes', 'a: "{{ include "b" . }}"', 3, '`helm template`'],
    ['deep nesting', `a: ${'['.repeat(600)}${']'.repeat(600)}`, 3, 'nested'],
    ['a huge scalar', `a: ${'x'.repeat(MAX_DOCUMENT_CHARS)}`, 1, '8 MiB'],
    ['too many lines', '\n'.repeat(MAX_DOCUMENT_LINES), 1, 'lines'],
  ])('%s is told at its line, without the value', (_, text, line, message) => {
    const found = read(`${yaml('A')}${text}\n---\n${yaml('B')}`)
    expect(found).toMatchObject([
      { message: expect.stringContaining(message), place: { file: 'f', line } },
      { object: { kind: 'B' } },
    ])
    expect(JSON.stringify(found[0])).not.toContain('hunter')
  })

  test('a flood of errors ends with one that says so', () => {
    const found = read('a: b\n---\n'.repeat(2 * MAX_ERRORS))
    expect(found.slice(MAX_ERRORS - 1)).toMatchObject([
      { message: expect.stringContaining('not read') },
    ])
  })
})

test.each([
  yaml('Pod'),
  yaml('"P\\x6fd"'),
  yaml('"P\\U0000006fd"'),
  yaml('"P\\\r\n  od"'),
  yaml('!!binary UG9k'),
  yaml('!<tag:yaml.org,2002:binary> UG9k'),
  yaml('>-\n  Pod'),
  `a: &a Pod\n${yaml('*a')}`,
  json('\\u0050od'),
  list(item('A') + item('Pod')),
  `${yaml('"P\\x6fdList"')}items:\n- a: b`,
])('a filter by kind finds the Pod of %j and nothing else', (text) => {
  expect(summary(`${text}\n---\n${yaml('A')}a: Pod\n---\n[Pod`, new Set(['Pod']))).toMatch(
    /^Pod:\d$/,
  )
})

// An anchor keeps a List from being read item by item.
describe.each([
  ['no anchor', ''],
  ['an anchor', 'z: &z 1\n'],
])('with %s', (_, ending) => {
  const text = `${yaml('A')}spec:\n  a: "b" # c\n  d: |\n    e\n  f:\n  - g: h\n  - [😀, i]\n  j:\n${ending}`
  test.each([
    [[], 'kind: A'],
    [['absent'], 'kind: A'],
    [['spec', 'absent', 0], 'spec'],
    [['spec', 'a'], 'a: "b"'],
    [['spec', 'd'], 'd'],
    [['spec', 'f', 0], 'g: h'],
    [['spec', 'f', 1, 1], 'i'],
    [['spec', 'j'], 'j'],
  ])('the region of %j is %j', (path, expected) => {
    const shown = manifests(text).map(({ locate }) => {
      const { line, column, endColumn } = locate(path)
      return text.split('\n')[line - 1]?.slice(column - 1, endColumn - 1)
    })
    expect(shown).toEqual([expected])
  })

  const C = '# countersign'
  test.each([
    ['in a document', `${C}\n${yaml('A')}a: | ${C}\n  b\n# other ${C}\n`, [[1, 4]]],
    ['in no scalar', `${yaml('A')}a: |\n  ${C}\nb: "\n  ${C}"\nc: d${C}\n`, [[]]],
    ['around separators', `${C}\n---\n${yaml('A')}--- ${C}\n${yaml('B')}`, [[1], [5]]],
    ['not from an empty document', `---\n${C}\n---\n${yaml('A')}`, [[]]],
    [
      'by item',
      list(`${C}\n${item('A')}  ${C}\n${C}\n\n- ${C}\n  ${json('B')}\n${item('C')}`),
      [[2, 5], [6, 8], []],
    ],
    [
      'for a whole List',
      `${C}\n${list(item('A') + item('B'))}${C}\n`,
      [
        [1, 8],
        [1, 8],
      ],
    ],
  ])('directives are found %s', (_, written, lines) => {
    const found = manifests(written + ending)
    expect(found.map(({ directives }) => directives.map(({ place }) => place.line))).toEqual(lines)
  })
})

test('columns go on from where a document or an item starts', () => {
  const [first, second] = manifests(
    `{"kind":"List","items":[${json('A')}]}\n--- #countersign: a \n${yaml('B')}`,
  )
  expect(first?.locate([])).toEqual({ file: 'f', line: 1, column: 44, endColumn: 54 })
  expect(second?.directives).toEqual([
    { text: 'countersign: a', place: { file: 'f', line: 2, column: 5, endColumn: 20 } },
  ])
})

test.each([
  ['a document', '# Source: shop/templates/a.yaml\r\n{}', 'shop/templates/a.yaml'],
  ['a subchart', '# Source: shop/charts/db/crds/a.yaml\n# b\n{}', 'shop/charts/db/crds/a.yaml'],
  [
    'a List',
    '# Source: shop/templates/a.yaml\napiVersion: v1\nkind: List\nitems:\n- {}',
    'shop/templates/a.yaml',
  ],
  ['a comment that a person wrote', '# Source: https://example.test/templates/a\n{}', undefined],
])("Helm's template is read from %s, and holds for it alone", (_, written, template) => {
  const text = `---\n${written}\n---\n{}`.replaceAll('{}', '{apiVersion: v1, kind: Secret}')
  const read = [...readManifests({ name: 'a', text })]
  expect(read.map((each) => ('object' in each ? each.template : each))).toEqual([
    template,
    undefined,
  ])
})

test('half a surrogate pair in JSON is the replacement character, as in Go', () => {
  const data = String.raw`{"a\udc00": "\uD83D", "pair": "\ud83d\ude00", "text": "\\udc00"}`
  const text = `{"apiVersion": "v1", "kind": "ConfigMap", "data": ${data}}`
  expect([...readManifests({ name: 'a.json', text })]).toMatchObject([
    { object: { data: { 'a\ufffd': '\ufffd', pair: '😀', text: '\\udc00' } } },
  ])
})
