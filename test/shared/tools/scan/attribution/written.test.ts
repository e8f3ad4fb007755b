import { expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { toWrittenFields } from '#shared/tools/scan/attribution/written.ts'
import type { FieldSteps } from '#shared/tools/scan/report.ts'
import { describeFailingField } from './attributed.ts'

const fix = { type: 'set', value: 1 } as const
const [a, b] = [{ name: 'a' }, { name: 'b' }]
const [x, y] = [
  { ...a, mountPath: '/x' },
  { ...a, mountPath: '/y' },
]
const secret = { kind: 'Secret', data: { k: 'eA==' } }
const v2 = { apiVersion: 'v2' }

test.each<[string, FieldSteps, seen: JsonObject, written: JsonObject, string]>([
  ['a shifted item is found by name', ['l', 1, 'n'], { l: [b, a] }, { l: [a] }, 'l[0].n=1'],
  ['a mount is found by its path', ['l', 0, 'n'], { l: [y, x] }, { l: [x, y] }, 'l[1].n=1'],
  ['namesakes keep their order', ['l', 2, 'n'], { l: [b, a, a] }, { l: [a, a] }, 'l[1].n=1'],
  ['an added namesake leaves the list', ['l', 0, 'n'], { l: [a, a] }, { l: [a] }, 'l'],
  ['an added item leaves the list', ['l', 0, 'n'], { l: [b, a] }, { l: [a] }, 'l'],
  ['an added list is named', ['l', 0, 'n'], { l: [a] }, {}, 'l'],
  [
    'an item without a name is found by content',
    ['l', 1, 'n'],
    { l: [{ p: 1 }, { p: 2, q: 3 }] },
    { l: [{ p: 2, r: false }] },
    'l[0].n=1',
  ],
  [
    'a quantity may be spelled otherwise',
    ['l', 0, 'n'],
    { l: [{ cpu: '500m' }] },
    { l: [{ cpu: 0.5 }] },
    'l[0].n=1',
  ],
  ['a default can be overridden', ['n'], { n: 2 }, {}, 'n=1'],
  ['a zero value can be replaced', ['n'], {}, { n: 0 }, 'n=1'],
  ['a mutated value has no fix', ['n'], { n: 2 }, { n: 3 }, 'n'],
  ['a mutated false has no fix', ['n'], { n: true }, { n: false }, 'n'],
  ['a generated name is its prefix', ['name'], a, { generateName: 'a' }, 'generateName'],
  ['stringData wins', ['data', 'k'], secret, { ...secret, stringData: { k: 'x' } }, 'stringData.k'],
  ['data stays', ['data', 'k'], secret, { ...secret, stringData: { j: 'x' } }, 'data.k'],
  ['a field of both versions keeps its fix', ['n'], { ...v2, n: 2 }, { n: 2 }, 'n=1'],
  ['nothing is added to another version', ['n'], v2, {}, 'n'],
  ['metadata is the same in all versions', ['metadata', 'n'], v2, {}, 'metadata.n=1'],
  ['a converted field leaves its parent', ['s', 'n'], { ...v2, s: { n: 2 } }, { s: {} }, 's'],
])('%s', (_, path, seen, written, expected) => {
  expect(toWrittenFields([{ path, fix }], seen, written).map(describeFailingField)).toEqual([
    expected,
  ])
})

test('what is not written cannot be removed', () => {
  expect(toWrittenFields([{ path: ['n'], fix: { type: 'remove' } }], { n: 1 }, {})).toEqual([
    { path: ['n'] },
  ])
})

test('fields of added items become one, after those that the manifest has', () => {
  const fields = [0, 1, 2].map((index) => ({ path: ['l', index, 'n'], fix }))
  expect(toWrittenFields(fields, { l: [b, b, a] }, { l: [a] }).map(describeFailingField)).toEqual([
    'l[0].n=1',
    'l',
  ])
})
