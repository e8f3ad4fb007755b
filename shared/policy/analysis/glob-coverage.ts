import { spellings } from '../../image/spelling.ts'
import { compileGlob, isAboutDigests } from '../glob.ts'
import type { CompiledPolicy, LabelSelector } from '../types.ts'
import { listAlternatives, MAX_ALTERNATIVES } from './image-globs.ts'
import { listOwnKeys } from './narrowing.ts'
import { mayShareImages } from './own-evidence.ts'

type Reference = CompiledPolicy['matchImageReferences'][number]

/**
 * Lists the globs and expressions of `policy` whose images default deny gets, and which none of
 * `signers` is known to match in all of their namespaces.
 */
export function listUncovered(
  policy: CompiledPolicy,
  defaultDeny: CompiledPolicy,
  signers: readonly CompiledPolicy[],
): string[] {
  const [own, denied] = [policy, defaultDeny].map(getNamespaceSelector)
  const covering = signers
    .filter((each) => listOwnKeys(getNamespaceSelector(each), own, denied).length === 0)
    .flatMap(listReferences)
  const isCovered = (reference: Reference) => covering.some((each) => contains(each, reference))
  if (listReferences(defaultDeny).every(isCovered)) return []
  return listReferences(policy)
    .filter((each) => mayShareImages({ ...policy, matchImageReferences: [each] }, defaultDeny))
    .filter((each) => !isCovered(each))
    .map((each) => ('glob' in each ? each.glob : each.expression.source))
}

function getNamespaceSelector({ matchConstraints }: CompiledPolicy): LabelSelector | undefined {
  return matchConstraints.namespaceSelector
}

function listReferences({ matchImageReferences: references }: CompiledPolicy): Reference[] {
  if (references.length === 0) return [{ glob: '*' }]
  return references.flatMap((each): Reference[] => {
    const globs = 'glob' in each && !each.glob.includes('\\') ? listAlternatives(each.glob) : []
    return globs.length > 0 && globs.length < MAX_ALTERNATIVES
      ? globs.map((glob) => ({ glob }))
      : [each]
  })
}

/** True if `wide` is known to match every image that `narrow` matches. */
function contains(wide: Reference, narrow: Reference): boolean {
  if (!('glob' in wide))
    return 'expression' in narrow && narrow.expression.source === wide.expression.source
  if (!('glob' in narrow)) return wide.glob === '*'
  if (wide.glob === narrow.glob) return true
  // If its only wildcard is the star, nothing else can match a wildcard in the text of `narrow`.
  const text = narrow.glob.replaceAll(/\[[^\]]*\]|\{.*\}/g, '*')
  return !/[?[{\\]/.test(wide.glob) && compileGlob(wide.glob).matches(text)
}

/** The `globs` that may match an image which none of `others` matches. */
export function listWiderGlobs(globs: readonly string[], others: readonly string[]): string[] {
  return globs.filter((glob) => {
    // The glob of one repository has the spellings of an image.
    const spelled = isOneRepository(glob) ? spellings(glob) : [glob]
    return !others.some((wide) => spelled.some((each) => contains({ glob: wide }, { glob: each })))
  })
}

/**
 * Like `listWiderGlobs`, for globs that were not made from an image, so that no other spelling counts:
 * `ghcr.io:*` reads like a repository of Docker Hub, and matches `ghcr.io:443/any/image` too.
 */
export function listWiderAsWritten(globs: readonly string[], others: readonly string[]): string[] {
  const covers = (wide: string, glob: string) => {
    // A glob of names does not see the digest, which may come with any tag.
    const isBlind = isAboutDigests(glob) && !isAboutDigests(wide)
    return contains({ glob: wide }, { glob: isBlind ? glob.replace(/[@*?[{].*/s, '*') : glob })
  }
  return globs.filter((glob) => !others.some((wide) => covers(wide, glob)))
}

/** True if the glob has wildcards only in its tag or digest. */
export function isOneRepository(glob: string): boolean {
  return /^([^*?[{\\]|\\.)*[:@][^/]*$/.test(glob)
}

export function coversImage(globs: readonly string[], image: string): boolean {
  return globs.some((glob) => matchesGlob(glob, image))
}

export function matchesGlob(glob: string, image: string): boolean {
  return spellings(image).some(compileGlob(glob).matches)
}
