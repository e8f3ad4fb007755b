import { createHash } from 'node:crypto'
import {
  envelopeLayer,
  signatureLayer,
  signStatement,
  simpleSigningPayload,
  statementHeader,
  toBundleReferrer,
  toBytes,
} from '#cli/signing/formats.ts'
import { toBase64 } from '#shared/bytes.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { IN_TOTO, preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { BUNDLE_V03 } from '#shared/signature/layouts/bundle.ts'
import { OCI11_SIGNATURE } from '#shared/signature/layouts/cosign.ts'
import type { Signer } from './evidence.ts'
import { layerAnnotations, verificationMaterial } from './evidence.ts'
import type { PushedLayer, PushedReferrer } from './push.ts'

export { signStatement, simpleSigningPayload, toBundleReferrer, toBytes }

export interface SignedImage {
  descriptor: Descriptor
  /** The payload's `docker-reference`, such as `registry.example.com/shop/api`. Not verified. */
  reference: string
  /** The manifest's bytes; a message signature is over them. */
  manifest?: Uint8Array
  /** What `cosign sign -a` adds, signed like the rest. */
  annotations?: Record<string, string>
}

export type BundleVersion = '0.1' | '0.2' | '0.3'

/** The content and storage layout of an in-toto attestation. */
export interface Attested {
  predicateType: string
  predicate: unknown
  /** The `.att` tag, or a Sigstore bundle. */
  layout: 'tag' | 'dsse'
  /** Replaces members of the statement. */
  statement?: object
}

/** An attestation in the tag layout: a DSSE envelope layer with an empty signature annotation. */
export async function createAttestationLayer(
  image: SignedImage,
  signer: Signer,
  attested: Omit<Attested, 'layout'>,
): Promise<PushedLayer> {
  const payload = toBytes(createAttestation(image, attested))
  const { envelope, message, signature } = await createEnvelope(payload, signer)
  const bytes = toBytes(envelope)
  // In this layout cosign timestamps the envelope; in a Sigstore bundle, the signature.
  const evidence = layerAnnotations(signer, {
    signature,
    message,
    payload,
    stamped: bytes,
    envelope: bytes,
  })
  return envelopeLayer(bytes, attested.predicateType, evidence)
}

export function createAttestation(
  { descriptor }: SignedImage,
  { predicateType, predicate, statement = {} }: Omit<Attested, 'layout'>,
): object {
  return { ...statementHeader('image', descriptor.digest, predicateType), predicate, ...statement }
}

/** One signature of the tag scheme: the payload as a layer, the signature in its annotation. */
export async function tagLayer(image: SignedImage, signer: Signer): Promise<PushedLayer> {
  const { descriptor, reference, annotations } = image
  const bytes = toBytes(simpleSigningPayload(reference, descriptor.digest, annotations))
  const signature = await signer.sign(bytes)
  const evidence = layerAnnotations(signer, { signature, message: bytes, stamped: signature })
  return signatureLayer(bytes, signature, evidence)
}

export async function dsseBundle(
  { descriptor, annotations }: SignedImage,
  signer: Signer,
  version?: BundleVersion,
): Promise<object> {
  const statement = toBytes(signStatement(descriptor.digest, annotations))
  return envelopeBundle(statement, signer, IN_TOTO, version)
}

export async function envelopeBundle(
  payload: Uint8Array,
  signer: Signer,
  payloadType: string = IN_TOTO,
  version: BundleVersion = '0.3',
): Promise<object> {
  const { envelope, message, signature } = await createEnvelope(payload, signer, payloadType)
  const signed = { signature, message, payload, stamped: signature }
  return {
    mediaType: getMediaType(version),
    verificationMaterial: verificationMaterial(signer, signed, version),
    dsseEnvelope: envelope,
  }
}

async function createEnvelope(payload: Uint8Array, signer: Signer, payloadType = IN_TOTO) {
  const message = preAuthenticationEncoding(payloadType, payload)
  const signature = await signer.sign(message)
  const envelope = {
    payload: toBase64(payload),
    payloadType,
    signatures: [{ sig: toBase64(signature), keyid: '' }],
  }
  return { envelope, message, signature }
}

export async function messageBundle(
  image: SignedImage,
  signer: Signer,
  version: BundleVersion = '0.3',
): Promise<object> {
  const { manifest } = image
  if (manifest === undefined) throw new TypeError('a message signature needs the manifest')
  const digest = createHash(signer.hash).update(manifest).digest()
  const signature = await signer.sign(manifest)
  const signed = { signature, message: manifest, stamped: signature }
  return {
    mediaType: getMediaType(version),
    verificationMaterial: verificationMaterial(signer, signed, version),
    messageSignature: {
      messageDigest: {
        algorithm: `SHA2_${signer.hash.replace('sha', '')}`,
        digest: toBase64(digest),
      },
      signature: toBase64(signature),
    },
  }
}

/** The artifact that carries signatures of the tag scheme as a referrer: its type is that of its config, as cosign writes it. */
export function oci11Referrer(layers: readonly PushedLayer[]): PushedReferrer {
  return {
    artifactType: null,
    config: { mediaType: OCI11_SIGNATURE, bytes: Buffer.from('{}') },
    layers,
  }
}

function getMediaType(version: BundleVersion): string {
  return version === '0.3'
    ? BUNDLE_V03
    : `application/vnd.dev.sigstore.bundle+json;version=${version}`
}
