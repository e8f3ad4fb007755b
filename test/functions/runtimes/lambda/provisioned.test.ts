import { expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { prepareProvisioned } from '#functions/runtimes/lambda/provisioned/prepare.ts'
import { rehearse } from '#functions/runtimes/lambda/provisioned/rehearse.ts'
import { createStandIns, IMAGES } from '#functions/runtimes/lambda/provisioned/stand-ins.ts'
import { createThrowaway } from '#functions/runtimes/warm-up.ts'
import { createValidateApp } from '#functions/validate.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { pod, review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { configWith, newKey } from '#test/functions/policy-bundle/setup.ts'
import { testVariants } from '#test/runner/variants.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'

useHeldTimers()

const SIGNED = policyDocument({
  attestors: [
    keyAttestor('release', { kms: 'awskms:///arn:aws:kms:eu-west-1:111122223333:alias/a' }),
  ],
  validations: [
    {
      expression:
        'images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)',
    },
  ],
})
const MUTATE = { mutate: createMutateApp }
const VALIDATE = { validate: createValidateApp }

function createPlatform() {
  const reached: string[] = []
  const reach = (name: string) => () => Promise.reject(new Error(String(reached.push(name))))
  const platform: Platform = {
    env: ENV,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: 100_000,
    fetch: reach('fetch'),
    kms: { getPublicKey: reach('key'), verify: reach('verify'), generateMac: reach('seal') },
  }
  return { platform, reached }
}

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

testVariants([
  ['without a policy bundle', {}],
  [
    'with a policy bundle, which it leaves to the first review',
    { policyBundle: configWith({ url: 'https://store.example/a' }, newKey()).policyBundle },
  ],
])('init reads the key, and trusts no stand-in afterwards, %s', async (_, more) => {
  const { platform, reached } = createPlatform()
  const built = await deploymentOf([SIGNED])
  const deployment = { ...built, config: { ...built.config, ...more } } as typeof built
  const app = createApp(deployment, platform, VALIDATE)
  await prepareProvisioned({ app, renewing: app, deployment, platform, phases: VALIDATE })
  expect(reached).toEqual(['key'])
  expect(app.getInstance?.() === undefined).toBe('policyBundle' in more)
  const url = `https://a/v1/prod/${TOKEN}/ivpol/validate`
  const headers = new Map([['content-type', 'application/json']])
  const body = JSON.stringify(review({ object: pod(IMAGES[0]!) }))
  const reply = await app.fetch({ method: 'POST', url, headers }, { body })
  expect(JSON.parse(reply.body).response.allowed).toBe(false)
})
