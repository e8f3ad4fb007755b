import { sha256, toHex, utf8 } from '../../bytes.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { AdmissionError } from '../../errors.ts'
import { canonicalJson, type JsonValue } from '../../json.ts'
import { withHash } from '../../signature/attestor.ts'
import { resolveKeyReference } from '../../signature/keys/kms-reference.ts'
import {
  checkIdentities,
  createNotaryAttestor,
  demandCertificates,
  hasSigningProfiles,
} from '../../signature/notary/attestor.ts'
import type { RevocationMode } from '../../signature/revocation/types.ts'
import { normalizeMirror } from '../../signature/sigstore/mirror.ts'
import type { AttestorDraft } from '../../signature/types.ts'
import { attestorSources } from '../document/attestor-expressions.ts'
import { type AttestorFields, isGiven, type NotaryFields } from '../document/attestors.ts'
import { checkSecrets } from '../document/credentials.ts'
import type { LoadOptions } from '../document/options.ts'
import type { PolicySpec } from '../document/schema.ts'
import { type Diagnostics, formatPath, type Path } from '../document/shape.ts'
import {
  type AttestorExpression,
  type FromConfig,
  getDraft,
  type PolicyAttestor,
} from '../types.ts'
import {
  type CosignDraft,
  checkedCosign,
  cosignDraft,
  FieldDiagnostic,
  hashTufRoot,
} from './cosign.ts'

/** Part of every policy hash. Increment it when the meaning of an unchanged document changes. */
const POLICY_HASH_VERSION = 1

/** Settings from outside `spec.attestors` that apply to all attestors of a policy. */
export interface AttestorContext {
  /** From the policy's annotations. */
  predicateTypes: readonly string[]
  /** The attestors that trust every enabled version of their key. */
  allKeyVersions: readonly string[]
  revocation: RevocationMode | undefined
  /** By attestor name. */
  identities: ReadonlyMap<string, readonly string[]>
  /** Checked expressions by path. */
  compiled: ReadonlyMap<string, CheckedExpression>
}

/**
 * Compiles the attestors of a policy. Literal keys are validated here, so that a bad one fails at
 * load time; the results of expressions are validated at request time.
 */
export async function compileAttestors(
  spec: PolicySpec,
  path: Path,
  context: AttestorContext,
  options: LoadOptions,
  errors: Diagnostics,
): Promise<PolicyAttestor[]> {
  const attestors: PolicyAttestor[] = []
  for (const [index, fields] of spec.attestors.entries()) {
    const where = [...path, 'attestors', index]
    checkPullSecrets(fields, where, options, errors)
    try {
      const attestor = await attestorOf(fields, where, context, options)
      const fromConfig = await describeFromConfig(fields, getDraft(attestor), context, options)
      attestors.push({ ...attestor, ...(fromConfig && { fromConfig }) })
    } catch (error) {
      if (!(error instanceof AdmissionError)) throw error
      const code = error.code === 'POLICY_UNSUPPORTED' ? error.code : 'POLICY_INVALID'
      errors.add([...where, ...failingField(fields, error)], error.message, code)
    }
  }
  return attestors
}

/**
 * SHA-256 hex of everything a verdict depends on. It includes resolved KMS references, because the
 * same alias can name a different key in another region.
 */
export async function policyHash(
  spec: PolicySpec,
  attestors: readonly PolicyAttestor[],
  options: LoadOptions,
): Promise<string> {
  const keys = attestors.map((attestor) => {
    const draft = getDraft(attestor)
    const kms = draft.kind === 'cosign-key' && 'kms' in draft.key ? draft.key.kms : undefined
    const resolved = kms === undefined ? null : { ...resolveKey(kms, options) }
    return { name: attestor.name, hash: attestor.hash, resolved }
  })
  // A spec with its defaults is JSON: it was read from JSON values.
  const content = { version: POLICY_HASH_VERSION, spec: spec as unknown as JsonValue, keys }
  return toHex(await sha256(utf8(canonicalJson(content))))
}

function checkPullSecrets(
  fields: AttestorFields,
  path: Path,
  { registries }: LoadOptions,
  errors: Diagnostics,
): void {
  const secrets = 'cosign' in fields ? (fields.cosign.source?.PullSecrets ?? []) : []
  if (registries === undefined) return
  const names = secrets.map(({ name }) => name)
  checkSecrets(names, [...path, 'cosign', 'source', 'PullSecrets'], registries, errors)
}

