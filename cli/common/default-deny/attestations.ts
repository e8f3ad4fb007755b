import { findCalls } from '#shared/policy/analysis/evidence.ts'
import { mayTakeEvidence } from '#shared/policy/analysis/own-evidence.ts'
import { isBlocked } from '#shared/policy/analysis/signature-counts.ts'
import { ANY_ATTESTATION, isProvenance, SIGNER_ANNOTATION } from '#shared/policy/default-deny.ts'
import { AttestorValue } from '#shared/policy/image-library.ts'
import { loadRuntime, preparePolicy } from '#shared/policy/prepare.ts'
import { createView } from '#shared/policy/request-view.ts'
import { hasVerifiedSigner } from '#shared/policy/required-signatures.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Attestation } from '#shared/signature/types.ts'
import { toPodCreation } from '#shared/tools/fleet/audit/pod.ts'
import { distinct } from '#shared/tools/grouped.ts'
import type { Obstacle } from './obstacle.ts'

const IMAGE = 'registry.example.com/image:1'

export const ANNOTATION_FIELD = 'metadata.annotations'

/** Lists the attestations that the policy verifies, if an image can pass it without a signature. */
export async function listSufficientAttestations(policy: CompiledPolicy): Promise<Attestation[]> {
  const calls = findCalls(policy).filter(({ attestor }) => !isBlocked(policy, { name: attestor }))
  const attestations = distinct(calls.flatMap(({ attestation }) => attestation ?? []))
  if (attestations.length === 0 || calls.every(({ attestation }) => attestation))
    return attestations
  // Only the CEL tells whether the policy wants a signature and an attestation, or either of them.
  const anyImage = { ...policy, matchImageReferences: [] }
  const byName = Object.fromEntries(
    policy.attestors.map(({ name }) => [name, new AttestorValue(name)]),
  )
  const prepared = {
    ...preparePolicy(anyImage, await loadRuntime(anyImage)),
    attestors: () => byName,
  }
  const object = { metadata: {}, spec: { containers: [{ name: 'image', image: IMAGE }] } }
  const view = createView(toPodCreation({ name: '', namespace: '', object }))
  const verified = calls.flatMap(({ attestor, attestation }) =>
    attestation ? { attestor, attestation: attestation.name } : [],
  )
  const isEnough = hasVerifiedSigner(prepared, view, IMAGE, {
    ...ANY_ATTESTATION,
    listVerified: () => verified,
    lookUp: () => ({ kind: 'error', message: 'this is not looked up' }),
  })
  return isEnough ? attestations : []
}

/** Lists those of them that the policy's annotation does not name. */
export async function listUnlistedAttestations(policy: CompiledPolicy): Promise<Attestation[]> {
  const sufficient = await listSufficientAttestations(policy)
  return sufficient.filter(({ name }) => !policy.signerAttestations?.includes(name))
}

export function namesBuilder(attestation: Attestation): boolean {
  return isProvenance(getType(attestation))
}

function getType(attestation: Attestation): string {
  return 'intoto' in attestation ? attestation.intoto : attestation.referrer
}

export function describeTypes(attestations: readonly Attestation[]): string {
  return distinct(attestations.map(getType)).join(', ')
}

/** Advises the annotation only for provenance. On a scan, it would admit whatever the scanner has seen. */
export function adviseAnnotation(attestations: readonly Attestation[]): string | undefined {
  const names = attestations.filter(namesBuilder).map(({ name }) => name)
  if (names.length === 0) return undefined
  return `if only builders that you trust can sign this provenance, add the annotation ${SIGNER_ANNOTATION}: ${names.join(',')}`
}

/** Explains why attestations that no annotation lists do not count for these images. */
export function explainUnlisted(
  policy: CompiledPolicy,
  attestations: readonly Attestation[],
  images: readonly string[],
): Obstacle {
  const start = `no other policy names a signer for ${images.join(', ')}, and an attestation of type ${describeTypes(attestations)}`
  const annotate = adviseAnnotation(attestations)
  if (annotate !== undefined)
    return {
      field: ANNOTATION_FIELD,
      why: `${start} counts only if its policy says so`,
      fix: annotate,
    }
  // `required` adds nothing to a policy that verifies each of its images itself.
  const keep = mayTakeEvidence(policy)
    ? ''
    : ` If they should stay denied, set validationConfigurations.required: false, which marks ${policy.name} as a further requirement`
  return {
    field: 'spec.attestations',
    why: `${start} is not known to say who made an image`,
    fix: `to admit those images, add a policy that requires their maker's signature${keep && '.'}${keep}`,
  }
}
