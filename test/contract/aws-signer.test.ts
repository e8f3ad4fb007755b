import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import {
  ACCOUNT,
  bySigner,
  JOB_ATTRIBUTE,
  notaryPolicy,
  PROFILE,
  PROFILE_ATTRIBUTE,
  pushWithEnvelopes,
  startAwsSigner,
} from '#test/fakes/aws-signer.ts'
import { pod } from '#test/fakes/review.ts'
import { deploymentOf, type Served, serve } from './deploy.ts'
import { opened, TARGETS, validate } from './targets.ts'

const jobOf = (name: string) => `${ACCOUNT}:/signing-jobs/${name}`

const SAID = [
  ['good', 'admitted'],
  ['revoked', 'not signed'],
  ['foreign', 'not signed'],
  ['refused', 'answered 403 AccessDeniedException: allow signer:GetRevocationStatus'],
  ['empty', 'the response has no list of revoked entities'],
] as const

const images = new Map<string, string>()
let world: Served
beforeAll(async () => {
  const [registry, signer] = await Promise.all([startRegistry(), startAwsSigner()])
  signer.revoked.add(jobOf('revoked'))
  signer.failures.set(jobOf('refused'), { status: 403, errorType: 'AccessDeniedException' })
  signer.failures.set(jobOf('empty'), { status: 200, body: '' })
  for (const [name] of SAID) {
    const profile = name === 'foreign' ? { [PROFILE_ATTRIBUTE]: `${PROFILE}2/Ab3dEf7hIj` } : {}
    const envelope = bySigner({ [JOB_ATTRIBUTE]: jobOf(name), ...profile })
    images.set(name, await pushWithEnvelopes(registry, name, envelope))
  }
  const served = await serve(
    await deploymentOf([notaryPolicy()], { registries: { plainHttp: [registry.host] } }),
  )
  const close = async () => {
    await Promise.all([registry.close(), signer.close(), served.close()])
  }
  world = { ...served, env: signer.env, close }
})
afterAll(() => world?.close())

describe.each(Object.entries(TARGETS))('signatures of AWS Signer: %s', (_, open) => {
  const target = opened(() => open(world))

  test.each(SAID)('the image %s gives: %s', async (image, said) => {
    expect(await validate(target(), 'signed', pod(images.get(image) ?? ''))).toContain(said)
  })
})
