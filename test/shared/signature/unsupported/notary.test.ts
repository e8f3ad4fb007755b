import { expect, test } from 'vitest'
import { mint, NOTARY_NAME } from '#test/fakes/pki.ts'
import { describeVariants, oneIn } from '#test/runner/variants.ts'
import { attach, attestor, type Form, REJECTED, SCHEME, WITH_PLUGIN } from './notary-fixtures.ts'
import {
  leaf,
  notSupported,
  otherLeaf,
  otherRoot,
  root,
  stage,
  useRegistry,
  validity,
} from './setup.ts'

useRegistry()

const colleague = mint({ validity, issuer: root, subject: NOTARY_NAME('colleague') })
describeVariants<Form & { name: string; says: string }>(
  [
    { name: 'a plugin', says: 'verification plugin "com.example.hsm"', ...WITH_PLUGIN },
    { name: 'a plugin in COSE', says: '"com.example.hsm"', ...WITH_PLUGIN, format: 'COSE' },
    {
      name: 'an unknown critical attribute',
      says: 'critical attribute "com.example.region" is not supported',
      signed: { 'com.example.region': 'eu', crit: [SCHEME, 'com.example.region'] },
    },
    {
      name: 'an unknown algorithm',
      says: 'JWS algorithm "ML-DSA-65"',
      signed: { alg: 'ML-DSA-65' },
    },
    { name: 'an unknown algorithm in COSE', says: '-49', signed: { alg: -49 }, format: 'COSE' },
    { name: 'an unknown scheme', says: '"notary.pgp"', signed: { [SCHEME]: 'notary.pgp' } },
    { name: 'a later payload type', says: '"application/v2"', signed: { cty: 'application/v2' } },
  ],
  oneIn(2),
)('a Notary signature with $name', ({ name: _, says, ...form }) => {
  test('is inconclusive only for a trusted signer and this image, and a valid one wins', async () => {
    const image = await stage.image()
    await attach(image, [otherLeaf, otherRoot], form)
    await attach(image, [colleague, root], form)
    await attach(image, [leaf, root], { ...form, about: await stage.image() })
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
    await attach(image, [leaf, root], form)
    expect(await stage.verify(image, attestor)).toMatchObject(notSupported(says))
    await attach(image, [leaf, root])
    expect(await stage.verify(image, attestor)).toMatchObject({ status: 'verified' })
  })
})

test.each<Form & { name: string; says: string }>([
  {
    name: 'an envelope of an unknown type',
    says: 'the envelope is "application/pkcs7-signature"',
    layers: () => [{ mediaType: 'application/pkcs7-signature', bytes: Buffer.from('0...') }],
  },
  { name: 'a manifest with two layers', says: 'exactly one layer', layers: (one) => [one, one] },
])('$name is inconclusive only if its manifest names the CA', async ({ says, ...form }) => {
  const image = await stage.image()
  await attach(image, [otherLeaf, otherRoot], form)
  expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
  await attach(image, [leaf, root], form)
  expect(await stage.verify(image, attestor)).toMatchObject(notSupported(says))
})
