import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { hashPackageCode } from '#cli/common/code-hash.ts'

const LOCKED = {
  'node_modules/hono': { version: '4.0.0' },
  'node_modules/hono/node_modules/ms': { version: '2.0.0' },
  'node_modules/@esbuild/linux-x64': { version: '0.1.0', optional: true },
}
const lock = (changes: object) => ({
  'package-lock.json': JSON.stringify({ packages: { ...LOCKED, ...changes } }),
})
const FILES = {
  ...lock({}),
  'package.json': JSON.stringify({ version: '1.0.0', scripts: { prepare: 'build' } }),
  'infra/scripts/build.ts': 'build()\n',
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
  return hashPackageCode(root)
}

test.each([
  ['in another folder', {}],
  ['with the line endings of Windows', { 'shared/policy/decide.ts': 'allow()\r\ndeny()\r\n' }],
  [
    'after an install has rewritten the lock file',
    lock({
      '': { version: '9.0.0' },
      'node_modules/hono': { version: '4.0.0', peer: true },
      'node_modules/@esbuild/linux-x64': undefined,
    }),
  ],
  ['after an install has rewritten the manifest', { 'package.json': '{"version": "1.0.0"}' }],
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
  ['the version', { 'package.json': '{"version": "1.0.1"}' }],
  ['a build script', { 'infra/scripts/build.ts': 'minify()\n' }],
  ['a library', lock({ 'node_modules/hono': { version: '4.0.1' } })],
  ["a library's library", lock({ 'node_modules/hono/node_modules/ms': { version: '2.0.1' } })],
])('a change to %s makes another build', (_, changes) => {
  const build = hashWith(changes)
  expect(build).toMatch(/^[0-9a-f]{12}$/)
  expect(build).not.toBe(hashWith({}))
})
