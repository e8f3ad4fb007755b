import { expect, test } from 'vitest'
import { formatTable, wrap, wrapAtSpaces } from '#shared/tools/reports/terminal/layout.ts'
import { Printer } from '#shared/tools/reports/terminal/printer.ts'

test('a word longer than a line is split by wrap, and kept whole by wrapAtSpaces', () => {
  expect(wrap('see\n abcdefgh or x', 5)).toEqual(['see', 'abcde', 'fgh', 'or x'])
  expect(wrapAtSpaces('see abcdefgh or x', 5)).toEqual(['see', 'abcdefgh', 'or x'])
})

test('a table aligns its columns, whether or not cells are coloured', () => {
  const green = '\u001b[32mok\u001b[39m'
  const rows = [
    [green, 'a'],
    ['failed', 'bcd', 'why'],
  ]
  expect(formatTable(rows)).toEqual([`${green}      a`, 'failed  bcd  why'])
})

test('text from the input cannot bring its own colours or lines', () => {
  const printer = new Printer({ hasColor: true, columns: 80, isVerbose: false })
  printer.line(['red', 'a\u001b[32m\nb'])
  expect(printer.toString()).toBe('\u001b[31ma\\u001b[32m b\u001b[39m\n')
})

test.each([
  ['a list with one item too many is printed whole', 'abc', false, 'a\nb\nc\n'],
  ['a longer list is shortened', 'abcd', false, 'a\nb\n… 2 more (--verbose)\n'],
  ['a verbose printer shortens no list', 'abcd', true, 'a\nb\nc\nd\n'],
])('%s', (_, items, isVerbose, expected) => {
  const printer = new Printer({ hasColor: false, columns: 80, isVerbose })
  printer.list([...items], 2, '', (item) => printer.line(item))
  expect(printer.toString()).toBe(expected)
})
