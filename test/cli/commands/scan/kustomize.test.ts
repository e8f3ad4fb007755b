import { chmodSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { repositoryWith } from './kustomizations.ts'
import {
  LOADERS,
  testFailures,
  testFields,
  testLinks,
  testPaths,
  testResources,
} from './kustomize-guard.ts'
import { PATCHED, UNKNOWN } from './kustomize-setup.ts'

describe('the guard', () => {
  testPaths(LOADERS.slice(0, 1))

  testResources([
    ['https://a.invalid/a.yaml', 'is remote'],
    ['https://me:hunter2@a.invalid/a.yaml', '//(hidden)@a.invalid/a.yaml'],
    ['/a.yaml', 'is an absolute path'],
    ['../.git/config', 'is in .git'],
  ])

  testFields([
    ['an unknown field', 'imports: [a]', 'unknown field "imports"'],
    ['a plugin', 'generators: ["{ apiVersion: a/v1, kind: ksops }"]', 'plugins are not run'],
  ])

  testLinks([['a file', 'resources: [link]', 'a.txt']])
})

describe('the tool', () => {
  test.each([
    ['a relative folder', () => 'bin'],
    ['a folder of the repository', (absolute: string) => absolute],
  ])('is not taken from %s', async (_, toPath) => {
    const repository = repositoryWith({ ...PATCHED, 'bin/kustomize': '#!/bin/sh\n' })
    chmodSync(repository.at('bin/kustomize'), 0o755)
    const { objects, said } = await repository.judge('app --render', toPath(repository.at('bin')))
    expect(objects).toEqual([UNKNOWN])
    expect(said).toContain('neither kustomize nor kubectl')
  })

  testFailures([
    ['looks for a token', 'echo "token=$TOKEN." >&2; exit 1', 'kustomize failed: token=.'],
    [
      "quotes a generator's literals",
      'echo "literal sources [a=hunter2 b]: invalid literal source b, expected key=value" >&2; exit 1',
      'kustomize failed: literal sources (hidden), expected key=value',
    ],
    [
      "quotes a Secret's patch",
      `echo 'with config: \`\nkind: Secret\n\`: from [patch: "kind: Secret"]' >&2; exit 1`,
      'kustomize failed: with config: `(hidden)`: from [patch: "(hidden)"]',
    ],
  ])
})
