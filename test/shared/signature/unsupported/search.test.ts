import { describe, expect, test } from 'vitest'
import { witnessed } from '#cli/emulators/publish/evidence.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { createCertificateAttestor } from '#shared/signature/sigstore/attestor.ts'
import { pemOf } from '#test/fakes/pki.ts'
import { SigstoreWorld } from '#test/fakes/sigstore.ts'
import { FORMS } from './cosign-forms.ts'
import { attachLater, attestor, other, own, REJECTED, SCAN, verify } from './search-fixtures.ts'
import { BY_CA, notSupported, root, stage, store, useRegistry } from './setup.ts'

useRegistry()

const laterBundle = FORMS[0]!
describe('a signature in a form that is not supported', () => {
  test("is inconclusive if it is by the attestor's key, and rejected if not", async () => {
    const image = await stage.image()
    await store(image, await laterBundle.make(image, other))
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
    await store(image, await laterBundle.make(image, own))
    expect(await stage.verify(image, attestor)).toMatchObject(notSupported(laterBundle.says))
  })

  test('is rejected if it only names the key that it can be shown not to be by', async () => {
    const image = await stage.image()
    await store(image, await laterBundle.make(image, { ...other, hint: own.hint }))
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
  })

  test('is rejected if its signed annotations are not the required ones', async () => {
    const image = await stage.image()
    const p1363 = FORMS.find(({ says }) => says === 'IEEE P1363')!
    await store(image, await p1363.make({ ...image, annotations: { env: 'test' } }, own))
    const requiring = (env: string) => ({ ...attestor, annotations: { env } })
    expect(await stage.verify(image, requiring('test'))).toMatchObject(notSupported('P1363'))
    expect(await stage.verify(image, requiring('prod'))).toMatchObject(REJECTED)
  })
})

test("a signature in an unknown log is inconclusive only if it names the attestor's CA", async () => {
  const world = new SigstoreWorld()
  const trust = { root: JSON.stringify(world.trustedRoot()), ignoreSct: true }
  const company = await createCertificateAttestor({ name: 'company', chain: pemOf(root), trust })
  const image = await stage.image()
  const sign = (signer: typeof own) =>
    signImage(stage.target, image, [witnessed(signer, world, { rekor: 'unknown' })], 'dsse')
  await sign(BY_CA.other)
  expect(await stage.verify(image, company)).toMatchObject(REJECTED)
  await sign(BY_CA.own)
  expect(await stage.verify(image, company)).toMatchObject({
    error: { code: 'SIGNATURE_LOG_UNKNOWN' },
  })
})

describe('an attestation in a form that is not supported', () => {
  test('is no image signature, and no attestation of another type', async () => {
    const image = await stage.image()
    await attachLater(image, own)
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
    expect(await verify(image, { name: 'a', intoto: `${SCAN}0` })).toMatchObject(REJECTED)
  })
})
