// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these texts hold variables for Flux
import { expect, test } from 'vitest'
import { escapeDollars } from '#shared/tools/substitution.ts'
import { run, show } from '#test/shared/cel/run.ts'

test.each([
  ['a variable', "'${HOME}'", String.raw`'\x24{HOME}'`],
  ['a variable without braces', '"$HOME $1 $é"', String.raw`"\x24HOME \x241 \x24é"`],
  ["Flux's escape", "'$$ $$${a}'", String.raw`'\x24$ \x24\x24\x24{a}'`],
  ['an unfinished variable', "'${'", String.raw`'\x24{'`],
  ['a variable after a backslash', "'\\\\${a}'", String.raw`'\\\x24{a}'`],
  ['bytes', "b'${a}'", String.raw`b'\x24{a}'`],
  ['a raw string', "r'\\d\\${2}\\'", String.raw`'\\d\\\x24{2}\\'`],
  ['raw bytes', "bR'\\n$$'", String.raw`b'\\n\x24$'`],
  ['a raw string of several lines', "r'''it's\n\\$a'''", "'''it's\n\\\\\\x24a'''"],
  ['comments', "// it's ${a}\n'//$b' // $$", "// it's $ {a}\n'//\\x24b' // $ $"],
  ['one of two raw strings', "r'\\d$' + r'$a'", String.raw`r'\d$' + '\x24a'`],
])('escapes %s, and the expression keeps its value', (_, source, escaped) => {
  expect(escapeDollars(source)).toBe(escaped)
  expect(escapeDollars(escaped)).toBe(escaped)
  expect(show(run(source))).not.toBe('error')
  expect(show(run(escaped))).toBe(show(run(source)))
})

test.each([
  ['the end of a pattern', "x.matches(r'^\\d+$|(a$)')"],
  ["a reference to a container's variable", "x == '$(HOME)'"],
  ['a variable in two parts', "x == '$' + '{a}'"],
])('leaves %s as it is', (_, source) => {
  expect(escapeDollars(source)).toBe(source)
})
