import { existsSync, readFileSync, truncateSync } from 'node:fs'
import { describe, expect, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { MAX_DOCUMENT_CHARS, MAX_EXPORT_BYTES } from '#shared/limits/inputs.ts'
import { folderWith, piped } from '#test/cli/commands/scan/folder.ts'
import { gadgets, withSpec } from '#test/shared/tools/apiserver/kinds/definition.ts'
import { kinds, oldPolicy } from './validate/setup.ts'

const FLAGS = '--validate --kyverno-version=1.18'
const SIZED = oldPolicy({ pattern: { spec: { size: '<4' } } }, { match: kinds('Gadget') })
const BY_ROLE = oldPolicy({ deny: {} }, { exclude: { roles: ['admin'] } }, {}, { name: 'by-role' })
const GADGETS = gadgets(withSpec({ type: 'object', properties: { size: { type: 'integer' } } }))

/** In the order of kubectl, which writes the kind after the items. */
const listOf = (items: unknown[]) => ({ apiVersion: 'v1', items, kind: 'List' })
const toYaml = (value: object) =>
  stringify(value, { indentSeq: false, aliasDuplicateObjects: false, lineWidth: 0 })
const toJson = (value: object) => JSON.stringify(value, null, 4)

/** Definitions that are too large together to be parsed as one document. */
const LARGE = Array.from({ length: 9 }, (_, index) => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  spec: { names: { kind: `Other${index}` }, description: 'x'.repeat(MAX_DOCUMENT_CHARS / 8) },
}))

describe.each([
  ['json', toJson],
  ['yaml', toYaml],
])('a large export in %s', (extension, format) => {
  const text = format(listOf([...LARGE, GADGETS, SIZED, BY_ROLE]))
  const file = `old/all.${extension}`

  test.each([
    ['a file', file, file],
    ['a folder', 'old', file],
    ['standard input', '-', 'STDIN'],
  ])('is read from %s, and a note has its line', async (_, typed, shown) => {
    const { run } = folderWith({ [file]: text })
    const { out } = await run(`migrate ${typed} ${FLAGS} -o json`, piped(text))
    const line = text.split('\n').findIndex((each) => /roles"?:/.test(each)) + 1
    expect(JSON.parse(out)).toMatchObject({
      policies: [{ name: 'old' }],
      notes: [{ file: shown, line, path: 'items[11].spec.rules[0].exclude.roles' }],
    })
    // Without the type from its definition, the size could also be a string.
    expect(readFileSync('migrated/policies/old.yaml', 'utf8')).not.toContain('quantity')
  })
})

test.each([
  ['a List that was cut off', toYaml(listOf([SIZED])).replace(/kind: List\n$/, ''), 'cut off'],
  ['JSON that was cut off', toJson(listOf([SIZED])).slice(0, -30), 'flow map|JSON|end'],
  ['an empty file of a failed export', '', 'is empty'],
  ['a List without items', 'apiVersion: v1\nkind: List\n', 'a List has items'],
  ['an item that is no object', toYaml(listOf(['text'])), 'an item must be an object'],
])('%s is omitted, and the rest is migrated', async (_, text, message) => {
  const { run } = folderWith({ 'old/a.yaml': text, 'old/b.yaml': toYaml(listOf([SIZED, GADGETS])) })
  const { code, out } = await run(`migrate old ${FLAGS} -o json`)
  const { policies, notes } = JSON.parse(out)
  expect([code, policies.length]).toEqual([1, 1])
  expect(notes[0]).toMatchObject({ file: 'old/a.yaml', message: expect.stringMatching(message) })
})

test('the items after a broken one are read, and keep their numbers', async () => {
  const text = toYaml(listOf([{ a: 'broken' }, BY_ROLE])).replace('broken', 'b: c')
  const { out } = await folderWith({ 'a.yaml': text }).run(`migrate a.yaml ${FLAGS} -o json`)
  expect(JSON.parse(out).notes).toMatchObject([
    { line: 3 },
    { path: 'items[1].spec.rules[0].exclude.roles' },
  ])
})

test('a file past the limit is refused with the limit, and nothing is written', async () => {
  const { run } = folderWith({ 'old/a.yaml': toYaml(SIZED), 'old/definitions.json': '{' })
  truncateSync('old/definitions.json', MAX_EXPORT_BYTES + 1)
  const { code, err } = await run(`migrate old ${FLAGS}`)
  expect([code, existsSync('migrated')]).toEqual([2, false])
  expect(err).toContain('cannot read old/definitions.json: it has more than 500 MiB')
})

test('an empty pipe beside other input is refused, since its command has failed', async () => {
  const { run } = folderWith({ 'a.yaml': toYaml(SIZED) })
  expect(await run(`migrate - a.yaml ${FLAGS}`, piped(''))).toMatchObject({
    code: 2,
    err: expect.stringContaining('STDIN is empty'),
  })
})

describe('progress', () => {
  const FILES = { 'a.yaml': toYaml(listOf([SIZED, GADGETS])) }

  test.each([
    ['a short run shows none', 0, /^$/],
    ['a long run shows each step', 10_000, /^reading: .*translating: 1 of 2 objects\nchecking: /s],
  ])('%s, and its JSON stays valid', async (_, stepMs, shown) => {
    let calls = 0
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => stepMs * calls++)
    const { out, err } = await folderWith(FILES).run(`migrate a.yaml ${FLAGS} -o json`)
    clock.mockRestore()
    expect(err).toMatch(shown)
    expect(JSON.parse(out).complete).toBe(true)
  })

  test('an interrupted run writes nothing, and clears the line of a terminal', async () => {
    const lines: string[] = []
    const io = { signal: AbortSignal.abort(), status: (line: string) => lines.push(line) }
    const { code, err } = await folderWith(FILES).run(`migrate a.yaml ${FLAGS}`, io)
    expect([code, err, lines]).toEqual([2, 'countersign migrate: interrupted\n', ['']])
    expect(existsSync('migrated')).toBe(false)
  })
})
