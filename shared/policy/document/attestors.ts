import { isRecord } from '../../json.ts'
import type { HashAlgorithm } from '../../signature/types.ts'
import {
  type Diagnostics,
  expression,
  flag,
  isPresent,
  isSet,
  listOf,
  listRule,
  mapOf,
  nonBlank,
  object,
  oneKind,
  optional,
  own,
  type Path,
  type Rule,
  refused,
  required,
  type Shape,
  text,
  unsupportedValue,
} from './shape.ts'

/** A parsed entry of `spec.attestors`. */
export type AttestorFields = CosignFields | NotaryFields

/** A cosign attestor: one of `key`, `keyless` and `certificate`, plus their common settings. */
export interface CosignFields {
  name: string
  cosign: CosignSpec
}

/** `notary` of an attestor. */
export interface NotaryFields {
  name: string
  /** PEM bundles. */
  notary: { certs: TextSource; tsaCerts?: TextSource }
}

/** Either a literal string or an expression that yields one. */
export interface TextSource {
  value?: string
  expression?: string
}

/** True if `value` or `expression` is set. */
export function isGiven(source: TextSource | undefined): source is TextSource {
  return (source?.value ?? source?.expression) !== undefined
}

/** A string. As in Kyverno, an empty one is treated as absent. */
const emptyAsAbsent: Shape<string> = (value, path, errors) => text(value, path, errors) || undefined

/** The source of an expression; empty is absent here as well. */
const source: Shape<string> = (value, path, errors) =>
  value === '' ? undefined : expression(value, path, errors)

const hashAlgorithm: Shape<HashAlgorithm> = (value, path, errors) => {
  const name = emptyAsAbsent(value, path, errors)
  if (name === undefined) return undefined
  if (name === 'sha224') {
    return errors.add(
      path,
      'sha224 is not supported: WebCrypto does not have it',
      'POLICY_UNSUPPORTED',
    )
  }
  const supported = ['sha256', 'sha384', 'sha512'] as const
  const found = supported.find((each) => each === name)
  return found ?? errors.add(path, unsupportedValue(name, supported))
}

const key = object(
  {
    data: optional(emptyAsAbsent),
    kms: optional(emptyAsAbsent),
    hashAlgorithm: optional(hashAlgorithm),
    expression: optional(source),
  },
  (fields, path, errors) => {
    const given = ['data', 'kms', 'expression'].filter((name) => isSet(fields, name))
    if (given.length === 0)
      errors.add(path, 'Required value: one of data, kms and expression must be set')
    if (given.length > 1) {
      errors.add(path, `Invalid value: ${given.join(' and ')} are set, only one may be`)
    }
  },
)

const ctlog = object({
  url: optional(emptyAsAbsent),
  rekorPubKey: optional(emptyAsAbsent),
  ctLogPubKey: optional(emptyAsAbsent),
  tsaCertChain: optional(emptyAsAbsent),
  insecureIgnoreTlog: optional(flag),
  insecureIgnoreSCT: optional(flag),
})

const identity = object(
  {
    issuer: optional(emptyAsAbsent),
    issuerRegExp: optional(emptyAsAbsent),
    subject: optional(emptyAsAbsent),
    subjectRegExp: optional(emptyAsAbsent),
    subjectExpression: optional(source),
  },
  (fields, path, errors) => {
    for (const names of [
      ['issuer', 'issuerRegExp'],
      ['subject', 'subjectRegExp', 'subjectExpression'],
    ]) {
      if (names.filter((each) => isSet(fields, each)).length === 1) continue
      const all = `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
      errors.add(path, `Invalid value: exactly one of ${all} must be set`)
    }
  },
)

const keyless = object({
  identities: required(
    listRule(listOf(identity), (_items, path, errors, count) => {
      if (count === 0) errors.add(path, 'Required value: at least one identity')
    }),
  ),
  roots: optional(emptyAsAbsent),
  additionalExtensions: optional(mapOf(text)),
})

const notBoth: Rule = (fields, path, errors) => {
  if (isSet(fields, 'value') && isSet(fields, 'expression')) {
    errors.add(path, 'Invalid value: value and expression are set, only one may be')
  }
}

const textSource = object({ value: optional(emptyAsAbsent), expression: optional(source) }, notBoth)

const certificate = object(
  { cert: optional(textSource), certChain: optional(textSource) },
  (fields, path, errors) => {
    const given = ['cert', 'certChain'].filter((name) => hasValueOrExpression(own(fields, name)))
    if (given.length === 0)
      errors.add(path, 'Required value: one of cert and certChain must be set')
  },
)

function hasValueOrExpression(fields: unknown): boolean {
  return isRecord(fields) && (isSet(fields, 'value') || isSet(fields, 'expression'))
}

const signatureSource = object({
  repository: optional(emptyAsAbsent),
  tagPrefix: optional(emptyAsAbsent),
  // The field is spelled with a capital letter.
  PullSecrets: optional(listOf(object({ name: required(nonBlank) }))),
})

const tuf = object({
  mirror: optional(emptyAsAbsent),
  root: optional(
    object({
      path: optional(
        refused('functions cannot read files; name the TUF root in the config, or set root.data'),
      ),
      data: optional(emptyAsAbsent),
    }),
  ),
})

/** Requires exactly one. Kyverno uses the first and ignores the rest, which can hide a mistake. */
const oneSigner: Rule = (fields, path, errors) => {
  const given = ['key', 'keyless', 'certificate'].filter((name) => isPresent(fields, name))
  if (given.length === 0) {
    errors.add(
      path,
      'Required value: cosign verifier needs to have one key, keyless or certificate fields set',
    )
  }
  if (given.length > 1) {
    errors.add(path, `Invalid value: ${given.join(' and ')} are set, only one may be`)
  }
}

const cosign = object(
  {
    key: optional(key),
    keyless: optional(keyless),
    certificate: optional(certificate),
    annotations: optional(mapOf(text)),
    source: optional(signatureSource),
    ctlog: optional(ctlog),
    tuf: optional(tuf),
    trustedRoot: optional(textSource),
  },
  oneSigner,
)

/** A parsed `cosign` block. Optional strings are absent rather than empty. */
export type CosignSpec = NonNullable<ReturnType<typeof cosign>>

/** Rejects empty certificates at load time, since nothing could verify against them. */
const certificates = object(
  { value: optional(emptyAsAbsent), expression: optional(source) },
  (fields, path, errors) => {
    if (!hasValueOrExpression(fields)) errors.add(path, 'Required value: certificates in PEM')
    notBoth(fields, path, errors)
  },
)

const notary = object({
  certs: required(certificates),
  tsaCerts: optional(certificates),
})

const entry = object(
  {
    name: required(nonBlank),
    cosign: optional(cosign),
    notary: optional(notary),
  },
  oneKind('cosign', 'notary'),
)

/** One entry of `spec.attestors`. Key material is validated later, during compilation. */
export const attestor: Shape<AttestorFields> = (
  value: unknown,
  path: Path,
  errors: Diagnostics,
) => {
  const read = entry(value, path, errors)
  if (read?.notary !== undefined) return { name: read.name, notary: read.notary }
  return read?.cosign === undefined ? undefined : { name: read.name, cosign: read.cosign }
}
