import { expect, test } from 'vitest'
import { utf8 } from '#shared/bytes.ts'
import { readJsonWithout, valueAt } from '#shared/signature/json-span.ts'
import { payloadOf } from './json-span-fixtures.ts'

test.each([
  { name: 'the member twice', text: '{"p":1,"p":2}' },
  { name: 'the member twice, once with an escape', text: '{"\\u0070":1,"p":2}' },
  { name: 'a value that does not end', text: '{"p":{"a":[1},"q":1}' },
  { name: 'a string that does not end', text: '{"p":"a\\"}' },
  { name: 'no value', text: '{"p":}' },
  { name: 'something after the value', text: '{"p":"a""b"}' },
])('a document with $name is refused', ({ text }) => {
  const bytes = utf8(text)
  expect(() => readJsonWithout(bytes, valueAt(bytes, ['p']))).toThrow(/JSON is not valid/)
})

test.each([
  { name: 'padding in its middle', encoded: `${'A'.repeat(65_534)}==AAAA` },
  { name: 'no padding', encoded: 'AAA' },
  { name: 'padding alone', encoded: '====' },
  { name: 'unused bits', encoded: 'AB==' },
  { name: 'other letters', encoded: 'AAé' },
  { name: 'a byte order mark', encoded: '\ufeffAAAAA' },
])('a payload with $name is refused', ({ encoded }) => {
  expect(() => payloadOf(encoded)).toThrow('DSSE payload is not strict base64')
})
