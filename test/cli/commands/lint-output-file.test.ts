import { expect, test } from 'vitest'
import { scratch } from './simulate/scratch.ts'

const FILES = { 'a.yaml': 'apiVersion: policies.kyverno.io/v1\nkind: ImageValidatingPolicy\n' }

test('lint --output-file holds what would be printed, and the exit code stays', async () => {
  const { run, read } = scratch(FILES)
  const printed = await run('lint @a.yaml -o sarif')
  expect(await run('lint @a.yaml -o sarif --output-file @out')).toMatchObject({ code: 1, out: '' })
  expect(read('out')).toBe(printed.out)
})

test('lint --output-file does not replace what is linted', async () => {
  const { run, read } = scratch(FILES)
  expect((await run('lint @a.yaml --output-file @a.yaml')).said).toContain('it is also an input')
  expect(read('a.yaml')).toBe(FILES['a.yaml'])
})
