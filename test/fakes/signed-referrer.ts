import type { Signer } from '#cli/emulators/publish/evidence.ts'
import { type PushedReferrer, type PushTarget, pushReferrer } from '#cli/emulators/publish/push.ts'
import { type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import type { Descriptor } from '#shared/registry/types.ts'
import { IN_TOTO } from '#shared/signature/dsse.ts'

export const PROVENANCE = 'https://slsa.dev/provenance/v1'

export interface ReferrerOptions extends Partial<PushedReferrer> {
  by?: readonly Signer[]
  layout?: SignatureLayout
  predicateType?: string
  /** The predicate of its statement. */
  predicate?: object
}

/** Attaches a statement as Docker does to its hardened images, and signs its manifest. */
export async function pushSignedReferrer(
  target: PushTarget,
  subject: Descriptor,
  options: ReferrerOptions = {},
): Promise<Descriptor> {
  const { by = [], layout = 'oci11', predicateType = PROVENANCE, predicate = {}, ...rest } = options
  const bytes = Buffer.from(JSON.stringify({ predicateType, predicate }))
  const descriptor = await pushReferrer(target, subject, {
    artifactType: IN_TOTO,
    layers: [{ mediaType: IN_TOTO, bytes }],
    ...rest,
    annotations: { 'in-toto.io/predicate-type': predicateType, ...rest.annotations },
  })
  const reference = `registry.example.com/${target.repository}`
  if (by.length === 0) return descriptor
  const stored = await fetch(`${target.url}/v2/${target.repository}/manifests/${descriptor.digest}`)
  const manifest = new Uint8Array(await stored.arrayBuffer())
  await signImage(target, { descriptor, reference, manifest }, by, layout)
  return descriptor
}
