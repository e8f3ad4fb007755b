import { describe, expect, test } from 'vitest'
import { attest, type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import { admit, type KeyName, type PushedImage, podWith, said } from '#test/fakes/world.ts'
import { byKey, image, only, PROVENANCE, policy, useWorld, world } from './attestations/setup.ts'

useWorld()

const SIGNED = only('images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)')
const OWN = /\/v2\/attested\//
const store = () => ({ url: world.registry.url, repository: 'signatures' })

async function signed(layout: SignatureLayout, by: KeyName = 'release') {
  const one = await image()
  const response = await fetch(`${one.target.url}/v2/${one.target.repository}/manifests/1.0`)
  const manifest = new Uint8Array(await response.arrayBuffer())
  await signImage(store(), { ...one, manifest }, [world.signers[by]], layout)
  return one
}

/** Decides about the image while its own repository answers with this status. */
async function decide(one: PushedImage, name: string, status = 503, options: object = SIGNED) {
  const { name: attestor, cosign } = byKey('release')
  const source = { repository: `${world.registry.host}/signatures` }
  const text = policy({
    attestors: [{ name: attestor, cosign: { ...cosign, source } }],
    ...options,
  })
  world.reset()
  world.registry.failures.add(
    { kind: 'status', status },
    { on: new RegExp(`/v2/${one.target.repository}/`) },
  )
  return said((await admit(await world.engine([text]), podWith([name]))).validated)
}

const countOwnCalls = () => world.registry.requests.filter(({ url }) => OWN.test(url)).length

describe('an image whose signatures are in another repository', () => {
  test.each(['tag', 'dsse', 'oci11'] as const)(
    'is admitted by digest without a call to its own, with the layout %s',
    async (layout) => {
      const one = await signed(layout)
      expect([await decide(one, one.pinned), countOwnCalls()]).toEqual(['admitted', 0])
    },
  )

  test('has its attestation read without such a call', async () => {
    const one = await image()
    await attest(store(), one, world.signers.release, PROVENANCE)
    expect([await decide(one, one.pinned, 503, {}), countOwnCalls()]).toEqual(['admitted', 0])
  })

  test('is rejected if another key signed it', async () => {
    const one = await signed('tag', 'other')
    expect(await decide(one, one.pinned)).toMatch(/it is false.*no valid signature/)
  })

  test('still needs its own repository to resolve a tag', async () => {
    const one = await signed('tag')
    expect(await decide(one, one.tagged)).toContain(`could not verify image ${one.tagged}: `)
  })

  test.each([503, 404])(
    'is inconclusive if a message signature needs a manifest that gets %i',
    async (status) => {
      const one = await signed('message')
      expect(await decide(one, one.pinned, status)).toContain('could not verify')
    },
  )
})
