import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const locate = (name: string) => JSON.stringify(new URL(name, import.meta.url).href)
const SCRIPT = `
import { checkOutputs, finish } from ${locate('checks.mjs')}
import { createComparison } from ${locate('shape.mjs')}
import { copyToWork, data } from ${locate('workspace.mjs')}
copyToWork(data)
await checkOutputs('tool', [['run', ({ out }) => JSON.parse(out)]], createComparison())
finish()`

const RECORDED = { a: 1, b: 1, c: 1, d: 1, text: 'x', items: [{ a: 1, b: 1 }] }
const LONG = 'y'.repeat(400)

const excuse = (difference: string) => ({
  check: 'tool 1. run',
  difference,
  step: 'Edit the config.',
})
const changed = (name: string) => `$.kept.${name}: was 1, is 2`
const A = excuse(changed('a'))
const CODE = excuse('$.code: was 0, is 1')

/** Runs a release's script against a command that prints the recorded output with these changes. */
function runRelease({ code = 0, ...changes }: Record<string, unknown>, excuses: unknown) {
  const folder = mkdtempSync(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const printed = JSON.stringify({ ...RECORDED, ...changes })
  const files = {
    'compat.mjs': SCRIPT,
    'excuses.json': JSON.stringify(excuses),
    'data/out/tool.json': JSON.stringify({ '1. run': { code: 0, kept: RECORDED } }),
    'dist/cli/countersign.mjs': `process.stdout.write('${printed}'); process.exitCode = ${code}`,
  }
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(folder, name)), { recursive: true })
    writeFileSync(path.join(folder, name), text)
  }
  const ran = spawnSync(process.execPath, ['compat.mjs'], { cwd: folder, encoding: 'utf8' })
  return { code: ran.status, output: ran.stdout + ran.stderr }
}

test.each([
  ['nothing differs', {}, []],
  ['the only difference is excused', { a: 2 }, [A]],
  ['the exit code and a value each have an excuse', { code: 1, a: 2 }, [CODE, A]],
])('a release passes if %s', (_, changes, excuses) => {
  expect(runRelease(changes, excuses)).toEqual({ code: 0, output: '1 passed, 0 failed\n' })
})

test.each([
  ['another value of the check differs', { a: 2, b: 2 }, [A], changed('b')],
  [
    'a fourth difference follows three excused ones',
    { a: 2, b: 2, c: 2, d: 2 },
    ['a', 'b', 'c'].map(changed).map(excuse),
    changed('d'),
  ],
  [
    'a second value of the same list item differs',
    { items: [{ a: 2, b: 2 }] },
    [excuse(changed('items[0].a'))],
    changed('items[0].b'),
  ],
  ['a value differs behind an excused exit code', { code: 1, a: 2 }, [CODE], changed('a')],
  ['the excused value has changed again', { a: 23 }, [A], 'was 1, is 23'],
  [
    'a long excused text has another end',
    { text: `${LONG}2` },
    [excuse(`$.kept.text: was "x", is "${LONG}1"`)],
    'run: $.kept.text',
  ],
  ['the excuse is for another check', { a: 2 }, [{ ...A, check: 'tool' }], `run: ${changed('a')}`],
  ['the excused difference is gone', {}, [A], 'stale excuse'],
  ['an excuse is listed twice', { a: 2 }, [A, A], 'stale excuse'],
  ['an excuse names no upgrade step', { a: 2 }, [{ ...A, step: ' ' }], 'needs one step'],
  [
    'an excuse names only a check',
    { a: 2 },
    [{ ...A, difference: undefined }],
    'needs one difference',
  ],
  [
    'an excuse lists differences',
    { a: 2 },
    [{ ...A, difference: [changed('a')] }],
    'needs one difference',
  ],
  [
    'an excuse is for a check that ended early',
    {},
    [excuse('exit code 2, was 0')],
    'does not name one value',
  ],
  [
    'the excuses are steps by the names of checks',
    { a: 2 },
    { [A.check]: A.step },
    'expected a list',
  ],
])('a release fails if %s', (_, changes, excuses, text) => {
  expect(runRelease(changes, excuses)).toEqual({ code: 1, output: expect.stringContaining(text) })
})
