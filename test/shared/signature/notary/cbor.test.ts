import { Tagged } from 'cborg'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { fromHex } from '#shared/bytes.ts'
import { decodeCbor } from '#shared/signature/notary/cbor.ts'
import { scale } from '#test/runner/random.ts'

const bytes = (hex: string) => fromHex(hex.replaceAll(' ', ''))!

describe('decodeCbor', () => {
  test.each([
    ['00', 0],
    ['17', 23],
    ['1818', 24],
    ['190100', 256],
    ['1a00010000', 65536],
    ['1b0000000100000000', 4294967296],
    ['20', -1],
    ['3824', -37],
    ['40', new Uint8Array()],
    ['420102', Uint8Array.of(1, 2)],
    ['62c3bc', 'ü'],
    ['80', []],
    ['820120', [1, -1]],
    [
      'a201026161f5',
      new Map<number | string, unknown>([
        [1, 2],
        ['a', true],
      ]),
    ],
    ['f4', false],
    ['f6', null],
    ['c11a60000000', new Tagged(1, 0x60000000)],
    ['d8206161', new Tagged(32, 'a')],
    [`${'81'.repeat(7)}00`, [[[[[[[0]]]]]]]],
  ])('reads %s', (hex, value) => {
    expect(decodeCbor(bytes(hex))).toEqual(value)
  })

  test.each([
    ['nothing', '', 'did not find any content'],
    ['a number in one byte too many', '1817', 'more bytes than necessary'],
    ['a number in two bytes that fits into one', '1900ff', 'more bytes than necessary'],
    ['a number in four bytes that fits into two', '1a0000ffff', 'more bytes than necessary'],
    ['a length that is not in its shortest form', '5801 00', 'more bytes than necessary'],
    ['a tag that is not in its shortest form', 'd801 00', 'more bytes than necessary'],
    ['a number beyond 2^53', '1bffffffffffffffff', 'safe integer range'],
    ['bytes of indefinite length', '5f4100ff', 'indefinite length'],
    ['an array of indefinite length', '9fff', 'indefinite length'],
    ['bytes that are cut off', '4201', 'not enough data'],
    ['an array that is cut off', '9a7fffffff', 'not enough entries'],
    ['text that is not UTF-8', '61ff', 'invalid UTF-8'],
    ['a label twice', 'a2 0102 0103', 'repeat map key'],
    ['a label twice, with a line break in it', 'a2 610a02 610a03', 'repeat map key \\"\\n\\"'],
    ['bytes as a key', 'a1 4000', 'a key that is not an integer or a string'],
    ['true as a key', 'a1 f500', 'a key that is not an integer or a string'],
    ['1.0 as a key', 'a1 f93c00 00', 'CBOR has a float'],
    ['a second value', '0000', 'CBOR is followed by other bytes'],
    ['undefined', 'f7', 'undefined values'],
    ['nine levels of arrays', `${'81'.repeat(8)}00`, 'CBOR is nested too deeply'],
    ['nine levels of maps', `${'a100'.repeat(8)}00`, 'CBOR is nested too deeply'],
    ['nine levels of tags', `${'c1'.repeat(8)}00`, 'CBOR is nested too deeply'],
    ['more levels than the stack holds', `${'81'.repeat(100_000)}00`, 'CBOR has too many items'],
    ['501 items', `9901f4${'00'.repeat(500)}`, 'CBOR has too many items'],
  ])('refuses %s', (_, hex, says) => {
    expect(() => decodeCbor(bytes(hex))).toThrow(
      expect.objectContaining({
        code: 'SIGNATURE_MALFORMED',
        message: expect.stringContaining(says),
      }),
    )
  })

  test('throws nothing but its code, whatever the bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (input) => {
        try {
          decodeCbor(new Uint8Array(input))
        } catch (thrown) {
          expect(thrown).toMatchObject({ code: 'SIGNATURE_MALFORMED' })
        }
      }),
      { numRuns: scale(2000, 400) },
    )
  })
})
