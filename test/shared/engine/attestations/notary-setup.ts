import { type PushedReferrer, pushReferrer } from '#cli/emulators/publish/push.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import { type Minted, mint, mintIntermediate } from '#test/fakes/pki.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { byNotary, only, policy, root, validity } from './setup.ts'

const middle = mintIntermediate(root, { validity })
export const CHAIN = [mint({ issuer: middle, validity }), middle, root]
export const NOTARY_TYPE = 'application/vnd.cncf.notary.signature'

const TYPE = 'sbom/cyclone-dx'
export const SBOM = { bomFormat: 'CycloneDX', serial: 1 }
export const COUNT =
  'verifyAttestationSignatures(images.containers[0], attestations.sbom, [attestors.notary])'
export const text = (
  expression = `${COUNT} > 0 && extractPayload(images.containers[0], attestations.sbom).bomFormat == "CycloneDX"`,
) =>
  policy({
    attestors: [byNotary(root)],
    attestations: [{ name: 'sbom', referrer: { type: TYPE } }],
    ...only(expression),
  })

export const layerOf = (content: unknown) => ({
  mediaType: 'application/json',
  bytes: Buffer.from(typeof content === 'string' ? content : JSON.stringify(content)),
})
export const referrer = (
  changes: Partial<PushedReferrer> = {},
  content: unknown = SBOM,
): PushedReferrer => ({
  artifactType: TYPE,
  layers: [layerOf(content)],
  ...changes,
})

/** Pushes a referrer of the image and, by default, signs it. */
export async function refer(
  one: PushedImage,
  what: PushedReferrer = referrer(),
  chain: readonly Minted[] | null = CHAIN,
) {
  const descriptor = await pushReferrer(one.target, one.descriptor, what)
  if (chain === null) return descriptor
  const { mediaType, digest, size } = descriptor
  const payload = { targetArtifact: { mediaType, digest, size } }
  const { envelope, mediaType: type } = mintEnvelope({ format: 'JWS', chain, payload })
  const layers = [{ mediaType: type, bytes: envelope }]
  await pushReferrer(one.target, descriptor, { artifactType: NOTARY_TYPE, layers })
  return descriptor
}
