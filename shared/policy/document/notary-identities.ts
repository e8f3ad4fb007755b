import { AdmissionError } from '../../errors.ts'
import { isRecord } from '../../json.ts'
import { IDENTITIES_ANNOTATION } from '../../signature/notary/attestor.ts'
import { parseIdentities } from '../../signature/notary/parse-identities.ts'
import { NOTARY_REVOCATION } from './annotations.ts'
import { annotationOf } from './metadata.ts'
import { readDocuments } from './read.ts'
import type { PolicySpec } from './schema.ts'
import { addNote, type Diagnostics, own, type Path } from './shape.ts'

const EXPECTED =
  'expected YAML that maps names of notary attestors to lists of identities, such as "release: [arn:aws:signer:…]"'

/**
 * The trusted identities of the policy's notary attestors, by attestor name. Kyverno's schema has no
 * field for them, so they are in an annotation. What is invalid is added to `errors`.
 */
export function readNotaryIdentities(
  document: Record<string, unknown>,
  { attestors }: PolicySpec,
  path: Path,
  errors: Diagnostics,
): ReadonlyMap<string, readonly string[]> {
  const identities = new Map<string, readonly string[]>()
  const text = annotationOf(document, IDENTITIES_ANNOTATION)
  if (text === undefined) return identities
  const refuse = (message: string) =>
    errors.add(
      [...path, 'metadata', 'annotations', IDENTITIES_ANNOTATION],
      `Invalid value: ${message}`,
    )
  const { documents, errors: problems } = readDocuments(text)
  const value = documents.length === 1 && problems.length === 0 ? documents[0]?.value : undefined
  const entries = isRecord(value) ? Object.entries(value) : []
  if (entries.length === 0) refuse([problems[0]?.message ?? [], EXPECTED].flat().join(': '))
  for (const [name, list] of entries) {
    const shown = JSON.stringify(name.slice(0, 100))
    const texts = Array.isArray(list) ? list.map(toText) : [undefined]
    if (!attestors.some((each) => each.name === name && 'notary' in each)) {
      refuse(`the policy has no notary attestor ${shown}`)
    } else if (!texts.every((each) => each !== undefined)) refuse(`${shown}: ${EXPECTED}`)
    else {
      try {
        parseIdentities(texts)
        identities.set(name, [...new Set(texts)].sort())
      } catch (error) {
        if (!(error instanceof AdmissionError)) throw error
        refuse(`${shown}: ${error.message}`)
      }
    }
  }
  return identities
}

/** Without quotes, YAML reads `x509.subject: C=US, …` as a mapping. */
function toText(item: unknown): string | undefined {
  if (typeof item === 'string') return item
  const subject = isRecord(item) && Object.keys(item).length === 1 && own(item, 'x509.subject')
  return typeof subject === 'string' ? `x509.subject: ${subject}` : undefined
}

/** Warns of a misspelled annotation, since without the right one every identity is trusted. */
export function addMisspelledIdentityNotes(
  document: Record<string, unknown>,
  path: Path,
  notes: Diagnostics,
): void {
  const metadata = own(document, 'metadata')
  const annotations = isRecord(metadata) ? own(metadata, 'annotations') : undefined
  for (const key of Object.keys(isRecord(annotations) ? annotations : {})) {
    if (key === IDENTITIES_ANNOTATION || key === NOTARY_REVOCATION) continue
    if (!/^countersign\b.*(notary|identit)/i.test(key)) continue
    addNote(
      notes,
      [...path, 'metadata', 'annotations', key],
      `this annotation is unknown and has no effect: did you mean ${IDENTITIES_ANNOTATION} or ${NOTARY_REVOCATION}?`,
    )
  }
}
