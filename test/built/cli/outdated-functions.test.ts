import {
  appendFileSync,
  cpSync,
  existsSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { CODE_FILE, INDEX_FILE } from '#cli/common/build/compiled.ts'
import { packageBuild } from '#cli/common/package.ts'
import { writeProject } from '#test/cli/commands/bundle-project.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { copyPackage } from './package-copy.ts'

type Change = (at: (name: string) => string) => void

const replaceIn = (file: string, from: string | RegExp, to: string) =>
  writeFileSync(file, readFileSync(file, 'utf8').replace(from, to))

const addSources: Change = (at) => {
  for (const name of ['cli', 'shared', 'infra']) symlinkSync(path.join(ROOT, name), at(name))
  for (const name of ['functions', 'package-lock.json'])
    cpSync(path.join(ROOT, name), at(name), { recursive: true })
}

/** Runs a command that writes the folder `dist`, from a copy of the package that has had these changes. */
async function run(line: string, changes: Change[]) {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  const { root, program } = copyPackage(workspace)
  for (const change of changes) change((name) => path.join(root, name))
  await writeProject(workspace.folder, { bundle: null })
  const ended = await workspace.run(process.execPath, [program, ...line.split(' ')])
  return { ...ended, hasWritten: existsSync(path.join(workspace.folder, 'dist')) }
}

const build = (...changes: Change[]) => run('build', changes)

const refused = (advice: string) => ({
  code: 2,
  stderr: expect.stringMatching(`(^|\\n)countersign \\w+: (?!--out).*${advice}`),
  hasWritten: false,
})

testVariants(
  [
    ['an installed package', []],
    ['a checkout whose sources are as they were compiled', [addSources]],
  ],
  oneIn(3),
)('%s builds', async (_, changes) => {
  expect(await build(...changes)).toMatchObject({ code: 0, hasWritten: true })
})

testVariants<[string, Change]>(
  [
    ['a source has changed', (at) => appendFileSync(at('functions/validate.ts'), '// new\n')],
    [
      'the lock file has another version of a library',
      (at) => replaceIn(at('package-lock.json'), /(?<=\/hono": \{\s+"version": ")\d/, '9'),
    ],
    ['its functions were never compiled', (at) => rmSync(at(INDEX_FILE))],
  ],
  oneIn(3),
)('a checkout builds nothing if %s', async (_, change) => {
  expect(await build(addSources, change)).toMatchObject(refused('run "npm run build" in '))
})

testVariants<[string, Change]>(
  [
    ['are of another build', (at) => replaceIn(at(INDEX_FILE), packageBuild(), '0'.repeat(12))],
    [
      'are cut off',
      (at) => writeFileSync(at(CODE_FILE), readFileSync(at(CODE_FILE)).subarray(0, 1e5)),
    ],
  ],
  oneIn(3),
)('an installed package builds nothing if its functions %s', async (_, change) => {
  expect(await build(change)).toMatchObject(refused('install Countersign again'))
})

test('init packs no checkout whose sources have changed', async () => {
  const change: Change = (at) => appendFileSync(at('functions/validate.ts'), '// new\n')
  const ended = await run('init dist --target terraform', [addSources, change])
  expect(ended).toMatchObject(refused('run "npm run build" in '))
})
