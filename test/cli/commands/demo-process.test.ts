import { afterEach, expect, test, vi } from 'vitest'
import { patchProcess } from '#cli/common/local/lambda-process.ts'

afterEach(() => vi.unstubAllEnvs())

test("bundles get the demo's variables in the place of the user's, who gets them back", () => {
  vi.stubEnv('DEMO_REPLACED', 'mine')
  vi.stubEnv('DEMO_UNSET', 'mine')
  const env = { DEMO_REPLACED: 'demo', DEMO_UNSET: undefined, DEMO_ADDED: 'demo' }
  const values = () => Object.keys(env).map((name) => process.env[name])
  const patched = patchProcess(env)
  expect(values()).toEqual(['demo', undefined, 'demo'])
  patched.restore()
  expect(values()).toEqual(['mine', 'mine', undefined])
})

test('the log of a bundle has what it writes, and nothing that others write meanwhile', async () => {
  const { write } = process.stdout
  const patched = patchProcess({})
  const lines: string[] = []
  const running = patched.run(
    (line) => lines.push(line),
    () => Promise.resolve().then(() => process.stdout.write('of the bundle')),
  )
  process.stdout.write('')
  await running
  patched.restore()
  expect(lines).toEqual(['of the bundle'])
  expect(process.stdout.write).toBe(write)
})
