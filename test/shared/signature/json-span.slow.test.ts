import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { fromUtf8, toBase64, utf8 } from '#shared/bytes.ts'
import { readJsonWithout, valueAt } from '#shared/signature/json-span.ts'
import { scale } from '#test/runner/random.ts'
import { payloadOf } from './json-span-fixtures.ts'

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

test.each([0, 1, 2, 49_151, 49_152, 49_153, 100_000])(
  'a payload of %i bytes is decoded',
  (length) => {
    const encoded = toBase64(Uint8Array.from({ length }, (_, at) => at * 7))
    expect(toBase64(payloadOf(encoded))).toBe(encoded)
    expect(toBase64(payloadOf(encoded.replaceAll('/', '\\/')))).toBe(encoded)
  },
)
