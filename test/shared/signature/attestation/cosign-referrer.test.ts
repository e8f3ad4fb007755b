import { afterAll, beforeAll, expect, test } from 'vitest'
import { fromUtf8 } from '#shared/bytes.ts'
import { IN_TOTO } from '#shared/signature/dsse.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { PROVENANCE, pushSignedReferrer } from '#test/fakes/signed-referrer.ts'
import { openStage, type Stage } from '../setup.ts'
import { ours, theirs, verifyScans } from './setup.ts'

let stage: Stage
beforeAll(async () => {
  stage = await openStage({ referrersApi: false })
})
afterAll(() => stage.close())

const attestation = { name: 'a', referrer: IN_TOTO }

test('a referrer that cosign has signed gives its layer, also without the referrers API', async () => {
  const image = await stage.image()
  await pushSignedReferrer(stage.target, image.descriptor, { by: [ours] })
  const found = await verifyScans(stage, image, { attestation })
  expect(found.status === 'verified' && fromUtf8(found.payload.bytes!)).toContain(PROVENANCE)
})

test.each([
  { name: 'verified if each platform is', by: ours, status: 'verified' },
  { name: 'rejected if one platform is', by: theirs, status: 'rejected' },
  { name: 'inconclusive if one platform is', by: ours, isDown: true, status: 'inconclusive' },
])('an index is $name', async ({ name, by, isDown, status }) => {
  const { index, platforms } = await pushMultiArchImage(stage.target, { text: name })
  await pushSignedReferrer(stage.target, platforms.amd64, { by: [ours] })
  const { digest } = await pushSignedReferrer(stage.target, platforms.arm64, { by: [by] })
  if (isDown) stage.registry.failures.add({ kind: 'status', status: 400 }, { on: RegExp(digest) })
  const found = await verifyScans(stage, { descriptor: index, reference: 'app' }, { attestation })
  expect(found.status).toBe(status)
})
