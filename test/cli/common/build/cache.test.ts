import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { BuildOptions, Plugin } from 'esbuild'
import { expect, onTestFinished, test } from 'vitest'
import { compileCached } from '#cli/common/build/cache.ts'

type Files = Record<string, string>

const SOURCES: Files = {
  'src/main.ts': "import { word } from 'outer'\nexport class Main { field = word }",
  'node_modules/outer/package.json': '{}',
  'node_modules/outer/index.js': "export { word } from '@scope/inner'",
  'node_modules/outer/node_modules/@scope/other/package.json': '{}',
  'node_modules/@scope/inner/package.json': '{}',
  'node_modules/@scope/inner/index.js': "export const word = 'first'",
  'node_modules/@scope/inner/next.js': "export const word = 'second'",
}
const CACHE = 'node_modules/.cache/countersign'

/** A package whose files were written long before its builds, unless `now` says otherwise. */
function createPackage(now = () => Date.now() + 60_000) {
  const root = mkdtempSync(path.join(tmpdir(), 'countersign-cache-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  let runs = 0
  const counter: Plugin = { name: 'counter', setup: () => void runs++ }
  const write = (files: Files) => {
    for (const [name, text] of Object.entries(files)) {
      const file = path.join(root, name)
      mkdirSync(path.dirname(file), { recursive: true })
      writeFileSync(file, text)
      // npm gives all files one time.
      utimesSync(file, 1, 1)
    }
  }
  write(SOURCES)
  const fixed = { absWorkingDir: root, entryPoints: ['src/main.ts'], bundle: true, outdir: 'out' }
  async function compile(options: BuildOptions = {}) {
    const all = { ...options, ...fixed, plugins: [counter] }
    const { files } = await compileCached('main', all, now)
    return { text: files[0]?.text, runs }
  }
  return { write, compile }
}

test('a second build takes the result of the first', async () => {
  const { compile } = createPackage()
  const first = await compile()
  expect(first).toEqual({ text: expect.stringContaining('"first"'), runs: 1 })
  expect(await compile()).toEqual(first)
})

test.each<[string, Files, string]>([
  [
    'a file changed but kept its size and modification time',
    { 'node_modules/@scope/inner/index.js': "export const word = 'other'" },
    '"other"',
  ],
  [
    'a package names another entry',
    { 'node_modules/@scope/inner/package.json': '{"main": "next.js"}' },
    '"second"',
  ],
  [
    'a nearer copy of a package was installed',
    {
      'node_modules/outer/node_modules/@scope/inner/package.json': '{}',
      'node_modules/outer/node_modules/@scope/inner/index.js': "export const word = 'nearer'",
    },
    '"nearer"',
  ],
  [
    'a tsconfig.json was added',
    { 'tsconfig.json': '{"compilerOptions": {"useDefineForClassFields": false}}' },
    'this.field',
  ],
  ['the cache was damaged', { [`${CACHE}/main.json`]: '{"key":' }, '"first"'],
])('the code is compiled again after %s', async (_, changes, text) => {
  const { write, compile } = createPackage()
  await compile()
  write(changes)
  expect(await compile()).toEqual({ text: expect.stringContaining(text), runs: 2 })
})

test('the code is compiled again with other options', async () => {
  const { compile } = createPackage()
  await compile()
  expect((await compile({ banner: { js: '// new' } })).text).toContain('// new')
})

test('a result is not kept if a file may have changed during the build', async () => {
  const { compile } = createPackage(() => 0)
  await compile()
  expect((await compile()).runs).toBe(2)
})

test('a build succeeds where the cache cannot be written', async () => {
  const { write, compile } = createPackage()
  write({ [CACHE]: 'not a folder' })
  expect((await compile()).text).toContain('"first"')
})
