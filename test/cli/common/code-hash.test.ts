import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { hashCliSources, hashPackageCode } from '#cli/common/code-hash.ts'

const dependencies = { hono: '4.0.0', yaml: '2.0.0' }
const FILES = {
  'package.json': JSON.stringify({ scripts: { prepare: 'build' }, dependencies }),
  'cli/main.ts': 'run()\n',
  'functions/validate.ts': 'validate()\n',
  'shared/policy/decide.ts': 'allow()\ndeny()\n',
}

/** Writes a package into a folder of its own, and names its build. */
function hashWith(changes: Record<string, string | undefined>): string {
  const root = mkdtempSync(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  for (const [file, text] of Object.entries({ ...FILES, ...changes })) {
    if (text === undefined) continue
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true })
    writeFileSync(path.join(root, file), text)
  }
  return hashPackageCode(root, hashCliSources(root))
}

test.each([
  ['in another folder', {}],
  ['with the line endings of Windows', { 'shared/policy/decide.ts': 'allow()\r\ndeny()\r\n' }],
  [
    'after an install has rewritten the manifest',
    { 'package.json': JSON.stringify({ dependencies: { yaml: '2.0.0', hono: '4.0.0' } }) },
  ],
  ['with other tests and docs', { 'test/a.test.ts': 'test()', 'docs/a.md': '# A' }],
  [
    'with files that editors and tools leave behind',
    { 'shared/a.ts.orig': 'a', 'shared/._a.ts': 'a', 'shared/node_modules/a/b.json': '{}' },
  ],
])('the build is the same %s', (_, changes) => {
  expect(hashWith(changes)).toBe(hashWith({}))
})

test.each([
  ['the engine', { 'shared/policy/decide.ts': 'allow()\nallow()\n' }],
  ['a function', { 'functions/validate.ts': 'admit()\n' }],
  ['the command line', { 'cli/main.ts': 'serve()\n' }],
  [
    "a file's name",
    { 'shared/policy/decide.ts': undefined, 'shared/policy/do.ts': 'allow()\ndeny()\n' },
  ],
  [
    'a dependency',
    { 'package.json': JSON.stringify({ dependencies: { ...dependencies, hono: '4.0.1' } }) },
  ],
])('a change to %s makes another build', (_, changes) => {
  const build = hashWith(changes)
  expect(build).toMatch(/^[0-9a-f]{12}$/)
  expect(build).not.toBe(hashWith({}))
})
