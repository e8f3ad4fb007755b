import { execFileSync } from 'node:child_process'
import { chmodSync, readdirSync, readFileSync, readlinkSync, statSync, symlinkSync } from 'node:fs'
import { expect, test } from 'vitest'
import { folderWith, piped } from '#test/cli/commands/scan/folder.ts'
import { bad, ENCODINGS, good } from '#test/cli/commands/scan/samples.ts'

test.each(ENCODINGS)('--fix keeps %s, the mode and a link', async (_, encode) => {
  const { report } = folderWith({ 'base/a.yaml': encode(bad()) })
  symlinkSync('base/a.yaml', 'link.yaml')
  chmodSync('base/a.yaml', 0o660)
  expect(await report('link.yaml --fix')).toMatchObject({
    code: 0,
    reported: ['fixed 1 field in 1 file'],
  })
  expect(readFileSync('base/a.yaml')).toEqual(encode(good()))
  expect(statSync('base/a.yaml').mode & 0o777).toBe(0o660)
  expect(readlinkSync('link.yaml')).toBe('base/a.yaml')
  expect(readdirSync('base')).toEqual(['a.yaml'])
})

test.each(ENCODINGS.slice(0, 2))('git applies the diff of a file in %s', async (_, encode) => {
  const moved = (text: string) => encode(text.replace(/(.*)(immutable.*)/s, '$2$1'))
  const { scan } = folderWith({ 'my app/ä.yaml': moved(bad()) })
  symlinkSync('my app', 'link')
  const { code, out, err } = await scan('link --fix --dry-run')
  expect({ code, err }).toEqual({ code: 1, err: expect.stringContaining('would fix 1 field') })
  execFileSync('git', ['apply'], { input: out, stdio: 'pipe' })
  expect(readFileSync('my app/ä.yaml')).toEqual(moved(good()))
})

test('a file that is read-only or has changed is left, and the others are fixed', async () => {
  const { report, read, write } = folderWith({
    'a.yaml': bad('a'),
    'b.yaml': bad('b'),
    'c.yaml': bad('c'),
  })
  chmodSync('b.yaml', 0o444)
  // The status line is cleared after judging, which is between reading and writing.
  expect(await report('--fix', { status: () => write('a.yaml', bad('edited')) })).toMatchObject({
    code: 2,
    faults: [
      'a.yaml was not fixed: it has changed since it was read',
      'b.yaml was not fixed: it is read-only',
    ],
  })
  expect(['a.yaml', 'b.yaml', 'c.yaml'].map(read)).toEqual([bad('edited'), bad('b'), good('c')])
})

test.each([
  ['-', 'STDIN', 1],
  ['templates/a.yaml', 'templates/a.yaml', 2],
])('"%s --fix" does not touch %s', async (line, file, code) => {
  const { scan, read } = folderWith({ [file]: bad(), 'Chart.yaml': '' })
  expect(await scan(`${line} --fix`, piped(bad()))).toMatchObject({ code })
  expect(read(file)).toBe(bad())
})
