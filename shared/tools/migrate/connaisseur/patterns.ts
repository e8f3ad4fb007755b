import { parseReference } from '#shared/image/reference.ts'
import { fits, literalStart } from '../wildcards.ts'

/** Up to Connaisseur 3.3 a pattern matches the whole name; from 3.4 on, any part of it. */
export type PatternReading = 'whole' | 'anywhere'

/** A rule's pattern, and its position in `policy`. */
export interface RankedPattern {
  pattern: string
  index: number
}

/** Up to 3.3, a pattern without a colon is one for every tag. */
export function completePattern(pattern: string, reading: PatternReading): string {
  return reading === 'whole' && !pattern.includes(':') ? `${pattern}:*` : pattern
}

/** The name that patterns are tried on. */
export function getMatchedName(image: string, reading: PatternReading): string {
  const { registry, repository } = parseReference(image)
  const isShort = reading === 'whole' && registry === HUB && !image.startsWith(`${HUB}/`)
  const version = /[:@][^/]*$/.exec(image)?.[0] ?? ':latest'
  return `${isShort ? 'docker.io' : registry}/${repository}${version}`
}

const HUB = 'index.docker.io'

/** `getMatchedName` in CEL. */
export function nameCel(reading: PatternReading): string {
  const registry =
    reading === 'anywhere'
      ? 'image(ref).registry()'
      : `(image(ref).registry() == '${HUB}' && !ref.startsWith('${HUB}/')\n  ? 'docker.io' : image(ref).registry())`
  return `${registry} + '/' + image(ref).repository() +\n (ref.matches('[:@][^/]*$') ? ref.find('[:@][^/]*$') : ':latest')`
}

function loose(pattern: string, reading: PatternReading): string {
  return reading === 'anywhere' ? `*${pattern}*`.replaceAll(/\*+/g, '*') : pattern
}

/** Wildcard patterns for all images that a rule may apply to, also once they are pinned. */
export function widest(pattern: string, reading: PatternReading): string[] {
  const wide = loose(pattern, reading)
  return wide.endsWith('*') || wide.includes('@') ? [wide] : [wide, `${wide}@*`]
}

/**
 * The wildcard pattern for the images that a rule takes from others. One that starts with a
 * registry does so only there, or `evil.example/allowed.example/app` would be exempt.
 */
export function narrowest(pattern: string, reading: PatternReading): string {
  if (reading === 'whole' || !/^([^/*?]*[.:][^/]*|localhost)\//.test(pattern))
    return loose(pattern, reading)
  return `${pattern.replace(/^docker\.io\//, `${HUB}/`)}*`.replaceAll(/\*+/g, '*')
}

/** True if `narrowest` has the same images in both readings. */
export function exemptsAlike(pattern: string): boolean {
  const isOpenAtStart = narrowest(pattern, 'anywhere').startsWith('*')
  return isOpenAtStart === pattern.startsWith('*') && /\*$|sha256:\w{64}$/.test(pattern)
}

/** The rule that Connaisseur picks for a name: the most specific of those that match. */
export function chooseRule<R extends RankedPattern>(
  rules: readonly R[],
  name: string,
  reading: PatternReading,
) {
  const parts = name.split('/')
  const rankOf = (rule: R) => {
    const own = rule.pattern.split('/')
    const shared = own.map((part, index) => sharedStart(part, parts[index] ?? ''))
    return [own.length, ...shared, ...tieBreak(rule, reading)]
  }
  return rules
    .filter(({ pattern }) => fits(loose(pattern, reading), name))
    .sort((a, b) => compareRanks(rankOf(b), rankOf(a)))[0]
}

/**
 * True if Connaisseur prefers `winner` for every image that both match and that fits
 * `narrowest(winner)`. Its choice also depends on the image, so there are pairs without a winner.
 */
export function alwaysBeats(winner: RankedPattern, other: RankedPattern, reading: PatternReading) {
  const [ours, theirs] = [winner.pattern.split('/'), other.pattern.split('/')]
  if (ours.length !== theirs.length) return ours.length > theirs.length
  const known = literalStart(narrowest(winner.pattern, reading)).split('/')
  for (const [index, part] of ours.entries()) {
    const [mine, yours] = [literalStart(part), literalStart(theirs[index] ?? '')]
    const start = known[index] ?? ''
    const [won, lost] = [sharedStart(mine, start), sharedStart(yours, start)]
    const mayGrow = index >= known.length - 1 && lost === start.length && lost < yours.length
    if (mayGrow ? !mine.startsWith(yours) : won < lost) return false
    if (!mayGrow && won > lost) return true
  }
  return compareRanks(tieBreak(winner, reading), tieBreak(other, reading)) > 0
}

/**
 * From 3.4 on, longer components win, then the later rule. Before 3.4, a longer first component
 * wins, then the earlier rule.
 */
function tieBreak({ pattern, index }: RankedPattern, reading: PatternReading): number[] {
  const lengths = pattern.split('/').map((part) => part.length)
  return reading === 'anywhere' ? [...lengths, index] : [lengths[0] ?? 0, -index]
}

function compareRanks(a: readonly number[], b: readonly number[]): number {
  return a.map((each, index) => each - (b[index] ?? 0)).find((gap) => gap !== 0) ?? 0
}

function sharedStart(a: string, b: string): number {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  return length
}

/** False if the starts of two patterns show that no name fits both. */
export function mayOverlap(a: string, b: string): boolean {
  const [first, second] = [literalStart(a), literalStart(b)]
  return first.startsWith(second) || second.startsWith(first)
}
