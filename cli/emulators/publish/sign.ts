import { layersManifest } from '#cli/signing/attach.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { attestationTag, signatureTag } from '#shared/signature/layouts/cosign.ts'
import type { Signer } from './evidence.ts'
import {
  type Attested,
  createAttestation,
  createAttestationLayer,
  dsseBundle,
  envelopeBundle,
  messageBundle,
  oci11Referrer,
  type SignedImage,
  tagLayer,
  toBundleReferrer,
  toBytes,
} from './formats.ts'
import {
  type PushedLayer,
  type PushedReferrer,
  type PushTarget,
  pushLayers,
  pushManifest,
  pushReferrer,
} from './push.ts'

/**
 * Where a signature goes: the `.sig` tag, a Sigstore bundle with a DSSE statement or a message
 * signature, or cosign's experimental referrer of OCI 1.1.
 */
export type SignatureLayout = 'tag' | 'dsse' | 'message' | 'oci11'

/**
 * Signs an image as cosign does, and returns the descriptors of the pushed manifests: one `.sig`
 * manifest for all signers, or one referrer each.
 */
export async function signImage(
  target: PushTarget,
  image: SignedImage,
  signers: readonly Signer[],
  layout: SignatureLayout,
  { tagPrefix = '' } = {},
): Promise<readonly Descriptor[]> {
  if (layout === 'tag') {
    const layers = await Promise.all(signers.map((signer) => tagLayer(image, signer)))
    return [await pushSignatureTag(target, image.descriptor.digest, layers, tagPrefix)]
  }
  const pushed: Descriptor[] = []
  // Sequential, because the fallback index of a registry without the referrers API is read and
  // rewritten.
  for (const signer of signers) {
    const referrer = await createReferrer(image, signer, layout)
    pushed.push(await pushReferrer(target, image.descriptor, referrer))
  }
  return pushed
}

async function createReferrer(
  image: SignedImage,
  signer: Signer,
  layout: Exclude<SignatureLayout, 'tag'>,
): Promise<PushedReferrer> {
  switch (layout) {
    case 'dsse':
      return toBundleReferrer(await dsseBundle(image, signer), layout)
    case 'message':
      return toBundleReferrer(await messageBundle(image, signer), layout)
    case 'oci11':
      return oci11Referrer([await tagLayer(image, signer)])
  }
}

/**
 * Signs and pushes an attestation as cosign does, and returns its manifest's descriptor. The `tag`
 * layout overwrites earlier attestations; use `pushAttestationTag` for several.
 */
export async function attest(
  target: PushTarget,
  image: SignedImage,
  signer: Signer,
  attested: Attested,
): Promise<Descriptor> {
  if (attested.layout === 'tag') {
    const layer = await createAttestationLayer(image, signer, attested)
    return pushAttestationTag(target, image.descriptor.digest, [layer])
  }
  const bundle = await envelopeBundle(toBytes(createAttestation(image, attested)), signer)
  const referrer = toBundleReferrer(bundle, 'dsse', attested.predicateType)
  return pushReferrer(target, image.descriptor, referrer)
}

export async function pushSignatureTag(
  target: PushTarget,
  digest: string,
  layers: readonly PushedLayer[],
  tagPrefix = '',
): Promise<Descriptor> {
  return pushUnderTag(target, signatureTag(digest, tagPrefix), layers)
}

export async function pushAttestationTag(
  target: PushTarget,
  digest: string,
  layers: readonly PushedLayer[],
  tagPrefix = '',
): Promise<Descriptor> {
  return pushUnderTag(target, attestationTag(digest, tagPrefix), layers)
}

async function pushUnderTag(
  target: PushTarget,
  tag: string,
  layers: readonly PushedLayer[],
): Promise<Descriptor> {
  const pushed = (await pushLayers(target, layers)).map((descriptor) => ({ ...descriptor }))
  return pushManifest(target, await layersManifest(target, pushed), { tag })
}
