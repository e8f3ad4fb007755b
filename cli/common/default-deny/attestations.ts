import { mayTakeEvidence } from '#shared/policy/analysis/own-evidence.ts'
import { isProvenance, SIGNER_ANNOTATION } from '#shared/policy/default-deny.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Attestation } from '#shared/signature/types.ts'
import { distinct } from '#shared/tools/grouped.ts'
import type { Obstacle } from './obstacle.ts'

export const ANNOTATION_FIELD = 'metadata.annotations'

export function namesBuilder(attestation: Attestation): boolean {
  return isProvenance(getType(attestation))
}

function getType(attestation: Attestation): string {
  return 'intoto' in attestation ? attestation.intoto : attestation.referrer
}

function describeTypes(attestations: readonly Attestation[]): string {
  return distinct(attestations.map(getType)).join(', ')
}

/** Advises the annotation only for provenance. On a scan, it would admit whatever the scanner has seen. */
function adviseAnnotation(attestations: readonly Attestation[]): string | undefined {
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
