import { DOCKER_HUB } from '../../../../image/spelling.ts'
import { listSimpleGlobs } from '../../../../policy/analysis/image-globs.ts'

// A match condition cannot match globs, or try every spelling of an image. So each glob becomes a
// regular expression for one spelling, the full name. In doubt, the pattern keeps an image in the
// entry, so that it has to be verified.

const HUB = 'docker.io/'
const LIBRARY = 'library/'

/**
 * Matches a name such as `bitnami/redis`, whose first segment is no registry host. It also matches
 * `localhost/`, which callers have to exclude.
 */
export const WITHOUT_REGISTRY = '^[^./:]*/'
export const LOCALHOST = 'localhost/'
export const HUB_PREFIXES = { hub: HUB, library: HUB + LIBRARY }

const SHORT = new RegExp(WITHOUT_REGISTRY)

/** Adds the `docker.io/` and `library/` that the name of a Docker Hub image may leave out. */
export function toFullName(image: string): string {
  if (!image.includes('/')) return HUB_PREFIXES.library + image
  return SHORT.test(image) && !image.startsWith(LOCALHOST) ? HUB_PREFIXES.hub + image : image
}

/**
 * The full names that are certainly valid references, with their registry in lower case and no
 * leading zero in its port.
 */
export const USUAL_NAME = String.raw`^[a-z0-9]+((\.|-+)[a-z0-9]+)*(:[1-9][0-9]{0,4})?(/[a-z0-9][a-z0-9_.-]*)+(:[\w.-]{1,128})?(@sha256:[0-9a-f]{64})?$`
/**
 * Matches names with the port 443, or with a nested repository under Docker Hub's `library/`. Such
 * images have further spellings, which the patterns do not cover.
 */
export const UNUSUAL_NAME = String.raw`:443/|^docker\.io/library/.*/`
/** A repository has at most this many characters, so a name of this length is never too long. */
export const MAX_USUAL_CHARS = 255

/** The prefixes of a repository's path that only some spellings of an image have. */
const LEADS = [
  '443/',
  ...['', ...DOCKER_HUB.map((host) => `${host}/`)].flatMap((hub) => [hub, hub + LIBRARY]),
]

const WILDCARD = /[*?]|\[[^\]]*\]/
const FULL_DIGEST = /^[^@]*@sha256:[0-9a-f]{64}$/

/**
 * Returns a regular expression that matches an image's full name whenever the glob matches any
 * spelling of that image. It may match other images too. Undefined if it would match every image.
 */
export function toCoveringPattern(glob: string): string | undefined {
  const patterns = listSimpleGlobs(glob)?.map((each) =>
    listPieces(each)
      .map(({ text, next }) => ({ text: dropLead(text), next }))
      .filter(({ text }) => !'latest'.includes(text))
      .map(({ text, next }, at, all) => {
        const end = next && (at === all.length - 1 ? `(${next}|$)` : next)
        return escapeText(text) + (end ?? '')
      })
      .join('.*'),
  )
  if (patterns === undefined || patterns.includes('')) return undefined
  return [...new Set(patterns)].join('|')
}

/**
 * Splits a glob at its wildcards, and at the colons and `@` around which spellings differ. `next` is
 * the set of characters that can follow a piece in the full name, if that is known. Before the first
 * slash, a colon may begin the port 443, which the full name lacks.
 */
function listPieces(glob: string): { text: string; next: string | undefined }[] {
  const plain = glob.split(WILDCARD).join('*')
  const slash = plain.indexOf('/')
  return [...plain.matchAll(/[^*:@]+/g)].map(({ 0: text, index }) => {
    const end = index + text.length
    if (plain[end] === '*' || end <= slash) return { text, next: undefined }
    return { text, next: slash < 0 ? '[:@/]' : '[:@]' }
  })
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
 * Returns a regular expression for the full names that an exception with this glob certainly
 * exempts. It does not match `name:tag@digest` if the glob names only the tag, because that needs a
 * registry lookup. Undefined if the glob cannot be translated.
 */
export function toExemptingPattern(glob: string): string | undefined {
  const globs = listSimpleGlobs(glob)
  // If a glob has both alternatives and an `@`, whether a digest is exempt depends on all
  // alternatives together, so they cannot be translated one by one.
  if (globs === undefined || glob.includes('[') || (globs.length > 1 && glob.includes('@')))
    return undefined
  const patterns = globs.map((each) => {
    if (FULL_DIGEST.test(each)) return `${translate(each, '[^@]')}$`
    // A final star in the repository's name, or directly after the `@`, exempts an image whatever
    // its tag is.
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

/** Joins results of `toExemptingPattern`, and also lets them match Docker Hub's short names. */
export function joinExemptingPatterns(patterns: readonly string[]): string {
  return `^(${escapeText(HUB)}(${LIBRARY})?)?(${patterns.join('|')})`
}

function translate(glob: string, character: string): string {
  const wildcards: Record<string, string> = { '*': `${character}*`, '?': character }
  return [...glob].map((each) => wildcards[each] ?? escapeText(each)).join('')
}

function escapeText(text: string): string {
  return text.replaceAll(/[.+^$|(){}[\]]/g, '\\$&')
}