async function attestorOf(
  fields: AttestorFields,
  path: Path,
  context: AttestorContext,
  options: LoadOptions,
): Promise<PolicyAttestor> {
  const { predicateTypes, allKeyVersions, compiled } = context
  const kms = 'cosign' in fields ? fields.cosign.key?.kms : undefined
  if (kms !== undefined) resolveKey(kms, options)
  const draft =
    'notary' in fields
      ? notaryDraft(fields, context, options)
      : await cosignDraft(fields, predicateTypes, options)
  if (draft.kind === 'cosign-key' && allKeyVersions.includes(draft.name)) draft.allVersions = true
  const sources = attestorSources(fields)
  if (sources.length === 0) {
    return draft.kind === 'notary' ? createNotaryAttestor(draft) : checkedCosign(draft)
  }
  const gaps = sources.map(({ at }) => formatPath(at))
  await (draft.kind === 'notary' ? checkNotary(draft, gaps) : checkCosign(draft, gaps))
  const expressions = sources.flatMap(({ path: below, gives, at }): AttestorExpression[] => {
    const expression = compiled.get(formatPath([...path, ...below]))
    // An expression that failed to compile has already been reported.
    return expression === undefined ? [] : [{ gives, at, expression }]
  })
  const { hash } = await withHash({
    name: draft.name,
    draft,
    sources: sources.map(({ at, source }) => [formatPath(at), source]),
  })
  return { kind: 'unresolved', name: draft.name, draft, expressions, hash }
}

/** Returns undefined if the attestor has nothing that a config could supply. */
async function describeFromConfig(
  fields: AttestorFields,
  draft: AttestorDraft,
  { revocation }: AttestorContext,
  options: LoadOptions,
): Promise<FromConfig | undefined> {
  if (draft.kind === 'notary')
    return revocation === undefined && !hasSigningProfiles(draft) ? { revocation: true } : {}
  const { key: { kms } = {}, tuf, trustedRoot } = 'cosign' in fields ? fields.cosign : {}
  const key = kms === undefined ? undefined : { key: JSON.stringify(resolveKey(kms, options)) }
  if (draft.trust?.root === undefined) return key
  if (isGiven(trustedRoot)) return { ...key }
  const tufRoot = await hashTufRoot(tuf)
  return { ...key, mirror: normalizeMirror(tuf?.mirror), ...(tufRoot && { tufRoot }) }
}

type NotaryDraft = Extract<AttestorDraft, { kind: 'notary' }>

export function notaryDraft(
  { name, notary }: NotaryFields,
  { identities, revocation: annotated }: Pick<AttestorContext, 'identities' | 'revocation'>,
  options: LoadOptions,
): NotaryDraft {
  const { certs, tsaCerts } = notary
  const trustedIdentities = identities.get(name)
  const trusted = trustedIdentities === undefined ? {} : { trustedIdentities }
  // The config's mode is about third parties' responders. Only the policy can turn AWS Signer's off.
  const forProfiles = annotated === 'skip' ? 'skip' : 'strict'
  const revocation = hasSigningProfiles(trusted)
    ? forProfiles
    : (annotated ?? options.notaryRevocation ?? 'strict')
  return {
    kind: 'notary',
    name,
    certs: certs.value ?? '',
    ...(tsaCerts?.value === undefined ? {} : { tsaCerts: tsaCerts.value }),
    ...trusted,
    ...(revocation === 'skip' ? {} : { revocation }),
  }
}

function checkNotary(draft: NotaryDraft, gaps: readonly string[]): void {
  const { certs, tsaCerts } = draft
  if (certs !== '') demandCertificates(certs, 'certs')
  if (tsaCerts !== undefined) demandCertificates(tsaCerts, 'tsaCerts')
  checkIdentities(gaps.includes('tsaCerts') ? { ...draft, tsaCerts: '' } : draft)
}

/** Validates the literal parts of a draft. `gaps` are the fields that expressions will supply. */
async function checkCosign(draft: CosignDraft, gaps: readonly string[]): Promise<void> {
  const isRootFromExpression = gaps.includes('trust.root')
  // `cosignDraft` has already validated the other trust settings, without the root.
  const trust = isRootFromExpression
    ? { ...draft.trust, ignoreTlog: true, ignoreSct: true }
    : draft.trust
  switch (draft.kind) {
    case 'cosign-key':
      if (!gaps.includes('key.data')) await checkedCosign(draft)
      return
    case 'cosign-keyless': {
      const identities = draft.identities.map((identity, index) =>
        gaps.includes(`identities[${index}].subject`) ? { ...identity, subject: 'any' } : identity,
      )
      await checkedCosign({ ...draft, identities, trust: trust ?? {} })
      return
    }
    case 'cosign-certificate':
      if ((draft.certificate ?? draft.chain) === undefined) return
      await checkedCosign({ ...draft, ...(trust === undefined ? {} : { trust }) })
  }
}

function resolveKey(reference: string, { kmsRegion, kmsEndpoints, kmsVault }: LoadOptions) {
  return resolveKeyReference(reference, {
    ...(kmsRegion === undefined ? {} : { region: kmsRegion }),
    ...(kmsEndpoints === undefined ? {} : { endpoints: kmsEndpoints }),
    ...(kmsVault === undefined ? {} : { vault: kmsVault }),
  })
}

/** The path, within the attestor, of the field that an error is about. */
function failingField(fields: AttestorFields, error: AdmissionError): Path {
  if (error instanceof FieldDiagnostic) return error.path
  return 'notary' in fields ? ['notary'] : ['cosign', 'key', 'kms']
}
