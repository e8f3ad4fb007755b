import { expect, test } from 'vitest'
import { createAwsSigner } from '#functions/adapters/aws/signer.ts'
import { bySigner, JOB, PROFILE, PROFILE_ATTRIBUTE, VERSION } from '#test/fakes/aws-signer.ts'
import type { EnvelopeOptions } from '#test/fakes/notary.ts'
import { callFor, podWith, requestFor } from '#test/fakes/world.ts'
import { OUTAGE, push, signer, useSigner, world } from './aws-signer-setup.ts'
import { arrange, createSignerEngine } from './signer-cases.ts'

useSigner()

const NOT_YET = 'ECR managed signing may still be in progress'
test.each<[string, EnvelopeOptions[], boolean]>([
  ['no signature', [], true],
  [
    "only another profile's signature",
    [bySigner({ [PROFILE_ATTRIBUTE]: `${PROFILE}2/Ab3dEf7hIj` })],
    true,
  ],
  ['a revoked signature', [bySigner()], false],
])('whether the denial for %s suggests waiting: $2', async (_, signatures, isSuggested) => {
  arrange(signer, { revoked: JOB })
  const engine = await createSignerEngine(world, signer)
  const { status } = await engine.validate(
    requestFor(podWith([await push(...signatures)])),
    callFor(),
  )
  expect(status?.message.includes(NOT_YET)).toBe(isSuggested)
})

test.each([
  ['us-east-1', 'allow signer:GetRevocationStatus'],
  ['', 'allow signer:GetRevocationStatus'],
  ['us-gov-west-1', 'credentials for us-gov-west-1 are not valid in that AWS partition'],
  ['cn-north-1', 'credentials for cn-north-1 are not valid in that AWS partition'],
])('a refused caller in the region %j is told: %s', async (AWS_REGION, says) => {
  arrange(signer, { failure: OUTAGE })
  const ask = createAwsSigner({ env: { ...signer.env, AWS_REGION } }, Date.now)
  const job = { profileVersionArn: VERSION, jobArn: JOB, signedAt: 0, certificateHashes: ['a'] }
  await expect(ask({ region: 'eu-west-1', ...job }, new AbortController().signal)).rejects.toThrow(
    says,
  )
})
