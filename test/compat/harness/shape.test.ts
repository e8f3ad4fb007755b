import { expect, test } from 'vitest'
import { createComparison } from './shape.mjs'

const findMissing = createComparison({ varying: /^ms$/, opaque: /^object$/ })

test.each([
  ['a new member', { a: 1 }, { a: 1, b: 2 }],
  ['a new item, and another order', ['a b', 'c'], ['d', 'c', 'a b']],
  ['a reworded message', { message: 'not signed' }, { message: 'has no signature' }],
  ['a reworded warning in a list', { warnings: ['it is old'] }, { warnings: ['it is stale'] }],
  ['another time', { at: 'on 2026-01-02T03:04:05Z' }, { at: 'on 2027-01-02T03:04:05.6Z' }],
  ['another value that varies', { ms: 1 }, { ms: 2 }],
  ['another content of an opaque member', { object: { a: 1 } }, { object: {} }],
])('accepts %s', (_, before, now) => {
  expect(findMissing(before, now)).toEqual([])
})

test.each([
  ['another item with a space', ['add /a'], ['remove /b'], '$[0]: was "add /a", is "remove /b"'],
  ['the same in a nested list', [['a b']], [['c d']], '$[0][0]: was "a b", is "c d"'],
  [
    'the same in a member of an item',
    [{ expression: 'a == 1' }],
    [{ expression: 'a != 1' }],
    '$[0].expression: was "a == 1", is "a != 1"',
  ],
  ['another long text', { a: 'x'.repeat(201) }, { a: 'y' }, `$.a: was "${'x'.repeat(199)}, is "y"`],
  ['one of two equal items gone', ['a b', 'a b'], ['a b'], '$[1]: is not there any more'],
  ['an emptied message', { message: 'a b' }, { message: '' }, '$.message: was "a b", is ""'],
  [
    'another code as a reason',
    { reason: 'Gone' },
    { reason: 'a b' },
    '$.reason: was "Gone", is "a b"',
  ],
  [
    'another type of a value that varies',
    { ms: 1 },
    { ms: '1' },
    '$.ms: was a number, is a string',
  ],
  [
    'a member gone below a name that varies',
    { ms: { a: 1 } },
    { ms: {} },
    '$.ms.a: is not there any more',
  ],
])('reports %s', (_, before, now, line) => {
  expect(findMissing(before, now)).toEqual([line])
})
