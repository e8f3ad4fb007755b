import type { Signer } from '#cli/emulators/publish/evidence.ts'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { type PushTarget, pushReferrer } from '#cli/emulators/publish/push.ts'
import { attest, type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import type { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { parseReference } from '#shared/image/reference.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { mintEnvelope } from '#test/fakes/notary.ts'
import type { Minted } from '#test/fakes/pki.ts'
import type { Registries } from '#test/fakes/registries.ts'

/** An image's architecture, and the signatures and attestations to attach. */
export interface PublishOptions {
  architecture?: string
  /** Notary Project signatures, each by a chain of certificates. */
  notary?: readonly (readonly Minted[])[]
  /** cosign signatures. */
  cosign?: readonly Signer[]
  layout?: SignatureLayout
  /** Artifacts that refer to the image; those with a chain are signed with it like the image. */
  referrers?: readonly { artifactType: string; payload: unknown; notary?: readonly Minted[] }[]
  /** in-toto attestations. */
  attestations?: readonly { predicateType: string; predicate: unknown; by: Signer }[]
}

const NOTARY_SIGNATURE = 'application/vnd.cncf.notary.signature'

/** Pushes an image with its attachments and returns its descriptor. The digest is deterministic. */
export async function publish(
  registries: Registries,
  reference: string,
  options: PublishOptions = {},
): Promise<Descriptor> {
  const { registry: host, repository, tag } = parseReference(reference)
  const registry = await registries.at(host)
  const target: PushTarget = { url: registry.url, repository }
  const { architecture } = options
  const image = await pushImage(target, {
    text: reference,
    ...(tag !== undefined && { tag }),
    ...(architecture !== undefined && { architecture }),
  })
  const signed = { descriptor: image, reference: `${host}/${repository}` }
  for (const chain of options.notary ?? []) await signNotary(target, image, chain)
  const signers = options.cosign ?? []
  if (signers.length > 0) await signImage(target, signed, signers, options.layout ?? 'tag')
  for (const { artifactType, payload, notary } of options.referrers ?? []) {
    const bytes = Buffer.from(JSON.stringify(payload))
    const layers = [{ mediaType: 'application/json', bytes }]
    const referrer = await pushReferrer(target, image, { artifactType, layers })
    if (notary !== undefined) await signNotary(target, referrer, notary)
  }
  for (const { predicateType, predicate, by } of options.attestations ?? []) {
    await attest(target, signed, by, { predicateType, predicate, layout: 'dsse' })
  }
  return image
}

/** Attaches a Notary Project signature by this chain of certificates. */
export async function signNotary(
  target: PushTarget,
  { mediaType, digest, size }: Descriptor,
  chain: readonly Minted[],
): Promise<void> {
  const payload = { targetArtifact: { mediaType, digest, size } }
  const made = mintEnvelope({ format: 'JWS', chain, payload })
  const layers = [{ mediaType: made.mediaType, bytes: made.envelope }]
  await pushReferrer(
    target,
    { mediaType, digest, size },
    { artifactType: NOTARY_SIGNATURE, layers },
  )
}

/** A signer of a workflow, with a certificate that names it. */
export function workflow(sigstore: LocalSigstore, subject: string, issuer: string): Signer {
  return keylessSigner(sigstore, { leaf: { names: { uri: [subject] }, issuer } })
}
