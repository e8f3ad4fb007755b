import { expect, test } from 'vitest'
import { imagePolicy, signedProject } from '../simulate/signed-project.ts'

const ADVICE = 'set outcomes.onMissing to verify'

test('a block list under onMissing: deny gets a note, whose advice admits only unlisted images', async () => {
  const { run, simulate, read, write } = await signedProject()
  const lint = () => run('lint --config @config')
  const admit = async (pod: string) => (await simulate(`-f @${pod} --config @config`)).code
  write('config', `${read('config')}\ndefaults: '0.8'\n`)
  expect((await lint()).said).not.toContain(ADVICE)

  const unlisted = 'images.containers.all(i, verifyImageSignatures(i, [attestors.unused]) == 0)'
  write('policies/signed.yaml', [imagePolicy('signed-images', unlisted, { mutateDigest: true })])
  expect((await lint()).err).toMatch(new RegExp(`^note: .*attestors\\[0\\].*${ADVICE}`, 'm'))
  expect(await admit('unsigned')).toBe(1)

  write('config', read('config').replace('deny', 'verify'))
  expect((await lint()).said).not.toContain(ADVICE)
  expect([await admit('unsigned'), await admit('signed')]).toEqual([0, 1])
})
