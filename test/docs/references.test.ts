import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { ROOT } from '#test/architecture/imports.ts'
import { COMMAND_LINE_ONLY, LAYERS } from '#test/architecture/layers.ts'
import { deadReferences } from './references.ts'

describe('references', () => {
  test.each([
    ['a link to a section', 'docs/a.md', '[x](b.md#the-seal)', []],
    ['a link to a missing page', 'docs/a.md', '[x](c.md)', ['c.md']],
    ['a link to a missing section', 'docs/a.md', '[x](b.md#keys)', ['b.md#keys']],
    ['a link from the wrong folder', 'README.md', '[x](b.md)', ['b.md']],
    ['a public address', 'shared/a.ts', '// https://example.com/spec.md', []],
    ['a comment that cites a note', 'shared/a.ts', '/** See notes/x.md 4.2. */', ['notes/x.md']],
    ['a section of nothing', 'shared/a.ts', '// As there (specs 3.9)', ['specs 3.9']],
    ['a message that names a missing page', 'shared/a.ts', "say('see docs/c.md')", ['docs/c.md']],
    ['a source file that has moved', 'shared/a.ts', '// Made by `load.ts`.', ['load.ts']],
    ['a folder that has moved', 'docs/a.md', 'In `shared/old/`.', ['shared/old/']],
  ])('%s is judged rightly', (_, file, text, dead) => {
    const small = new Map([
      [file, text],
      ['docs/b.md', '## The `seal`'],
    ])
    expect(deadReferences(file, small)).toEqual(dead)
  })
})

describe('the page about the architecture', () => {
  const page = readFileSync(path.join(ROOT, 'docs/development/architecture.md'), 'utf8')

  test.each(Object.entries(LAYERS))('has the direction that is enforced in %s', (folder, order) => {
    expect(page.replace(/ +/g, ' ')).toContain(`\n${folder} ${order}\n`)
  })

  test('marks the folders that no function reaches', () => {
    const marked = [...page.matchAll(/^ *([\w-]+)\/ +○/gm)].map(([, name]) => name)
    expect(marked.sort()).toEqual(COMMAND_LINE_ONLY.map((folder) => path.basename(folder)).sort())
  })
})
