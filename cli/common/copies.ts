import type { Node } from '#shared/cel/ast.ts'
import { getChildren } from '#shared/cel/tree.ts'
import { isReference, parseReference } from '#shared/image/reference.ts'
import { spellings } from '#shared/image/spelling.ts'
import { denies } from '#shared/policy/decide.ts'
import { compileGlob } from '#shared/policy/glob.ts'
import type { PreparedPolicy } from '#shared/policy/prepare.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { type RegistryCopy, toPlainName } from '#shared/registry/copies.ts'
import { matchesName, prepareImagePolicies } from './matching.ts'
import { escapeGlob, renameGlob, toExample } from './renamed-globs.ts'
import { toRepositoryGlob } from './sample-policies/signer-policy.ts'

/** A denying policy that an image escapes under another of its names. */
export interface OneSidedPolicy {
  policy: CompiledPolicy
  message: string
}

/**
 * The globs of the same images under their other names: at the origin, and in every copy of it.
 * They match no other image. Those that `glob` covers already are left out.
 */
export function listOtherGlobs(glob: string, copies: readonly RegistryCopy[]): string[] {
  const origins = renameGlob(glob, copies, 'origin')
  const copied = [glob, ...origins].flatMap((each) => renameGlob(each, copies, 'prefix'))
  return dropCovered([...origins, ...copied].filter((each) => !covers(glob, each)))
}

/** The messages of `findOneSidedPolicies`. */
export async function describeOneSidedPolicies(
  policies: readonly CompiledPolicy[],
  copies: readonly RegistryCopy[],
  image?: string,
): Promise<string[]> {
  return (await findOneSidedPolicies(policies, copies, image)).map(({ message }) => message)
}

/**
 * Finds the denying policies that match an image under only some of its names. With `image`, it
 * looks at that image alone.
 */
export async function findOneSidedPolicies(
  policies: readonly CompiledPolicy[],
  copies: readonly RegistryCopy[],
  image?: string,
): Promise<OneSidedPolicy[]> {
  if (copies.length === 0) return []
  const names = image === undefined ? undefined : listNames(image, copies)
  const found: OneSidedPolicy[] = []
  for (const prepared of await prepareImagePolicies(policies.filter(denies))) {
    const { policy } = prepared
    const globs = listMissingGlobs(prepared, copies, names).map((glob) => `'${glob}'`)
    if (globs.length === 0) continue
    // A glob would also take the images that an expression leaves out.
    const step = policy.matchImageReferences.some((each) => 'expression' in each)
      ? `extend its matchImageReferences to the same images among ${globs.join(', ')}`
      : `add the ${globs.length === 1 ? 'glob' : 'globs'} ${globs.join(', ')} to its matchImageReferences`
    const message = `policy ${policyKey(policy)} matches images under only one of the names that registries.copies gives them, so a Pod with the other name escapes it: ${step}, or narrow it if it is not meant for those images`
    found.push({ policy, message })
  }
  return found
}

function listMissingGlobs(
  prepared: PreparedPolicy,
  copies: readonly RegistryCopy[],
  names: readonly string[] | undefined,
): string[] {
  const matches = (image: string) => matchesName(prepared, image) !== false
  if (names && (names.every(matches) || !names.some(matches))) return []
  const missing = prepared.policy.matchImageReferences
    .flatMap((each) =>
      'glob' in each
        ? each.glob
        : guessGlobs(each.expression.ast, copies).filter((glob) => matches(toExample(glob))),
    )
    .flatMap((glob) => listOtherGlobs(glob, copies))
    .filter((glob) => !matches(toExample(glob)))
  const findGlob = (name: string) =>
    missing.find((glob) => matchesGlob(glob, name)) ?? toRepositoryGlob(toRepositoryName(name))
  return dropCovered(names?.filter((name) => !matches(name)).map(findGlob) ?? missing)
}

/** An expression cannot be renamed, so it is tried on each entry, and on the names that it quotes. */
function guessGlobs(expression: Node, copies: readonly RegistryCopy[]): string[] {
  const listTexts = (node: Node): string[] =>
    node.k === 'const' && 'string' in node.value
      ? [node.value.string]
      : getChildren(node).flatMap(listTexts)
  return [
    ...copies.flatMap(({ prefix, origin }) => [`${prefix}/`, `${origin}/`]),
    ...listTexts(expression),
  ]
    .filter((start) => isReference(`${start}x`))
    .map((start) => `${escapeGlob(start)}*`)
}

/** The image under each of its names, with the same tag and digest. */
export function listNames(image: string, copies: readonly RegistryCopy[]): string[] {
  const { tag, digest } = parseReference(image)
  const version = `${tag ? `:${tag}` : ''}${digest ? `@${digest}` : ''}`
  const glob = escapeGlob(toRepositoryName(image) + version)
  return [image, ...listOtherGlobs(glob, copies).map(toExample)]
}

export function toRepositoryName(image: string): string {
  const { registry, repository } = parseReference(image)
  return toPlainName(`${registry}/${repository}`)
}

function dropCovered(globs: readonly string[]): string[] {
  let kept: string[] = []
  for (const glob of globs) {
    if (!kept.some((each) => covers(each, glob)))
      kept = [...kept.filter((each) => !covers(glob, each)), glob]
  }
  return kept
}

function covers(wide: string, narrow: string): boolean {
  return matchesGlob(wide, toExample(narrow))
}

export function matchesGlob(glob: string, image: string): boolean {
  return spellings(image).some(compileGlob(glob).matches)
}
