import { expect, test } from 'vitest'
import { fromUtf8 } from '#shared/bytes.ts'
import { decodePem, findBlocksOf } from '#shared/pem.ts'

const block = (body: string, end = 'A') => `-----BEGIN A-----\n${body}\n-----END ${end}-----\n`
const GOOD = block('aGVs\nbG8=')

test.each([
  ['CRLF and a byte order mark are read', `\ufeff${GOOD.replaceAll('\n', '\r\n')}`, ['hello']],
  ['spaces for line breaks are read', GOOD.replaceAll('\n', ' '), ['hello']],
  ['text between blocks is passed over', `${GOOD}subject=CN=b\n${GOOD}`, ['hello', 'hello']],
  ['a block that is cut off hides no other', `${GOOD.slice(0, 22)}\n${GOOD}`, ['hello']],
  ['another label is not read', GOOD.replaceAll('A-', 'B-'), []],
  ['another label at the end is not read', block('aGVsbG8=', 'B'), []],
  ['junk in the body gives no bytes', block('aGVs!bG8='), [undefined]],
  ['text after the padding gives no bytes', block('aGVsbG8=junk'), [undefined]],
])('%s', (_, text, expected) => {
  const decoded = findBlocksOf('A', text).map(decodePem)
  expect(decoded.map((bytes) => bytes && fromUtf8(bytes))).toEqual(expected)
})
