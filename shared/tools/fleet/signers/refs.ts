import { escapeRegex } from '../../escape-regex.ts'

const TAGS = 'refs/tags/'
const BRANCHES = 'refs/heads/'

/** The long-lived branches, whose names stay the same from one release to the next. */
const MAIN_BRANCH = /^refs\/heads\/(main|master|trunk|develop|release|stable)$/

/** `release-1.2`, `1.x`, `v3` or `stable/2026`. */
const RELEASE_BRANCH = /\d\.[\dx]|[-/_](v|releases?[-/_]?|stable[-/_]?)\d/

/** A version in the name of a branch. The digit in `k8s` does not count. */
const VERSION = /(?<=[^a-z0-9]v?|release|stable)\d+(?:[._-](?:\d+|x\b))*/

/** The tags of one part of a monorepo, such as `server@1.0.0` or `server/v1.0.0`. */
const PART_OF_TAG = /^(.+@)[^@/]+$|^(\D+\/)v?\d[^@/]*$/

export const isTag = (ref: string) => ref.startsWith(TAGS)
export const isMainBranch = (ref: string) => MAIN_BRANCH.test(ref)
export const isCommit = (ref: string) => /^[0-9a-f]{40}$/.test(ref)

/** RE2 that matches this text alone, written in printable ASCII. */
export function toPattern(text: string): string {
  return escapeRegex(text).replaceAll(
    /[^ -~]/gu,
    (character) => `\\x{${character.codePointAt(0)?.toString(16)}}`,
  )
}

/**
 * Returns an RE2 pattern that matches this tag or release branch, and those of later releases.
 * Returns undefined if the ref has no version that could vary. No pattern matches a second
 * `@refs/`, with which a branch or a file could pose as a tag.
 */
export function toReleasesPattern(ref: string): string | undefined {
  if (isTag(ref)) {
    const [, beforeAt, beforeSlash] = PART_OF_TAG.exec(ref.slice(TAGS.length)) ?? []
    const part = beforeAt ?? beforeSlash
    if (part === undefined) return ref.includes('@') ? undefined : `${TAGS}[^@]+`
    return /\d\.\d/.test(part) ? undefined : `${TAGS}${toPattern(part)}[^@/]+`
  }
  if (!ref.startsWith(BRANCHES) || ref.includes('@') || !RELEASE_BRANCH.test(ref)) return undefined
  const parts = ref.split(VERSION)
  return parts.length > 1 ? parts.map(toPattern).join('[0-9]+([._-][0-9x]+)*') : undefined
}
