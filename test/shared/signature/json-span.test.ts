import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { fromUtf8, toBase64, utf8 } from '#shared/bytes.ts'
import { IN_TOTO, openEnvelope, readEnveloping } from '#shared/signature/dsse.ts'
import { readJsonWithout, valueAt } from '#shared/signature/json-span.ts'
import { scale } from '#test/runner/random.ts'

test('a value is found where a parser finds it, and the rest is parsed without it', async () => {
  const value = fc.jsonValue({ maxDepth: 3, stringUnit: fc.constantFrom(...'a"\\{}[],: é') })
  await fc.assert(
    fc.property(value, value, value, fc.constantFrom('', ' ', '\t'), (a, wanted, z, space) => {
      const document = { a, outer: { nested: { wanted: a }, wanted, z }, wanted: z }
      const text = JSON.stringify(document, null, space)
      const bytes = utf8(`${space}${text}`)
      const found = valueAt(bytes, ['outer', 'wanted'])!
      const parsed = JSON.parse(text)
      expect(JSON.parse(fromUtf8(found))).toEqual(parsed.outer.wanted)
      expect(readJsonWithout(bytes, found)).toMatchObject({ outer: { wanted: null } })
      expect(valueAt(bytes, ['outer', 'absent'])).toBeUndefined()
    }),
    { numRuns: scale(300) },
  )
})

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

const payloadOf = (encoded: string) => {
  const text = `{"payload":"${encoded}","payloadType":"${IN_TOTO}","signatures":[{"sig":"AA=="}]}`
  const read = readEnveloping(utf8(text), 'envelope')
  return openEnvelope(read.json, undefined, IN_TOTO, read.encoded).payload
}

test.each([0, 1, 2, 49_151, 49_152, 49_153, 100_000])(
  'a payload of %i bytes is decoded',
  (length) => {
    const encoded = toBase64(Uint8Array.from({ length }, (_, at) => at * 7))
    expect(toBase64(payloadOf(encoded))).toBe(encoded)
    expect(toBase64(payloadOf(encoded.replaceAll('/', '\\/')))).toBe(encoded)
  },
)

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
