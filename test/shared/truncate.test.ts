import { expect, test } from 'vitest'
import { quote, truncate, truncateMiddle } from '#shared/truncate.ts'

test.each([
  ['keeps a text that just fits', truncate, 'abcde', 'abcde'],
  ['counts the ellipsis in the limit', truncate, 'abcdef', 'abcd…'],
  ['keeps a whole surrogate pair', truncate, 'ab😀cd', 'ab😀…'],
  ['drops a surrogate pair that would be split', truncate, 'abc😀d', 'abc…'],
  ['keeps both ends when it cuts the middle', truncateMiddle, 'abcdef', 'ab…ef'],
  ['splits no pair on either side of the middle', truncateMiddle, 'a😀x😀b', 'a…b'],
  ['escapes what it quotes after the cut', quote, 'a"\nbcd', '"a\\"\\nb…"'],
])('truncating to five characters %s', (_, cut, text, expected) => {
  expect(cut(text, 5)).toBe(expected)
})
