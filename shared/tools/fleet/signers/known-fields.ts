import { NOTARY_REVOCATION, PREDICATE_TYPES } from '../../../policy/document/annotations.ts'
import type { AttestorFields, CosignSpec } from '../../../policy/document/attestors.ts'
import { ALL_KEY_VERSIONS } from '../../../signature/keys/kms-service.ts'
import { IDENTITIES_ANNOTATION } from '../../../signature/notary/attestor.ts'
import type { Attestor, CosignAttestor } from '../../../signature/types.ts'
import { type NamedRoot, toTrustFields } from './trust.ts'

/**
 * The entry of `spec.attestors` that compiles to this attestor. `toAnnotations` gives the settings
 * that are not fields.
 */
export function toAttestorFields(attestor: Attestor, roots: readonly NamedRoot[]): AttestorFields {
  const { name } = attestor
  if (attestor.kind === 'notary') {
    const { certs, tsaCerts } = attestor
    const notary = { certs: { value: certs }, ...(tsaCerts && { tsaCerts: { value: tsaCerts } }) }
    return { name, notary }
  }
  const { annotations, source: { pullSecrets, ...source } = {} } = attestor
  const { keyless, ...trust } = toTrustFields(attestor.trust ?? { ignoreTlog: true }, roots)
  const secrets = pullSecrets && { PullSecrets: pullSecrets.map((each) => ({ name: each })) }
  const cosign = {
    ...toSignerFields(attestor, keyless?.roots),
    ...(annotations && { annotations }),
    ...(attestor.source && { source: { ...source, ...secrets } }),
    ...trust,
  }
  return { name, cosign }
}

function toSignerFields(attestor: CosignAttestor, roots: string | undefined): CosignSpec {
  if (attestor.kind === 'cosign-key') {
    const { key, hashAlgorithm } = attestor
    return { key: { ...key, ...(hashAlgorithm && { hashAlgorithm }) } }
  }
  if (attestor.kind === 'cosign-certificate') {
    const { certificate, chain } = attestor
    const cert = certificate && { cert: { value: certificate } }
    return { certificate: { ...cert, ...(chain && { certChain: { value: chain } }) } }
  }
  // All identities of an attestor have the same extensions.
  const additionalExtensions = attestor.identities[0]?.extensions
  const identities = attestor.identities.map(({ extensions: _, ...identity }) => identity)
  const more = { ...(additionalExtensions && { additionalExtensions }), ...(roots && { roots }) }
  return { keyless: { identities, ...more } }
}

/** The annotations of a policy for those settings of its attestors that Kyverno has no field for. */
export function toAnnotations(attestors: readonly Attestor[]): Record<string, string> {
  const notaries = attestors.filter((each) => each.kind === 'notary')
  const cosigns = attestors.filter((each) => each.kind !== 'notary')
  const identities = notaries.map(({ name, trustedIdentities = ['*'] }) => [
    name,
    trustedIdentities,
  ])
  const hasIdentities = notaries.some(({ trustedIdentities }) => trustedIdentities !== undefined)
  const revocation = (['strict', 'softfail', 'skip'] as const).find((mode) =>
    notaries.some((each) => (each.revocation ?? 'skip') === mode),
  )
  const all = {
    [PREDICATE_TYPES]: [...new Set(cosigns.flatMap((each) => each.predicateTypes ?? []))].join(),
    [ALL_KEY_VERSIONS]: cosigns.flatMap((each) => ('allVersions' in each ? each.name : [])).join(),
    [IDENTITIES_ANNOTATION]: hasIdentities ? JSON.stringify(Object.fromEntries(identities)) : '',
    [NOTARY_REVOCATION]: revocation ?? '',
  }
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== ''))
}
