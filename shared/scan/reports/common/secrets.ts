import type { FieldSteps, ScanFinding, ScannedObject } from '../../report.ts'

/** Fields below which people put credentials, under any key. */
const FREE_FORM =
  /^(annotations|args|command|values?)$|^(string|binary|encrypted)?data$|env(s|vars|ironment)?$|headers$/i
const CREDENTIAL =
  /secret|passw|passphrase|pwd|token|credential|sensitive|bearer|(api|access|private|license)[-_ ]?key/i
const CREDENTIAL_KEY = /(key|pass|auth|authorization|dsn|connectionstring)$/i
/** Matches a URL with credentials or a query, a PEM block, or a JWT. */
const CREDENTIAL_VALUE = /:\/\/[^\s@?]{0,500}[@?]|-----BEGIN|\beyJ/
const IDENTIFIERS: ReadonlySet<string> = new Set([
  'apiVersion',
  'kind',
  'name',
  'namespace',
  'image',
  'type',
  'path',
  'mountPath',
])

/**
 * True if the value that these findings point at could be a credential. Reports end up in CI logs
 * and pull requests, so a suspicion is enough. `key` is empty for an item of a list.
 */
export function isConfidential(
  { key, value }: { key: string; value: string },
  object: ScannedObject,
  findings: readonly ScanFinding[],
): boolean {
  if (CREDENTIAL_VALUE.test(value)) return true
  // The whole object is marked by its kind.
  if (key === 'kind' && value === object.kind) return false
  // A list item is marked by its first member, which is mostly its name.
  if (key === 'name' && findings.every(isInList)) return false
  return findings.some(({ fields, policy, message }) => {
    const path = fields[0]?.path ?? []
    if (FREE_FORM.test(key) || hasStep(path, FREE_FORM)) return true
    if (IDENTIFIERS.has(key) || value === 'true' || value === 'false') return false
    return (
      CREDENTIAL_KEY.test(key) ||
      CREDENTIAL.test([object.kind, key, ...path, policy, message].join())
    )
  })
}

function isInList({ fields }: ScanFinding): boolean {
  return fields[0]?.path.some((step) => typeof step === 'number') === true
}

function hasStep(path: FieldSteps, pattern: RegExp): boolean {
  return path.some((step) => typeof step === 'string' && pattern.test(step))
}
