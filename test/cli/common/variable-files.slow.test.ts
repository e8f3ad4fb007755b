import { describe, expect, test } from 'vitest'
import { editVariableFile } from '#cli/common/variable-files.ts'
import { saved } from '../commands/saved-project.ts'
import {
  REFUSAL,
  read,
  refuse,
  testAmbiguous,
  testReading,
  toUtf16,
} from './variable-files-setup.ts'

testReading([
  ['a token that `clusters add` saved', 'A=eyJh.eyJ-p_c.c2ln\n', { A: 'eyJh.eyJ-p_c.c2ln' }],
  ["a login that init's step saved", "A='$x `y` \\n #;\"~'\n", { A: '$x `y` \\n #;"~' }],
  ['such a login with a quote', `A='it'"'"'s'\nB=''"'"''\n`, { A: "it's", B: "'" }],
  ['a key of several lines', `A='{\n  "k": "a\\n"\n\n#}'\n`, { A: '{\n  "k": "a\\n"\n\n#}' }],
  ['export and comments', `export A='a' # it's so\n\t # B=b\n`, { A: 'a' }],
  ['double quotes', `A="it's #1 \\t $"\n# B='it's'\n`, { A: "it's #1 \\t $" }],
  ['a value that looks like a line', `A="a\nB='b'c"\n`, { A: "a\nB='b'c" }],
  ['lines of spaces', '  \nA=a \n\t\n  B=b\t# c', { A: 'a', B: 'b' }],
  ['empty values', 'A=\nB= # none\n', { A: '', B: '' }],
  ['signs that need no quotes', 'A=a*?!%@,~[b]{c,d}ü$\n', { A: 'a*?!%@,~[b]{c,d}ü$' }],
  ['a variable that is set again', 'A=old\nA=new\n', { A: 'new' }],
  ['an empty file', '', {}],
])

describe('a line is refused by its number, and is not shown', () => {
  testAmbiguous([
    ['A=s3c#ret', 's3c'],
    ["A='s3c'#ret", 's3c'],
    ['A="s3c\\"ret"', 's3c\\'],
    ['A="s3c\\\\ret"', 's3c\\\\ret'],
    ['A="s3c\\nret"', 's3c\nret'],
    ['A="s3c\\\nret"', 's3c\\\nret'],
    ['A=s3c\\ret', 's3c\\ret'],
    ['A=s3c$ret', 's3c$ret'],
    ['A="s3c$ret"', 's3c$ret'],
    ['A=`echo s3cret`', 'echo s3cret'],
    ['A=~/s3cret', '~/s3cret'],
    ['A=s3cret:~', 's3cret:~'],
    ['A=s3cret true', 's3cret true'],
    ['A=s3cret;', 's3cret;'],
    ['A=s3cret&', 's3cret&'],
    ['A = s3cret', 's3cret'],
    ['A={"s3c":"ret"}', '{"s3c":"ret"}'],
    ['export A=s3c{r,e}t', 's3c{r,e}t'],
    ['A="s3c"ret', 's3c'],
    ["A='s3cret's'", 's3cret'],
    ["A='s3cret'\\''s'", 's3cret'],
    ["A='s3cret", "'s3cret"],
    ['A=s3c\rret', 's3cret'],
    ["A='s3c\rret'", 's3cret'],
  ])

  test.each([
    ['the rest of a value that was wrapped', 's3cret\n'],
    ['a value that zsh replaces by the path of a program', 'A==s3cret\n'],
    ['a name that is none', 's3c-ret=a\n'],
    ['a value in Latin-1', Buffer.from("A='s3crät'\n", 'latin1')],
    ['UTF-16 that PowerShell has appended', toUtf16('A=s3cret\r\n')],
    ['a comment that hides a variable behind a carriage return', '# a\rA=s3cret\r'],
  ])('%s', async (_, line) => {
    await expect(refuse(line)).rejects.toThrow(REFUSAL)
  })
})

const TEXT = "A='ä\nb'\n# c\nB=b\n"
const toCrlf = (text: string) => text.replaceAll('\n', '\r\n')

describe.each<[string, (text: string) => Buffer]>([
  ['UTF-8', (text) => Buffer.from(text)],
  ['a byte order mark', (text) => Buffer.from(`\uFEFF${text}`)],
  ['CRLF', (text) => Buffer.from(toCrlf(text))],
  ['UTF-16 from PowerShell', (text) => toUtf16(`\uFEFF${toCrlf(text)}`)],
  ['UTF-16 without a mark', toUtf16],
  ['big-endian UTF-16', (text) => toUtf16(`\uFEFF${text}`).swap16()],
])('a file with %s', (_, encode) => {
  test('is read', async () => {
    expect(await read(encode(TEXT))).toEqual({ A: 'ä\nb', B: 'b' })
  })

  test.each([
    ['a variable is added', 'C', 'a.b-c', `${TEXT}C=a.b-c\n`],
    ['a value of two lines is replaced', 'A', "it's", `# c\nB=b\nA='it'"'"'s'\n`],
    ['a variable is deleted', 'B', undefined, "A='ä\nb'\n# c\n"],
  ])('stays so when %s', async (_, name, value, text) => {
    const { at } = await saved({ 'secrets.env': encode(TEXT.trimEnd()) })
    expect(await editVariableFile(at('secrets.env'), name, value)).toEqual(encode(text))
  })
})

test.each([
  ['a comment in Latin-1', Buffer.from('# Schlüssel\nA=a\n', 'latin1')],
  ["a password that init's step took from a file with CRLF", "A='a\r'\n"],
])('%s is no obstacle', async (_, content) => {
  expect(await read(content)).toEqual({ A: 'a' })
})
