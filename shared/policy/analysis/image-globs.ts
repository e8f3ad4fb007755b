import { AdmissionError } from '../../errors.ts'
import { parseReference } from '../../image/reference.ts'

/** Alternatives of one glob that are checked, since each pair of braces can double their number. */
export const MAX_ALTERNATIVES = 256

/** The escaped brackets of an IPv6 address, which are no set. */
const ADDRESS = /^\\\[[\da-f:.]+\\?\]/i

/** Why a valid glob, or one of its alternatives, matches no image at all. */
export function explainDeadGlob(glob: string): string | undefined {
  return explainAlternatives(glob, explainDead)
}

/**
 * Why a glob matches no image, or misses the tags of the repositories that it seems to name. It
 * misses none if one of the globs `beside` it is the same name with every tag.
 */
export function explainGlobMistake(
  glob: string,
  beside: readonly string[] = [],
): string | undefined {
  return explainMissing(glob, beside, (each) => !/\*$|[:@][^/]*$/.test(simplify(each)))
}

/** The same, but not for a glob such as `shop/*-prod`, whose end may be meant for the end of a tag. */
export function explainUselessGlob(glob: string, beside: readonly string[]): string | undefined {
  return explainMissing(glob, beside, lacksTag)
}

/** True for a glob without braces that names no tag, and so matches none but `latest`. */
export function lacksTag(glob: string): boolean {
  return !/[*:@][^/]*$/.test(simplify(glob))
}

function explainMissing(
  glob: string,
  beside: readonly string[],
  misses: (glob: string) => boolean,
) {
  const hasTags = (name: string) =>
    [glob, ...beside]
      .flatMap(listAlternatives)
      .some((each) => each === `${name}:*` || each === `${name}*`)
  return explainAlternatives(
    glob,
    (each) => explainDead(each) ?? (misses(each) && !hasTags(each) ? adviseEnd(each) : undefined),
  )
}

function explainAlternatives(glob: string, explain: (alternative: string) => string | undefined) {
  const alternatives = listAlternatives(glob)
  for (const alternative of alternatives) {
    const reason = explain(alternative)
    if (reason !== undefined) return alternatives.length > 1 ? `${alternative}: ${reason}` : reason
  }
  return undefined
}

/** Expands the braces of a glob, to at most `MAX_ALTERNATIVES` globs. */
export function listAlternatives(glob: string): string[] {
  let globs = [glob]
  for (;;) {
    const next = globs.flatMap(expandInnermost).slice(0, MAX_ALTERNATIVES)
    if (next.every((each, at) => each === globs[at])) return next
    globs = next
  }
}

function expandInnermost(glob: string): string[] {
  const found = /\{([^{}]*)\}/.exec(glob)
  if (found === null) return [glob]
  const [before, after] = [glob.slice(0, found.index), glob.slice(found.index + found[0].length)]
  return (found[1] ?? '').split(',').map((each) => `${before}${each}${after}`)
}

/** The glob without escapes, and with `?` for each set. */
function simplify(glob: string): string {
  return glob
    .replace(ADDRESS, 'localhost')
    .replaceAll(/\\(.)|\[[^\]]*\]/g, (_, escaped = '?') => escaped)
}

function explainDead(glob: string): string | undefined {
  const text = simplify(glob)
  if (text.includes('://')) return 'an image has no scheme: leave out everything up to ://'
  if (/^\^|\$$|(^|[/:])\.[*+]/.test(text))
    return "a glob is not a regular expression: write * for any text, as in 'registry.example.com/shop/*'"
  if (/[^\w*?./:@-]|\/\/|^[/:@]|(^|\/)\./.test(text))
    return "expected one glob of image names, such as 'registry.example.com/shop/*'"
  if (/[/:@]$/.test(text) || isHostAlone(text)) return adviseEnd(glob)
  // Capital letters are valid only in a tag, and a tag can begin only after the last slash.
  if (/[A-Z].*\/|(^|\/)[^/*?:]*[A-Z][^/]*$/.test(text))
    return 'an image name has no capital letters: write it in lower case'
  if (text.startsWith('sha256:')) return `a digest follows a name: write '*@${glob}'`
  if (/@(?!sha256:[\da-f?]{64}$)[^*]*$/.test(text))
    return 'a digest is sha256: and 64 hexadecimal digits: write all of it, or put a colon before a tag'
  return /[*?]/.test(text) ? undefined : explainInvalidReference(text)
}

function explainInvalidReference(text: string): string | undefined {
  try {
    parseReference(text)
    return undefined
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return thrown.message
    throw thrown
  }
}

function isHostAlone(text: string): boolean {
  return /^(localhost|[^/:@]+\.[^/:@]*[^/:@*])(:\d+)?$/.test(text)
}

function adviseEnd(glob: string): string {
  const name = glob.replace(/[/:@]$/, '')
  const below = `'${name}/*' for every repository below it`
  const tags = isHostAlone(simplify(name)) ? '' : `, or '${name}:*' for every tag of this one`
  return `a glob has to match the whole image, with its tag: write ${below}${tags}`
}

/**
 * Expands a glob's `{a,b}` alternatives. Undefined if there are too many, or if the glob has a
 * backslash, a character outside printable ASCII, or a brace or comma inside `[…]`.
 */
export function listSimpleGlobs(glob: string): string[] | undefined {
  if (/[^ -~]|\\|\[[^\]]*[{},]/.test(glob)) return undefined
  const globs = listAlternatives(glob)
  return globs.length < MAX_ALTERNATIVES ? globs : undefined
}
