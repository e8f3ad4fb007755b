import { isDeepStrictEqual } from 'node:util'
import { matchesName, prepareImagePolicies } from '#cli/common/matching.ts'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import type { Scope } from '#cli/common/sample-policies/signer-policy.ts'
import { readText } from '#cli/files/read.ts'
import { isRecord } from '#shared/json.ts'
import { denies } from '#shared/policy/decide.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import { listObjects, readDocuments } from '#shared/policy/document/read.ts'
import { Diagnostics, own } from '#shared/policy/document/shape.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Settings } from '../settings.ts'

const SCOPE_FIELDS = [
  'failurePolicy',
  'matchConstraints',
  'matchConditions',
  'autogen',
  'images',
] as const

/** What a new policy has to fit in with. Without a project, that is nothing. */
export interface Project {
  names: readonly string[]
  /** The image policies that match the image. */
  matching: readonly CompiledPolicy[]
  defaultDeny: CompiledPolicy | undefined
  /** That of the default-deny policy without its selectors, unless it is the one that `init` writes. */
  scope: Scope | undefined
}

/** Throws `POLICY_INVALID` if the project's policies do not load. */
export async function readProject(image: string, settings: Settings): Promise<Project> {
  const { folder, projectPolicies } = settings
  if (folder === undefined)
    return { names: [], matching: [], defaultDeny: undefined, scope: undefined }
  // `lint` reports the notes on files, such as the empty one that the shell has made for the output.
  const loaded = await loadPolicyFolder(folder, projectPolicies, () => undefined)
  const prepared = await prepareImagePolicies(loaded.policies)
  const written = prepared.map(({ policy }) => policy)
  const matching = prepared.filter((each) => matchesName(each, image)).map(({ policy }) => policy)
  const rank = (each: CompiledPolicy) => 2 * Number(matching.includes(each)) + Number(denies(each))
  const [defaultDeny] = written.filter(isDefaultDeny).sort((a, b) => rank(b) - rank(a))
  return {
    names: [...loaded.policies, ...loaded.background].map(({ name }) => name),
    matching,
    defaultDeny,
    scope: defaultDeny && (await readScope(defaultDeny)),
  }
}

/**
 * A signer's policy counts only in the requests that it matches, so it needs the rules of the
 * default-deny policy. They are read as written, since a compiled policy has lost `autogen`.
 */
async function readScope({ source, name }: CompiledPolicy): Promise<Scope | undefined> {
  const { text } = await readText(source.replace(/:\d+$/, ''), 'POLICY_INVALID')
  const scope = findScope(text, name)
  return isDeepStrictEqual(scope, findScope(renderDefaultDeny(name), name)) ? undefined : scope
}

function findScope(text: string, name: string): Scope {
  const spec = readDocuments(text)
    .documents.flatMap((document) => listObjects(document, new Diagnostics()))
    .map(({ value }) => value)
    .find(
      ({ kind, metadata }) =>
        kind === 'ImageValidatingPolicy' && isRecord(metadata) && metadata.name === name,
    )?.spec
  const fields = SCOPE_FIELDS.map((field) => [field, isRecord(spec) ? own(spec, field) : undefined])
  const scope: Scope = Object.fromEntries(fields.filter(([, value]) => value !== undefined))
  if (!isRecord(scope.matchConstraints)) return scope
  // Selectors say where unknown images are denied. The vendor's images need its signature everywhere.
  const { namespaceSelector: _, objectSelector: __, ...matchConstraints } = scope.matchConstraints
  return { ...scope, matchConstraints }
}
