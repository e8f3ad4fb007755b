import { expect, test } from 'vitest'
import { readDocuments } from '#shared/policy/document/read.ts'

test.each([
  ['a plain scalar of two lines', 'a &&\n  b && X', 2, 8],
  ['a folded block', '>- # X\n  a &&\n\n    b && X\n', 4, 10],
  ['single quotes', "'''a'' + X'", 1, 13],
  ['double quotes', String.raw`"\"a\"\n\u0026\x20\\n X"`, 1, 26],
  ['double quotes with an escaped line break', '"😀\\\n  \\ X"', 2, 5],
])('a character is found in %s', (_, written, line, column) => {
  const [document] = readDocuments(`e: ${written}`).documents
  const { e } = document!.value as { e: string }
  expect(document!.placeInText(['e'], e.indexOf('X'))).toEqual({ line, column })
})
