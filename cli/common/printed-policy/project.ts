import { isDeepStrictEqual } from 'node:util'
import { matchesName, prepareImagePolicies } from '#cli/common/matching.ts'
import { DEFAULT_DENY_NAME, renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import type { Scope } from '#cli/common/sample-policies/signer-policy.ts'
import { readText } from '#cli/files/read.ts'
import type { Config } from '#shared/deployment/config.ts'
import { isReference } from '#shared/image/reference.ts'
import { isRecord } from '#shared/json.ts'
import { listAlternatives } from '#shared/policy/analysis/image-globs.ts'
import { listNames } from '#shared/policy/analysis/other-names.ts'
import { toExample } from '#shared/policy/analysis/renamed-globs.ts'
import { findSharedImage } from '#shared/policy/analysis/shared-image.ts'
import { namesSigner } from '#shared/policy/analysis/signers.ts'
import { denies } from '#shared/policy/decide.ts'
import { getSignerSetting, isDefaultDeny, type SignerSetting } from '#shared/policy/default-deny.ts'
import { listObjects, readDocuments } from '#shared/policy/document/read.ts'
import { Diagnostics, own } from '#shared/policy/document/shape.ts'
import type { PreparedPolicy } from '#shared/policy/prepare.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { RegistryCopy } from '#shared/registry/copies.ts'

const SCOPE_FIELDS = [
  'failurePolicy',
  'matchConstraints',
  'matchConditions',
  'autogen',
  'images',
] as const

/** What a new policy has to fit in with. */
export interface Project {
  policies: readonly CompiledPolicy[]
  copies: readonly RegistryCopy[]
  setting: SignerSetting
  /** The cluster-wide policies that ask for a signer. */
  signers: readonly PreparedPolicy[]
  defaultDeny: CompiledPolicy | undefined
  /** The requests that the default-deny policy matches, apart from its selectors. Undefined if they are those that `init` writes. */
  scope: Scope | undefined
}

/** Of several default-deny policies, it takes one that matches `image`, and one that denies. */
export async function readProject(
  policies: readonly CompiledPolicy[],
  config: Config | undefined,
  image?: string,
): Promise<Project> {
  const prepared = await prepareImagePolicies(policies)
  const [cluster] = config?.clusters ?? []
  const setting = cluster ? getSignerSetting(cluster) : {}
  const rank = (each: PreparedPolicy) =>
    (image && matchesName(each, image) ? 2 : 0) + Number(denies(each.policy))
  const defaultDeny = prepared
    .filter(({ policy }) => isDefaultDeny(policy))
    .sort((a, b) => rank(b) - rank(a))[0]?.policy
  return {
    policies,
    copies: config?.registries.copies ?? [],
    setting,
    signers: prepared.filter(({ policy }) => namesSigner(policy)),
    defaultDeny,
    scope: defaultDeny && (await readScope(defaultDeny)),
  }
}

/** The signers' policies that match the image, at its origin or in a copy. */
export function listMatchingSigners(
  { signers, copies }: Pick<Project, 'signers' | 'copies'>,
  image: string,
): CompiledPolicy[] {
  const names = isReference(image) ? listNames(image, copies) : [image]
  return signers
    .filter((each) => names.some((name) => matchesName(each, name)))
    .map(({ policy }) => policy)
}

/** A signer's policy that matches some images of other globs, with one of those images. */
export interface Overlap {
  policy: CompiledPolicy
  image: string
}

/** The signers' policies that match some images of these globs. */
export function listOverlappingSigners(
  { signers }: Pick<Project, 'signers'>,
  globs: readonly string[],
): Overlap[] {
  const examples = globs.flatMap(listAlternatives).map(toExample)
  return signers.flatMap((each) => {
    const { policy } = each
    const own = policy.matchImageReferences.flatMap((one) => ('glob' in one ? one.glob : []))
    // An expression can only be asked about examples.
    const image = findSharedImage(globs, own) ?? examples.find((one) => matchesName(each, one))
    return image === undefined ? [] : { policy, image }
  })
}

export function getFile({ source }: CompiledPolicy): string {
  return source.replace(/:\d+$/, '')
}

/**
 * A signer's policy counts only in the requests that it matches, so it needs the rules of the
 * default-deny policy. They are read as written, since a compiled policy has lost `autogen`.
 */
async function readScope(policy: CompiledPolicy): Promise<Scope | undefined> {
  const { text } = await readText(getFile(policy), 'POLICY_INVALID')
  const scope = findScope(text, policy.name)
  if (!isRecord(scope.matchConstraints)) return scope
  // Selectors say where unknown images are denied. The vendor's images need its signature everywhere.
  const { namespaceSelector: _, objectSelector: __, ...matchConstraints } = scope.matchConstraints
  return omitUsualScope({ ...scope, matchConstraints })
}

/** Undefined for the scope that `init` writes, which is rendered in a shorter form. */
export function omitUsualScope(scope: Scope): Scope | undefined {
  const usual = findScope(renderDefaultDeny(), DEFAULT_DENY_NAME)
  return isDeepStrictEqual(structuredClone(scope), structuredClone(usual)) ? undefined : scope
}

/** The scope of the policy with this name in a file's text. */
export function findScope(text: string, name: string): Scope {
  const spec = readDocuments(text)
    .documents.flatMap((document) => listObjects(document, new Diagnostics()))
    .map(({ value }) => value)
    .find(
      ({ kind, metadata }) =>
        kind === 'ImageValidatingPolicy' && isRecord(metadata) && metadata.name === name,
    )?.spec
  const fields = SCOPE_FIELDS.map((field) => [field, isRecord(spec) ? own(spec, field) : undefined])
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined))
}
