import { AdmissionError } from '../../errors.ts'
import { isRecord } from '../../json.ts'
import { IDENTITIES_ANNOTATION } from '../../signature/notary/attestor.ts'
import { parseIdentities } from '../../signature/notary/parse-identities.ts'
import { quote } from '../../truncate.ts'
import { NOTARY_REVOCATION } from './annotations.ts'
import { annotationOf } from './metadata.ts'
import { readDocuments } from './read.ts'
import type { PolicySpec } from './schema.ts'
import { addNote, type Diagnostics, own, type Path } from './shape.ts'

const MISSPELLED = /notary.?identit/i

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
  const names = attestors.filter((each) => 'notary' in each).map(({ name }) => name)
  // Without the right annotation, every signer under the CA would be trusted.
  for (const key of listAnnotations(document)) {
    if (key === IDENTITIES_ANNOTATION || names.length === 0 || !MISSPELLED.test(key)) continue
    const message = `Invalid value: this annotation is unknown; did you mean ${IDENTITIES_ANNOTATION}?`
    errors.add([...path, 'metadata', 'annotations', key], message)
  }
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
    const shown = quote(name)
    const texts = Array.isArray(list) ? list.map(toText) : [undefined]
    if (!names.includes(name)) {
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
  const listed = new Set(entries.map(([name]) => name))
  for (const name of listed.size > 0 ? names.filter((each) => !listed.has(each)) : [])
    refuse(
      `the notary attestor ${JSON.stringify(name)} is missing; list its signers, or "*" to trust everybody who gets a certificate from its CA`,
    )
  return identities
}

function listAnnotations(document: Record<string, unknown>): string[] {
  const metadata = own(document, 'metadata')
  const annotations = isRecord(metadata) ? own(metadata, 'annotations') : undefined
  return Object.keys(isRecord(annotations) ? annotations : {})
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
  for (const key of listAnnotations(document)) {
    if (key === IDENTITIES_ANNOTATION || key === NOTARY_REVOCATION) continue
    if (!/^countersign\b.*(notary|identit)/i.test(key)) continue
    addNote(
      notes,
      [...path, 'metadata', 'annotations', key],
      `this annotation is unknown and has no effect: did you mean ${IDENTITIES_ANNOTATION} or ${NOTARY_REVOCATION}?`,
    )
  }
}
