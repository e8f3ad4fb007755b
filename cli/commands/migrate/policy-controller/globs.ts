import { parseReference } from '#shared/image/reference.ts'
import { indented, or, quoted } from '../expression.ts'
import { escapeRegex, fitsCel } from '../wildcards.ts'

/** The characters that policy-controller allows in a glob. */
export const VALID_GLOB = /^[\w\-:/*.@]+$/

/** Two short globs stand for Docker Hub. */
export function fullGlob(glob: string): string {
  if (glob === '*') return 'index.docker.io/library/*'
  return glob === '*/*' ? 'index.docker.io/*/*' : glob
}

/** `**` is any text, and `*` any without a slash. */
function regexOf(glob: string): string {
  const parts = glob.split(/(\*+)/)
  const wild = (stars: string) => (stars === '*' ? '[^/]*' : '.*')
  return `^${parts.map((part, index) => (index % 2 === 1 ? wild(part) : escapeRegex(part))).join('')}$`
}

/** A glob of `matchImageReferences` for at least these images, also before they are pinned. */
export function widened(glob: string): string {
  return glob.replace(/(:[^/]*|@.*)$/, '*').replaceAll(/\*+/g, '*')
}

/** Globs are tried on the full name of the pinned image alone, and that has no tag. */
export function matchesGlobs(globs: readonly string[], image: string): boolean {
  const { registry, repository, digest } = parseReference(image)
  return globs.some((glob) => new RegExp(regexOf(glob)).test(`${registry}/${repository}@${digest}`))
}

const NAME = "image(ref).registry() + '/' + image(ref).repository() + '@' + image(ref).digest()"

/** `matchesGlobs` in CEL, for a pinned `ref`. */
export function globsCel(globs: readonly string[]): string {
  const test = or(
    globs.map((glob) =>
      /^[^*]*(\*\*)?$/.test(glob)
        ? fitsCel('name', [glob])
        : `name.matches(${quoted(regexOf(glob))})`,
    ),
  )
  return test === 'true' || test === 'false' ? test : `[${NAME}].exists(name,\n${indented(test)})`
}

/** What to write in place of a glob that plainly fits no such name. */
export function adviceOnGlob(glob: string): string | undefined {
  if (/^(docker\.io\/|(?!localhost\/)[^*.:/]+\/)/.test(glob) || !/\/|\*\*/.test(glob)) {
    return 'start it with the registry, which is index.docker.io for Docker Hub'
  }
  const path = glob.replace(/^[^/]*:[\d*]+(?=[/*])/, '')
  if (path.replace(/(\*|sha256):[0-9a-f]*(\*|$)/, '').includes(':'))
    return 'replace the tag with @*'
  return /(\*[0-9a-f]*|:[0-9a-f]{64})$/.test(glob) ? undefined : 'end it with @*'
}
