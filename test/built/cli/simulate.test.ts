import { expect, test } from 'vitest'
import { signedProject } from '#test/cli/commands/simulate/signed-project.ts'

test('built bundles answer with the policies built in, and are left as they are', async () => {
  const { run, simulate, read, write, registry, digest } = await signedProject()
  expect(await run('build --config @config --out @dist')).toMatchObject({ code: 0 })
  write('policies/signed.yaml', '')
  const entry = read('dist/lambda/mutate/index.mjs')

  const signed = await simulate('-f @signed --bundles @dist')
  expect(signed).toMatchObject({ code: 0, out: expect.stringContaining(`@${digest}`) })
  expect(signed.said).toContain('s, bundle')
  const unsigned = await simulate('-f @unsigned --bundles @dist')
  expect(unsigned).toMatchObject({ code: 1, said: expect.stringContaining('not signed by') })
  expect(read('dist/lambda/mutate/index.mjs')).toBe(entry)
  expect(JSON.stringify(registry.requests)).not.toContain('/events')
})
