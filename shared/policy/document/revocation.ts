import type { RevocationMode } from '../../signature/revocation/types.ts'
import { annotationOf } from './metadata.ts'
import type { PolicySpec } from './schema.ts'
import { addNote, type Diagnostics, type Path, unsupportedValue } from './shape.ts'

/** The annotation that overrides the config's revocation mode for one policy's notary attestors. */
export const NOTARY_REVOCATION = 'countersign.dev/notary-revocation'

const MODES: readonly RevocationMode[] = ['skip', 'softfail', 'strict']

/** The annotated revocation mode, if any. An invalid value is added to `errors`. */
export function notaryRevocation(
  document: Record<string, unknown>,
  path: Path,
  errors: Diagnostics,
): RevocationMode | undefined {
  const value = annotationOf(document, NOTARY_REVOCATION)
  if (value === undefined) return undefined
  const mode = MODES.find((each) => each === value)
  if (mode !== undefined) return mode
  const where = [...path, 'metadata', 'annotations', NOTARY_REVOCATION]
  return errors.add(where, unsupportedValue(value.slice(0, 100), MODES))
}

/** Warns, for each notary attestor, that revocation is not checked although Kyverno checks it. */
export function addRevocationNotes(spec: PolicySpec, path: Path, notes: Diagnostics): void {
  for (const [index, attestor] of spec.attestors.entries()) {
    if (!('notary' in attestor)) continue
    addNote(
      notes,
      [...path, 'attestors', index, 'notary'],
      `certificate revocation is not checked, unlike in Kyverno; to check OCSP and CRLs, set annotation ${NOTARY_REVOCATION}: strict, or revocation.mode in the config`,
    )
  }
}
