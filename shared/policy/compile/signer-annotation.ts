import { sha256, toHex, utf8 } from '../../bytes.ts'
import { quote } from '../../truncate.ts'
import { findCalls } from '../analysis/evidence.ts'
import { isProvenance, SIGNER_ANNOTATION } from '../default-deny.ts'
import { annotationOf } from '../document/metadata.ts'
import type { Diagnostics, Path } from '../document/shape.ts'
import type { CompiledPolicy } from '../types.ts'

/** The annotation for a generated policy that an image can pass by these entries of `spec.attestations`. */
export function annotateProvenance(
  attestations: readonly { name: string; intoto?: { type: string }; referrer?: { type: string } }[],
): Record<string, string> {
  const names = attestations.filter((each) =>
    isProvenance((each.intoto ?? each.referrer)?.type ?? ''),
  )
  return names.length > 0 ? { [SIGNER_ANNOTATION]: names.map(({ name }) => name).join(',') } : {}
}

/**
 * Reads the names of the attestations that say who made an image, which are separated by commas. A
 * name that the policy does not verify is added to `errors`.
 */
export function readSignerAttestations(
  document: Record<string, unknown>,
  policy: CompiledPolicy,
  path: Path,
  errors: Diagnostics,
): string[] | undefined {
  const value = annotationOf(document, SIGNER_ANNOTATION)
  if (value === undefined) return undefined
  const names = [...new Set(value.split(',').map((name) => name.trim()))].sort()
  const verified = new Set(findCalls(policy).flatMap(({ attestation }) => attestation?.name ?? []))
  const fix =
    verified.size === 0
      ? 'remove the annotation'
      : `list only those of ${[...verified].join(', ')} that say who built the image`
  for (const name of names.filter((each) => !verified.has(each))) {
    errors.add(
      [...path, 'metadata', 'annotations', SIGNER_ANNOTATION],
      `Invalid value: ${quote(name)}: the policy verifies no attestation of this name: ${fix}`,
    )
  }
  return names
}

/** The annotation is outside the spec, so it is added to the hash here. */
export async function addSignerAttestations(
  policy: CompiledPolicy,
  names: readonly string[] | undefined,
): Promise<CompiledPolicy> {
  if (names === undefined) return policy
  const hash = toHex(await sha256(utf8(`${policy.hash} signer ${JSON.stringify(names)}`)))
  return { ...policy, hash, signerAttestations: names }
}
