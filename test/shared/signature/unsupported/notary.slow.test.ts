import { expect, test } from 'vitest'
import { mint } from '#test/fakes/pki.ts'
import { attach, attestor, REJECTED, WITH_PLUGIN } from './notary-fixtures.ts'
import { notSupported, otherLeaf, otherRoot, root, stage, useRegistry, validity } from './setup.ts'

useRegistry()

test.each([
  { name: 'a short key', options: { spec: 'RSA 1024' }, says: 'an RSA key of 1024 bits' },
  { name: 'a signature over SHA-1', options: { hash: 'sha1' }, says: 'SHA-1' },
  { name: 'a long serial number', options: { serial: new Uint8Array(24).fill(1) }, says: 'serial' },
] as const)(
  'a Notary certificate with $name is told apart by its CA',
  async ({ options, says }) => {
    const image = await stage.image()
    await attach(image, [mint({ validity, issuer: otherRoot, ...options }), otherRoot])
    expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
    await attach(image, [mint({ validity, issuer: root, ...options }), root])
    expect(await stage.verify(image, attestor)).toMatchObject(notSupported(says))
  },
)

test('unsupported signatures of others use up no more of the ten attempts than any other', async () => {
  const image = await stage.image()
  for (let day = 10; day < 20; day++) {
    const signed = {
      ...WITH_PLUGIN.signed,
      'io.cncf.notary.signingTime': `2026-01-${day}T00:00:00Z`,
    }
    await attach(image, [otherLeaf, otherRoot], { signed })
  }
  expect(await stage.verify(image, attestor)).toMatchObject(REJECTED)
})
