import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { imagePolicy, signedProject } from '../simulate/signed-project.ts'

const ADVICE = 'set outcomes.onMissing to verify'

test('a block list under onMissing: deny is refused, and the advice admits only unlisted images', async () => {
  const { run, simulate, read, write } = await signedProject()
  const lint = () => run('lint --config @config')
  const admit = async (pod: string) => (await simulate(`-f @${pod} --config @config`)).code
  expect((await lint()).said).not.toContain(ADVICE)

  const unlisted = 'images.containers.all(i, verifyImageSignatures(i, [attestors.unused]) == 0)'
  write('policies/signed.yaml', [imagePolicy('signed-images', unlisted, { mutateDigest: true })])
  expect((await lint()).out).toMatch(new RegExp(`error: .*attestors\\[0\\].*${ADVICE}`, 'm'))
  expect(await admit('unsigned')).toBe(2)

  write('config', read('config').replace('deny', 'verify'))
  expect((await lint()).said).not.toContain(ADVICE)
  expect([await admit('unsigned'), await admit('signed')]).toEqual([0, 1])
})

test.each([
  ['an exact count of two attestors is refused', '[attestors.unused, attestors.next]) == 1', true],
  ['the advised form loads', '[attestors.unused, attestors.next]) > 0', false],
  ['an exact count of one attestor loads', '[attestors.unused]) == 1', false],
])('under onMissing: deny, %s', async (_, count, isRefused) => {
  const { run, simulate, read, write } = await signedProject()
  const isAdmitted = async (pod: string) =>
    (await simulate(`-f @${pod} --config @config`)).code === 0
  const expression = `images.containers.all(i, verifyImageSignatures(i, ${count})`
  const policy = imagePolicy('signed-images', expression, { mutateDigest: true })
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const key = { data: publicKey.export({ type: 'spki', format: 'pem' }) }
  Object(policy).spec.attestors.push({
    name: 'next',
    cosign: { key, ctlog: { insecureIgnoreTlog: true } },
  })
  write('policies/signed.yaml', [policy])
  expect((await run('lint --config @config')).out.includes(ADVICE)).toBe(isRefused)
  expect([await isAdmitted('signed'), await isAdmitted('unsigned')]).toEqual([!isRefused, false])

  write('config', read('config').replace('deny', 'verify'))
  expect((await run('lint --config @config')).said).not.toContain(ADVICE)
  expect([await isAdmitted('signed'), await isAdmitted('unsigned')]).toEqual([true, false])
})
