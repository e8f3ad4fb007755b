import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { folderWith } from './folder.ts'

const FILES = { 'a.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n' }

test.each([
  ['-o junit', /^<\?xml/],
  ['-o junit=other.xml -o json', /^\{/],
  ['', /^[^<{]/],
])('with `%s`, --output-file gets the report that would be printed', async (flags, start) => {
  await folderWith(FILES).scan(`a.yaml --output-file report ${flags}`.trim())
  expect(readFileSync('report', 'utf8')).toMatch(start)
})

test.each([
  ['two reports', '-o json -o junit --output-file report', 'holds one report'],
  ['an input', '--output-file a.yaml', 'a.yaml'],
])('--output-file is refused for %s', async (_, flags, says) => {
  const { code, err } = await folderWith(FILES).scan(`a.yaml ${flags}`)
  expect([code, err]).toEqual([2, expect.stringContaining(says)])
  expect(readFileSync('a.yaml', 'utf8')).toBe(FILES['a.yaml'])
})
