import { describe, expect, test } from 'vitest'
import { parseAsKubectl } from '#cli/files/yaml.ts'
import { stringifyJson } from '#shared/json.ts'
import { readDocuments } from '#shared/policy/document/read.ts'
import { parsePart } from '#shared/yaml/document.ts'
import { parseYaml } from '#shared/yaml.ts'
import { ENTRIES, LAYOUTS, REFUSED, TOLERATED, toManifest } from './scalar-table.ts'

const readManifest = (text: string) => parsePart({ text, line: 1, column: 1, syntax: 'yaml' })

describe('every caller reads YAML as kubectl does', () => {
  test.each([...ENTRIES, ...LAYOUTS])('%j', (entry, spec) => {
    const text = toManifest(entry)
    const rounded = JSON.parse(stringifyJson(spec))
    expect(parseYaml(text)[0]).toHaveProperty('spec', spec)
    expect(parseAsKubectl(text)[0]).toHaveProperty('spec', rounded)
    expect(readManifest(text)).toHaveProperty('value.spec', spec)
    expect(readDocuments(text)).toHaveProperty('documents.0.value.spec', rounded)
  })

  test.each(REFUSED)('%j is refused', (entry, message) => {
    const text = toManifest(entry)
    expect(() => parseYaml(text)).toThrow(message)
    expect(readManifest(text)).toMatchObject({ errors: [{ message }] })
    expect(readDocuments(text)).toMatchObject({ errors: [{ message }] })
  })
})

describe('a policy file', () => {
  test.each(TOLERATED)('may have %j, which a manifest may not', (entry, message, spec) => {
    const text = toManifest(entry)
    expect(readDocuments(text)).toHaveProperty('documents.0.value.spec', spec)
    expect(readManifest(text)).toHaveProperty('errors.0.message', expect.stringContaining(message))
  })

  const TEXT = 'a: "b\nc"\nd: e\n'
  test.each([
    ['dashes on top', `---\n${TEXT}`, 4],
    ['a byte order mark and the line ends of Windows', `\ufeff${TEXT.replaceAll('\n', '\r\n')}`, 3],
    ['no last line end', TEXT.trimEnd(), 3],
    ['a directive', `%YAML 1.2\n---\n${TEXT}`, 5],
    ['a broken document before it', `x: "\n--- # c\n${TEXT}...\n`, 5],
    ['JSON on the line of the dashes', '--- {"a": "b c",\n"d": "e"}', 2],
  ])('reads the same with %s', (_, text, line) => {
    const { documents } = readDocuments(text)
    expect(documents.map(({ value }) => value)).toEqual([{ a: 'b c', d: 'e' }])
    expect(documents[0]?.place(['d']).line).toBe(line)
  })

  test.each([
    ['lists', '- '.repeat(600)],
    ['keys', '? '.repeat(600)],
    ['pairs in brackets', '[a: '.repeat(300)],
    [
      'aliases',
      `a: &a ${'['.repeat(300)}${']'.repeat(300)}\nb: ${'['.repeat(300)}*a${']'.repeat(300)}`,
    ],
  ])('cannot nest %s without end', (_, text) => {
    expect(readDocuments(text).errors).toMatchObject([{ message: 'nested deeper than 500' }])
  })
})
