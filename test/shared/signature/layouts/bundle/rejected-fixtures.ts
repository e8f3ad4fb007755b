import { expect, test } from 'vitest'
import { dsseBundle } from '#cli/emulators/publish/formats.ts'
import { OCI_INDEX, pushManifest } from '#cli/emulators/publish/push.ts'
import { attestor, type Bundle, fallback, type Image, ours, push, stage } from './setup.ts'

export const NOT_OURS = 'signature does not match this ECDSA P-256 key'

export const dsse = async (image: Image, change: (bundle: Bundle) => object) =>
  change((await dsseBundle(image, ours)) as Bundle)

export const onlyAttested = (type: string) => ({
  status: 'rejected',
  reason: expect.stringContaining(
    `: it has only attestations, of type ${type}, and an attestation is not an image signature`,
  ),
  candidates: [],
})

/** Writes the fallback index of an image. */
export async function list(image: Image, manifests: readonly object[]): Promise<void> {
  const tag = image.descriptor.digest.replace(':', '-')
  const index = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
  await pushManifest(fallback.target, index, { tag })
}

interface Rejection {
  name: string
  bundle: (image: Image) => Promise<object>
  detail: string | ((image: Image) => string)
}

export function testRejections(rows: readonly Rejection[]): void {
  test.each(rows)('$name', async ({ bundle, detail }) => {
    const image = await stage.image()
    const pushed = await push(stage, image, await bundle(image))
    const verification = await stage.verify(image, attestor)
    expect(verification.status).toBe('rejected')
    expect(verification.candidates).toEqual([
      {
        source: 'bundle',
        location: pushed.digest,
        verified: false,
        detail: typeof detail === 'function' ? detail(image) : detail,
      },
    ])
  })
}
