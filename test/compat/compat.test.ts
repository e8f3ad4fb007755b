import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'

const read = (file: string) => readFileSync(path.join(ROOT, file), 'utf8')

// Each script has its own folder and ports.
test.concurrent.for([
  ["what the last release's manual shows still works, but for the upgrade steps", 'manual'],
  ['what each release has stored opens whole', 'stored'],
])('%s', async ([, part], { expect }) => {
  const child = spawn(process.execPath, [`${ROOT}/test/compat/${part}/compat.mjs`, ROOT], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  expect(await text(child.stdout)).toMatch(/^[1-9]\d* passed, 0 failed\n$/)
})

test('each excuse quotes an upgrade step of the next release', () => {
  const [, next = ''] = read('CHANGELOG.md').split(/^## /m)
  const excuses: { step: string }[] = JSON.parse(read('test/compat/manual/excuses.json'))
  expect(excuses.filter(({ step }) => !next.includes(step))).toEqual([])
})
