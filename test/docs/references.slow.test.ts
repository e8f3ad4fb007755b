import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'
import { deadReferences } from './references.ts'

const FOLDERS = ['.ci', 'cli', 'docs', 'examples', 'functions', 'infra', 'shared', 'test']
const AT_ROOT = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'LICENSE',
  'serverless.yml',
  'package.json',
]
/** What programs wrote. `data` is that of earlier releases. */
const GENERATED = /^(node_modules|data|cdk\.out|dist|package-lock\.json|\..+)$/

function filesIn(folder: string): string[] {
  return readdirSync(path.join(ROOT, folder), { withFileTypes: true })
    .filter(({ name }) => !GENERATED.test(name))
    .flatMap((entry) => {
      const file = `${folder}/${entry.name}`
      return entry.isDirectory() ? filesIn(file) : [file]
    })
}

const project = new Map(
  [
    ...AT_ROOT,
    ...FOLDERS.filter((folder) => existsSync(path.join(ROOT, folder))).flatMap(filesIn),
  ].map((file) => [file, readFileSync(path.join(ROOT, file), 'utf8')]),
)

describe('references', () => {
  test('every link, page, section and source file that the project names is in it', () => {
    const dead = [...project.keys()].flatMap((file) =>
      deadReferences(file, project).map((to) => `${file} → ${to}`),
    )
    expect(dead).toEqual([])
  })
})
