import { expect, test } from 'vitest'
import { createMutateApp } from '#functions/mutate.ts'
import { rehearse } from '#functions/runtimes/lambda/provisioned/rehearse.ts'
import { createStandIns, IMAGES } from '#functions/runtimes/lambda/provisioned/stand-ins.ts'
import { createThrowaway } from '#functions/runtimes/warm-up.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { pod } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createPlatform, SIGNED, VALIDATE } from './provisioned-setup.ts'

useHeldTimers()

const MUTATE = { mutate: createMutateApp }
test.each(IMAGES)('the stand-ins have a signature of %s that verifies', async (image) => {
  const phases = { ...MUTATE, ...VALIDATE }
  const send = createThrowaway(
    await deploymentOf([SIGNED]),
    createPlatform().platform,
    phases,
    createStandIns(),
  )
  const [{ value }] = JSON.parse(
    atob(JSON.parse((await send('ivpol/mutate', pod(image))).body).response.patch),
  )
  const { response } = JSON.parse((await send('ivpol/validate', pod(value))).body)
  expect(response.allowed).toBe(true)
})

test.each([
  ['mutate pins and seals the Pod', MUTATE, { patchType: 'JSONPatch' }],
  ['validate admits it by the seal', VALIDATE, {}],
])('in the rehearsal %s, and no real port is reached', async (_, phases, more) => {
  const { platform, reached } = createPlatform()
  const deployment = await deploymentOf([SIGNED], {
    outcomes: { key: { kms: 'awskms:///alias/seal' }, onMissing: 'deny' },
    kms: { region: 'eu-west-1' },
  })
  const reply = await rehearse(deployment, platform, phases)
  const { response } = JSON.parse(reply!.body)
  expect(response).toMatchObject({ allowed: true, ...more })
  expect([response.warnings, reached]).toEqual([undefined, []])
})
