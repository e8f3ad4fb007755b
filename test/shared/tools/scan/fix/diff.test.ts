import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { formatUnifiedDiff, MAX_DIFF_EDITS } from '#shared/tools/scan/fix/diff.ts'
import { scale } from '#test/runner/random.ts'

const MANY = ['a\nb\nc\n---\n'.repeat(600), 'a\nb\nnew\nc\n---\n'.repeat(600)] as const
const TOO_MANY = [
  `${'a\n'.repeat(MAX_DIFF_EDITS)}z`,
  `${'a\nb\r\n'.repeat(MAX_DIFF_EDITS)}y`,
] as const

test('equal texts have no diff', () => {
  expect(formatUnifiedDiff('app.yaml', 'a\n', 'a\n')).toBe('')
})

test('a change has three lines of context', () => {
  expect(formatUnifiedDiff('./app.yaml', '1\n2\n3\n4\n5\n', '1\n2\n3\n4\nx\n')).toBe(
    '--- a/app.yaml\n+++ b/app.yaml\n@@ -2,4 +2,4 @@\n 2\n 3\n 4\n-5\n+x\n',
  )
})

test('many changes in a repetitive file show as no more than they are', () => {
  expect(
    formatUnifiedDiff('app.yaml', ...MANY)
      .match(/^[+-].*/gm)
      ?.slice(2),
  ).toEqual(Array(600).fill('+new'))
})

test('past the limit on edits, one hunk replaces the whole file', () => {
  const diff = formatUnifiedDiff('app.yaml', ...TOO_MANY)
  expect(diff.match(/^@@.*/gm)).toEqual([
    `@@ -1,${MAX_DIFF_EDITS + 1} +1,${2 * MAX_DIFF_EDITS + 1} @@`,
  ])
  expect(diff).not.toMatch(/^ /m)
})

test('a tab ends a name with spaces, as patch needs it', () => {
  expect(formatUnifiedDiff('my app', 'a\n', 'b\n')).toMatch(
    /^--- a\/my app\t\n\+\+\+ b\/my app\t\n@@/,
  )
})

test('git applies the diffs, whatever the names and line ends', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'diff-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const text = fc.string({
    unit: fc.constantFrom('a\n', 'b\r\n', '\n', '-- c\n', '\ufeff', 'd', '\r'),
    maxLength: 30,
    size: 'max',
  })
  const names = ['app', 'my app', 'é', 'a"b\tc']
  const drawn = await fc.sample(fc.tuple(text, text), { numRuns: scale(60) })
  const files = [MANY, TOO_MANY, ...drawn].map(([before, after], index) => ({
    name: `${names[index % names.length]}${index}`,
    before,
    after,
  }))
  for (const { name, before } of files) writeFileSync(join(folder, name), before)
  const input = files
    .map(({ name, before, after }) => formatUnifiedDiff(name, before, after))
    .join('')
  execFileSync('git', ['-c', 'core.autocrlf=false', 'apply', '--whitespace=nowarn'], {
    cwd: folder,
    input,
  })
  for (const { name, after } of files) expect(readFileSync(join(folder, name), 'utf8')).toBe(after)
})

test('the lines around a fix do not reach into a Secret', () => {
  const write = (value: string) => `a: ${value}\n---\nstringData: { key: hunter2 }\nkind: Secret\n`
  expect(formatUnifiedDiff('app.yaml', write('1'), write('2'))).toMatch(/\+a: 2\n ---\n$/)
})
