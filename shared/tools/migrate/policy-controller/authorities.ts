import { isRecord } from '#shared/json.ts'
import { ALIASES } from '#shared/policy/document/attestations.ts'
import {
  anything,
  flag,
  listOf,
  nonBlank,
  object,
  oneOf,
  optional,
  required,
  text,
} from '#shared/policy/document/shape.ts'
import type { Origin } from '../notes.ts'
import { type Demand, failClosed, type MigrationSettings, requireAll } from '../plan.ts'
import { given, keyFromSecret, pemBlocks, toCosignKey } from '../signers.ts'
import { translateTrust } from './trust.ts'

/** One field whose value is a string without escapes, so without interpolation. */
const PREDICATE_TYPE =
  /^(?:predicateType|"predicateType")[ \t]*:[ \t]*"([^"\\]*)"[ \t]*,?[ \t]*(?:\/\/.*)?$/

const word = optional(text)
const unread = optional(anything)

export const authorityShape = object({
  name: word,
  key: optional(
    object({
      data: word,
      kms: word,
      hashAlgorithm: word,
      secretRef: optional(object({ name: required(text), namespace: word })),
    }),
  ),
  keyless: optional(
    object({
      url: word,
      identities: optional(
        listOf(object({ issuer: word, issuerRegExp: word, subject: word, subjectRegExp: word })),
      ),
      'ca-cert': unread,
      trustRootRef: word,
      insecureIgnoreSCT: optional(flag),
    }),
  ),
  static: optional(object({ action: required(oneOf('pass', 'fail')), message: word })),
  source: optional(
    listOf(
      object({
        oci: word,
        tagPrefix: word,
        signaturePullSecrets: optional(listOf(object({ name: required(nonBlank) }))),
      }),
    ),
  ),
  ctlog: optional(object({ url: word, trustRootRef: word })),
  attestations: optional(
    listOf(object({ name: word, predicateType: required(nonBlank), policy: unread })),
  ),
  rfc3161timestamp: optional(object({ trustRootRef: word })),
  signatureFormat: optional(oneOf('legacy', 'bundle')),
})

type Authority = NonNullable<ReturnType<typeof authorityShape>>

export const NO_CUE = 'CUE and Rego are not evaluated: write this policy in CEL'

/** An authority with attestations needs all of them, and no signature beside them. */
export function authorityDemand(
  authority: Authority,
  settings: MigrationSettings,
  at: Origin,
): Demand {
  const { key, keyless, source: [source, ...more] = [], attestations = [] } = authority
  if ([key, keyless, authority.static].filter(Boolean).length !== 1) {
    return failClosed(at, 'an authority needs one of key, keyless and static: name one')
  }
  if (authority.static !== undefined) return authority.static.action === 'pass'
  if (authority.signatureFormat === 'bundle' && (key !== undefined || attestations.length === 0)) {
    return failClosed(
      at,
      'policy-controller verifies bundles only as keyless attestations: remove signatureFormat',
    )
  }
  const trust = translateTrust(authority, settings.trustRoots, at)
  if (trust === false) return false
  if (more.length > 0)
    return failClosed(at.at('source'), 'only one source is supported: remove the others')
  if (source?.signaturePullSecrets?.length) {
    at.at('source').report(
      'note',
      'these Secrets must be in registries.secrets of the config, and are then used for every namespace; to limit them to their own namespaces, remove signaturePullSecrets and list them among the imagePullSecrets of each Pod',
    )
  }
  const common = given({
    source: given({
      repository: source?.oci,
      tagPrefix: source?.tagPrefix,
      PullSecrets: source?.signaturePullSecrets,
    }),
    ...trust.fields,
    ctlog: given({
      insecureIgnoreTlog: trust.ignoresLog || undefined,
      insecureIgnoreSCT: keyless?.insecureIgnoreSCT || undefined,
    }),
  })
  const signer = key ? keySigner(key, settings, at.at('key')) : keylessSigner(authority, at)
  if (signer === false) return false
  const by = {
    name: authority.name || (key ? 'key' : 'keyless'),
    origin: at,
    fields: { cosign: { ...signer, ...common } },
  }
  if (attestations.length === 0) return { by }
  return requireAll(
    attestations.map(({ name, predicateType: type, policy }, index) => {
      if (policy !== undefined && !repeatsPredicateType(policy, type)) {
        return failClosed(at.at('attestations', index, 'policy'), NO_CUE)
      }
      return { by, attestation: { name: name || 'attestation', fields: { intoto: { type } } } }
    }),
  )
}

function keySigner(key: NonNullable<Authority['key']>, settings: MigrationSettings, at: Origin) {
  const { data, kms, secretRef, hashAlgorithm } = key
  const text = secretRef === undefined ? kms || data || '' : storedKey(secretRef, settings, at)
  if (text === false) return false
  const [first = '', ...more] = pemBlocks(text)
  if (more.length > 0) at.report('note', 'only the first key is used, as in policy-controller')
  return { key: toCosignKey(first, hashAlgorithm, at) }
}

function storedKey(
  { name, namespace }: { name: string; namespace?: string },
  settings: MigrationSettings,
  at: Origin,
): string | false {
  const [stored, ...more] = Object.values(settings.secret(name, namespace) ?? {})
  return keyFromSecret(name, more.length > 0 ? undefined : stored, 'its only entry', at)
}

function keylessSigner({ keyless = {} }: Authority, at: Origin) {
  if (keyless['ca-cert'] !== undefined) {
    return failClosed(
      at.at('keyless', 'ca-cert'),
      'policy-controller ignores this CA: to trust it, write keyless.roots',
    )
  }
  return { keyless: { identities: (keyless.identities ?? []).map((each) => given(each) ?? {}) } }
}

/**
 * True if an attestation's policy is CUE that every statement of its type satisfies, because it
 * only names that type. CUE sees the statement, which has the URI where the authority has an alias.
 */
export function repeatsPredicateType(policy: unknown, type: string): boolean {
  if (!isRecord(policy)) return false
  const { type: language, data, ...rest } = policy
  if (language !== 'cue' || typeof data !== 'string' || Object.keys(rest).length > 0) return false
  const [line = '', ...more] = data
    .split('\n')
    .map((each) => each.trim())
    .filter((each) => each !== '' && !each.startsWith('//'))
  const uri = Object.hasOwn(ALIASES, type) ? ALIASES[type] : type
  return more.length === 0 && PREDICATE_TYPE.exec(line)?.[1] === uri
}
