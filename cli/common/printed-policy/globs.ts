import { spellings } from '#shared/image/spelling.ts'
import type { RegistryCopy } from '#shared/registry/copies.ts'
import { listOtherGlobs, matchesGlob } from '../copies.ts'
import { contains } from '../default-deny/overlap.ts'

/** Policies match the name in the Pod, so a printed one has the globs of the origin and of its copies. */
export function addOtherNames(globs: readonly string[], copies: readonly RegistryCopy[]): string[] {
  return [...new Set([...globs, ...globs.flatMap((glob) => listOtherGlobs(glob, copies))])]
}

/** The `globs` that may match an image which none of `others` matches. */
export function listWiderGlobs(globs: readonly string[], others: readonly string[]): string[] {
  return globs.filter((glob) => {
    // The glob of one repository has the spellings of an image.
    const spelled = isOneRepository(glob) ? spellings(glob) : [glob]
    return !others.some((wide) => spelled.some((each) => contains({ glob: wide }, { glob: each })))
  })
}

/** True if the glob has wildcards only in its tag or digest. */
export function isOneRepository(glob: string): boolean {
  return /^([^*?[{\\]|\\.)*[:@][^/]*$/.test(glob)
}

export function coversImage(globs: readonly string[], image: string): boolean {
  return globs.some((glob) => matchesGlob(glob, image))
}
