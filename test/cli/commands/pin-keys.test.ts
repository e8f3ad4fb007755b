import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { pinKeys } from '#cli/common/pin-keys.ts'
import { type KmsEmulator, startKms } from '#cli/emulators/kms/server.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createAwsKms } from '#functions/adapters/kms/aws.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { formatDeployment, parseDeployment } from '#shared/deployment/embedded.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { KmsPort } from '#shared/ports.ts'
import { ask } from '#test/fakes/ask.ts'
import { MemoryKeys } from '#test/fakes/cloud-keys.ts'
import { pod, review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { ENV, TOKEN } from '../../contract/deploy.ts'
import { createUnbuiltWorld, type UnbuiltWorld } from '../../contract/world.ts'

useHeldTimers()

const NOW = Date.parse('2027-01-01T00:00:00Z')
const now = () => NOW
const cloud = new MemoryKeys()
const credentials = { accessKeyId: 'AKIDEXAMPLE', secretAccessKey: 'example' }

/** A KMS that answers nothing about public keys. */
function withoutKeys(kms: KmsPort): KmsPort {
  const away = () =>
    Promise.reject(new AdmissionError('KMS_UNAVAILABLE', 'KMS GetPublicKey: no answer'))
  return { ...kms, getPublicKey: away, generateMac: (...call) => kms.generateMac(...call) }
}

describe('build --pin-keys', () => {
  let emulator: KmsEmulator
  let world: UnbuiltWorld
  let kms: KmsPort
  beforeAll(async () => {
    emulator = await startKms()
    world = await createUnbuiltWorld(emulator)
    kms = createAwsKms({ callTimeoutMs: 20_000, credentials })
  }, 120_000)
  afterAll(async () => {
    await world?.close()
    await emulator?.close()
  })

  const validate = async (deployment: Deployment, image: string) => {
    const platform = { env: ENV, log: () => undefined, hash: nodeHash, kms: withoutKeys(kms) }
    const app = createApp(deployment, { ...platform, maxBodyBytes: MAX_BODY_BYTES }, ALL_PHASES)
    const answer = await ask(app, `/v1/prod/${TOKEN}/ivpol/validate`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(review({ object: pod(image) })),
    })
    return ((await answer.json()) as { response: { allowed: boolean } }).response
  }

  test('verifies with keys that nobody is asked for', async () => {
    const pinned = await pinKeys(world.deployment, { kms, cloud, now })
    expect(pinned.config.kms.pinned).toEqual({
      fetchedAt: '2027-01-01T00:00:00.000Z',
      keys: [
        expect.objectContaining({
          keyId: 'alias/release',
          region: 'eu-central-1',
          endpoint: emulator.url,
          keySpec: 'ECC_NIST_P256',
          keyUsage: 'SIGN_VERIFY',
        }),
      ],
    })
    const embedded = parseDeployment(formatDeployment(pinned))
    expect(await validate(embedded, world.images.signed)).toMatchObject({ allowed: true })
    expect(await validate(embedded, world.images.unsigned)).toMatchObject({ allowed: false })
    expect(embedded.hash).not.toBe(world.deployment.hash)
  })

  test('without it the same deployment cannot tell', async () => {
    expect(await validate(world.deployment, world.images.signed)).toMatchObject({ allowed: false })
  })

  test('is refused where KMS is to be asked about every signature', async () => {
    const { config, ...rest } = world.deployment
    const remote = { ...rest, config: { ...config, kms: { ...config.kms, verifyRemotely: true } } }
    await expect(pinKeys(remote, { kms, cloud, now })).rejects.toMatchObject({
      code: 'CONFIG_INVALID',
    })
  })

  test.each([
    { name: 'KMS refuses', code: 'KMS_REFUSED' },
    { name: 'KMS does not answer', code: 'KMS_UNAVAILABLE' },
  ] as const)('builds nothing where $name', async ({ code }) => {
    const failing: KmsPort = {
      ...withoutKeys(kms),
      getPublicKey: () => Promise.reject(new AdmissionError(code, 'no key')),
    }
    await expect(pinKeys(world.deployment, { kms: failing, cloud, now })).rejects.toMatchObject({
      code,
      errors: [{ message: 'no key' }],
    })
  })

  test('builds nothing around a key that cannot verify', async () => {
    const sealing: KmsPort = {
      ...kms,
      getPublicKey: async (key, signal) => ({
        ...(await kms.getPublicKey(key, signal)),
        keyUsage: 'KEY_AGREEMENT',
      }),
    }
    await expect(pinKeys(world.deployment, { kms: sealing, cloud, now })).rejects.toMatchObject({
      code: 'KEY_INVALID',
    })
  })
})
