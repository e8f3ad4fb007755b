import { readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { countersign } from '#test/cli/harness.ts'
import { piped, SIGNED } from './command-setup.ts'
import { clusterPolicy, imagePolicy, migrated, scratch, yamlOf } from './world.ts'

test('an edited file is replaced only with --overwrite, and --dry-run writes nothing', async () => {
  const out = await scratch()
  const run = (...flags: string[]) =>
    countersign(['migrate', '-', '--out', out, ...flags], piped(SIGNED))
  expect((await run('--dry-run')).out).toContain('would write')
  expect(await readdir(out)).toEqual([])
  expect([(await run()).code, (await run()).code]).toEqual([0, 0])
  const file = path.join(out, 'policies/signed.yaml')
  await writeFile(file, 'mine')
  expect(await run()).toMatchObject({
    code: 2,
    err: expect.stringContaining(`refusing to overwrite ${file}`),
  })
  expect(await readFile(file, 'utf8')).toBe('mine')
  expect((await run('--overwrite')).code).toBe(0)
  expect(await readFile(file, 'utf8')).toContain('kind: ImageValidatingPolicy')
})

test('a note has its line, in the output and in the policy, and cannot leave its comment', async () => {
  const source = clusterPolicy({}, { name: 'a\n---\nkind: Other', exclude: { roles: ['x'] } })
  const { notes, text } = await migrated([source])
  const line = yamlOf([source]).split('\n').indexOf('        roles:') + 1
  expect(notes).toMatchObject([{ level: 'closed', line, path: 'spec.rules[0].exclude.roles' }])
  expect(text).toContain(`source.yaml:${line}:9: closed:`)
  expect(parseAllDocuments(text)).toHaveLength(1)
})

test.each([
  ['reg.example/web', 'reg.example/web:*'],
  ['reg.example/*/web', 'reg.example/*/web:*'],
])("Kyverno's pattern %s, which has no tag, becomes %s", async (pattern, glob) => {
  const { code, text } = await migrated([clusterPolicy({ imageReferences: [pattern] })])
  expect(code).toBe(1)
  expect(text).toContain(`glob: ${glob}\n`)
})

test("policy-controller's glob without a tag becomes one that loads", async () => {
  const authorities = [{ static: { action: 'fail' } }]
  const { text } = await migrated([imagePolicy('reg.example/web', { authorities })])
  expect(text).toContain('glob: reg.example/web*\n')
})
