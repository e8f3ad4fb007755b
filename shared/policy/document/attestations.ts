import type { Attestation } from '../../signature/types.ts'
import { nonBlank, object, oneKind, optional, required, type Shape } from './shape.ts'

/** The short names that cosign and Kyverno accept for predicate types. */
export const ALIASES: Readonly<Record<string, string>> = {
  custom: 'https://cosign.sigstore.dev/attestation/v1',
  slsaprovenance: 'https://slsa.dev/provenance/v0.2',
  slsaprovenance02: 'https://slsa.dev/provenance/v0.2',
  slsaprovenance1: 'https://slsa.dev/provenance/v1',
  spdx: 'https://spdx.dev/Document',
  spdxjson: 'https://spdx.dev/Document',
  cyclonedx: 'https://cyclonedx.org/bom',
  link: 'https://in-toto.io/Link/v1',
  vuln: 'https://cosign.sigstore.dev/attestation/vuln/v1',
  openvex: 'https://openvex.dev/ns',
}

/** A host and a path, as in `cosign.sigstore.dev/attestation/vuln/v1`. */
export const WITHOUT_SCHEME = /^[A-Za-z0-9-]+\.[A-Za-z0-9.-]+\/[^\s,]{1,500}$/

/** An alias, or a URI with or without its scheme. Anything else must be a typo, and would deny every image. */
const predicateType: Shape<string> = (value, path, errors) => {
  const type = nonBlank(value, path, errors)
  if (type === undefined || Object.hasOwn(ALIASES, type) || URL.canParse(type)) return type
  if (WITHOUT_SCHEME.test(type)) return type
  const names = Object.keys(ALIASES).join(', ')
  const detail = `must be a URI or one of ${names}`
  return errors.add(path, `Invalid value: ${JSON.stringify(type)}: ${detail}`)
}

/** One entry of `spec.attestations`, as it is written. */
export const attestation = object(
  {
    name: required(nonBlank),
    intoto: optional(object({ type: required(predicateType) })),
    referrer: optional(object({ type: required(nonBlank) })),
  },
  oneKind('intoto', 'referrer'),
)

/** A parsed entry of `spec.attestations`. */
export interface AttestationFields {
  name: string
  intoto?: { type: string }
  referrer?: { type: string }
}

/** The attestations of a spec, with predicate type aliases expanded. */
export function toAttestations(fields: readonly AttestationFields[] = []): Attestation[] {
  return fields.flatMap(({ name, intoto, referrer }): Attestation[] => {
    if (intoto !== undefined) return [{ name, intoto: fullName(intoto.type) }]
    return referrer === undefined ? [] : [{ name, referrer: referrer.type }]
  })
}

/** Expands an alias. Own properties only, because the type is user input. */
function fullName(type: string): string {
  return (Object.hasOwn(ALIASES, type) ? ALIASES[type] : undefined) ?? type
}

/** The alias whose predicate type is this one with `https://` before it. */
export function aliasWithScheme(type: string): string | undefined {
  return Object.keys(ALIASES).find((alias) => ALIASES[alias] === `https://${type}`)
}
