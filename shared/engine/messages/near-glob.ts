import { editDistance } from '../../edit-distance.ts'
import { withoutDigest } from '../../image/pin.ts'
import { spellings } from '../../image/spelling.ts'
import type { CompiledPolicy } from '../../policy/types.ts'

/** Two edits cover a swap of neighbouring letters. */
const MAX_TYPOS = 2

/** The ranks of globs that are no typo away from the image. A lower rank is nearer. */
const OTHER_VERSION = 0
const OTHER_REGISTRY = MAX_TYPOS + 1
const OTHER_REPOSITORY = MAX_TYPOS + 2

export interface NearGlob {
  policy: CompiledPolicy
  glob: string
}

/** Finds the glob that comes nearest to matching the image, if any comes near. */
export function findNearGlob(
  image: string,
  policies: readonly CompiledPolicy[],
): NearGlob | undefined {
  const names = [...new Set(spellings(withoutDigest(image)).map(withoutVersion))]
  const ranked = policies.flatMap((policy) =>
    policy.matchImageReferences.flatMap((reference) => {
      if (!('glob' in reference)) return []
      const { glob } = reference
      const rank = Math.min(...names.map((name) => rankGlob(glob, name)))
      return Number.isFinite(rank) ? [{ policy, glob, rank }] : []
    }),
  )
  return ranked.sort((a, b) => a.rank - b.rank)[0]
}

/** Compares the segments that the glob spells out with as many of the repository's name. */
function rankGlob(glob: string, name: string): number {
  const [start = ''] = glob.split(/[*?[{\\]/)
  const written = withoutVersion(start).replace(/\/$/, '').split('/')
  const own = name.split('/').slice(0, written.length)
  if (start === '' || own.length < written.length) return Number.POSITIVE_INFINITY
  const differing = written.flatMap((segment, at) => (segment === own[at] ? [] : [at]))
  const [at] = differing
  if (at === undefined) return OTHER_VERSION
  if (differing.length > 1) return Number.POSITIVE_INFINITY
  const [wanted = '', found = ''] = [written[at], own[at]]
  const typos = Math.abs(wanted.length - found.length) <= MAX_TYPOS && editDistance(wanted, found)
  // A short name that has to be replaced as a whole is no typo.
  if (typos !== false && typos <= MAX_TYPOS && typos * 2 <= wanted.length) return typos
  if (at === 0 && written.length > 1) return OTHER_REGISTRY
  // A registry alone says nothing about whose image it is.
  return at > 1 && at === written.length - 1 ? OTHER_REPOSITORY : Number.POSITIVE_INFINITY
}

/** Removes a tag or digest, or the start of one. A colon before a slash belongs to a port. */
function withoutVersion(text: string): string {
  return text.replace(/@.*|(?<=\/.*):[^/]*$/, '')
}
