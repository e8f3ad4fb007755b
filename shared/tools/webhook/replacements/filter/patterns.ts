import { DOCKER_HUB } from '../../../../image/spelling.ts'
import { listAlternatives, MAX_ALTERNATIVES } from '../../../../policy/analysis/image-globs.ts'

// A condition has no globs, and cannot try every spelling of an image. So each glob becomes a regular
// expression for one spelling, the full name, and errs on the side that keeps an image in the entry.

const HUB = 'docker.io/'
const LIBRARY = 'library/'

/** An image of Docker Hub whose name leaves out the registry, and one that leaves out `library/` too. */
export const WITHOUT_REGISTRY = '^[^./:]*/'
export const LOCALHOST = 'localhost/'
export const HUB_PREFIXES = { hub: HUB, library: HUB + LIBRARY }

const SHORT = new RegExp(WITHOUT_REGISTRY)

/** The image with the registry and the `library/` that a name of Docker Hub may leave out. */
export function toFullName(image: string): string {
  if (!image.includes('/')) return HUB_PREFIXES.library + image
  return SHORT.test(image) && !image.startsWith(LOCALHOST) ? HUB_PREFIXES.hub + image : image
}

/** The full names that are certainly valid references, with their registry in lower case. */
export const USUAL_NAME = String.raw`^[a-z0-9]+((\.|-+)[a-z0-9]+)*(:[0-9]{1,5})?(/[a-z0-9][a-z0-9_.-]+)+(:[\w.-]{1,128})?(@sha256:[0-9a-f]{64})?$`
/** The default port, and a `library/` that is part of the repository, add spellings that no pattern tries. */
export const UNUSUAL_NAME = String.raw`:443/|^docker\.io/library/.*/`
/** A repository has at most this many characters, so a name of this length is never too long. */
export const MAX_USUAL_CHARS = 255

/** What another spelling can have before the repository's path. */
const LEADS = [
  '443/',
  ...['', ...DOCKER_HUB.map((host) => `${host}/`)].flatMap((hub) => [hub, hub + LIBRARY]),
]

const WILDCARD = /[*?]|\[[^\]]*\]/
const FULL_DIGEST = /^[^@]*@sha256:[0-9a-f]{64}$/

/**
 * Matches the full name of every image of which the glob matches any spelling, and some more.
 * Undefined if that may be every image.
 */
export function toCoveringPattern(glob: string): string | undefined {
  const patterns = listSimpleGlobs(glob)?.map((each) =>
    each
      .split(WILDCARD)
      .flatMap((text) => text.split(/[:@]/))
      .map(dropLead)
      .filter((text) => !'latest'.includes(text))
      .map(escapeText)
      .join('.*'),
  )
  return patterns === undefined || patterns.includes('') ? undefined : patterns.join('|')
}

/** Returns the part of a glob's text that every spelling of a matched image has. */
function dropLead(text: string): string {
  if (LEADS.some((lead) => lead.includes(text))) return ''
  for (let end = text.length; end > 0; end--) {
    if (LEADS.some((lead) => lead.endsWith(text.slice(0, end)))) return text.slice(end)
  }
  return text
}

/**
 * Matches only full names that an exception with this glob exempts without asking a registry. That
 * leaves out a digest behind a tag that the glob names. Undefined if the glob cannot be repeated.
 */
export function toExemptingPattern(glob: string): string | undefined {
  const globs = listSimpleGlobs(glob)
  // With alternatives, whether a digest is exempt depends on all of them together.
  if (globs === undefined || glob.includes('[') || (globs.length > 1 && glob.includes('@')))
    return undefined
  const patterns = globs.map((each) => {
    if (FULL_DIGEST.test(each)) return `${translate(each, '[^@]')}$`
    // A star that begins in the repository's name, or right behind it at the digest, needs no tag.
    const [, folder = '', last, at] = /^([^@]*\/)?([^/:@]*)(@?)\*$/.exec(each) ?? []
    if (last !== undefined)
      return translate(folder, '[^@]') + translate(last, '[^:@]') + (at ? '(:[^/@]*)?@' : '')
    return each.includes('@') ? undefined : `${translate(each, '[^@]')}$`
  })
  return patterns.includes(undefined) ? undefined : patterns.join('|')
}

/** True for a glob that matches one text only. */
export function isLiteral(glob: string): boolean {
  return !/[*?[{\\]/.test(glob)
}

/** Joins such patterns into one that also tries Docker Hub's short names. */
export function joinExemptingPatterns(patterns: readonly string[]): string {
  return `^(${escapeText(HUB)}(${LIBRARY})?)?(${patterns.join('|')})`
}

/** The glob's alternatives. Undefined if a brace may be no alternative, or there are too many. */
function listSimpleGlobs(glob: string): string[] | undefined {
  if (/[^ -~]|\\|\[[^\]]*[{},]/.test(glob)) return undefined
  const globs = listAlternatives(glob)
  return globs.length < MAX_ALTERNATIVES ? globs : undefined
}

function translate(glob: string, character: string): string {
  const wildcards: Record<string, string> = { '*': `${character}*`, '?': character }
  return [...glob].map((each) => wildcards[each] ?? escapeText(each)).join('')
}

function escapeText(text: string): string {
  return text.replaceAll(/[.+^$|(){}[\]]/g, '\\$&')
}
