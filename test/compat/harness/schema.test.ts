import { expect, test } from 'vitest'
import { findNarrower } from './schema.mjs'

const object = { type: 'object', additionalProperties: false, properties: { a: {}, b: {} } }
const UNFIT = ['$: fits none of its forms']

test.each([
  ['may give way to a new key', [['a'], ['new']], []],
  ['may not exclude an old key', [['a'], ['b']], UNFIT],
  ['may not come to need an optional key', [['a', 'b'], ['new']], UNFIT],
  ['may not be replaced', [['new'], ['other']], UNFIT],
])('a required key %s', (_, forms, lines) => {
  const oneOf = forms.map((required) => ({ required }))
  expect(findNarrower({ ...object, required: ['a'] }, { ...object, oneOf })).toEqual(lines)
})
