import { parseKmsReference } from '../../signature/keys/kms-reference.ts'
import { ALL_KEY_VERSIONS } from '../../signature/keys/kms-service.ts'
import { quote } from '../../truncate.ts'
import type { AttestorFields } from './attestors.ts'
import { annotationOf } from './metadata.ts'
import type { PolicySpec } from './schema.ts'
import { addNote, type Diagnostics, type Path } from './shape.ts'

/**
 * The names of the attestors that trust every enabled version of their key. The annotation
 * separates them by commas. Invalid entries are added to `errors`.
 */
export function readAllKeyVersions(
  document: Record<string, unknown>,
  { attestors }: PolicySpec,
  path: Path,
  errors: Diagnostics,
): readonly string[] {
  const names = (annotationOf(document, ALL_KEY_VERSIONS)?.split(',') ?? []).map((name) =>
    name.trim(),
  )
  for (const name of names) {
    const why = whyNoVersions(attestors.find((each) => each.name === name))
    if (why === undefined) continue
    const where = [...path, 'metadata', 'annotations', ALL_KEY_VERSIONS]
    errors.add(where, `Invalid value: ${quote(name)}: ${why}`)
  }
  return names
}

function whyNoVersions(attestor: AttestorFields | undefined): string | undefined {
  if (attestor === undefined) return 'not the name of an attestor of this policy'
  const text = 'cosign' in attestor ? attestor.cosign.key?.kms : undefined
  if (text === undefined || text.startsWith('awskms:')) {
    return 'only keys in Vault, Azure Key Vault and Google Cloud KMS have versions; add a second attestor for another key'
  }
  try {
    const isOneVersion = 'version' in parseKmsReference(text)
    return isOneVersion ? 'its reference names one version: remove that from key.kms' : undefined
  } catch {
    // The error is reported at the attestor's own field.
    return undefined
  }
}

const CLOUDS = {
  azure: { scheme: 'azurekms:', name: 'Azure' },
  google: { scheme: 'gcpkms:', name: 'Google Cloud' },
}

/** For a config without a cloud's login. It is no error, because a pinned key needs none. */
export function addCloudLoginNotes(
  { attestors }: PolicySpec,
  cloudsWithoutLogin: readonly (keyof typeof CLOUDS)[],
  path: Path,
  notes: Diagnostics,
): void {
  for (const [index, attestor] of attestors.entries()) {
    const reference = 'cosign' in attestor ? attestor.cosign.key?.kms : undefined
    const cloud = cloudsWithoutLogin.find((each) => reference?.startsWith(CLOUDS[each].scheme))
    if (cloud === undefined) continue
    addNote(
      notes,
      [...path, 'attestors', index, 'cosign', 'key', 'kms'],
      `the config gives the functions no login to ${CLOUDS[cloud].name} for this key: set kms.${cloud}, or build with --pin-keys, which trusts even a disabled key until the next build`,
    )
  }
}
