import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { scratch } from '#test/cli/commands/simulate/scratch.ts'
import { manifest, yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'

test('the playground starts with folders, standard input and UTF-16', async () => {
  const named = (name: string) => yamlOf(manifest('v1', 'ConfigMap', name))
  const { run, read } = scratch({
    'held/a/b.yaml': named('from-folder'),
    'held/values.yaml': 'a: 1',
  })
  const input = Readable.from([Buffer.from(`\ufeff${named('from-pipe')}`, 'utf16le')])
  const { code, said } = await run('playground -f - --existing @held --out @page', { input })
  expect([code, said]).toEqual([0, expect.stringContaining('not manifests: held/values.yaml')])
  expect(read('page').match(/name: from-\w+/g)).toEqual(['name: from-pipe', 'name: from-folder'])
})

test("the playground's file has no value of a Secret, and the command says so", async () => {
  const secret = { ...manifest('v1', 'Secret', 'db'), stringData: { password: 'made-up-7f3a' } }
  const { run, read } = scratch({ secret: [secret] })
  const { code, said } = await run('playground -f @secret --out @page')
  expect([code, said]).toEqual([0, expect.stringContaining('the page has placeholders')])
  expect(read('page')).toContain('password: (hidden-1)')
  expect(read('page')).not.toContain('made-up-7f3a')
})
