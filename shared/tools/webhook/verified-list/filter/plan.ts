import { listsImageVolumes } from '../../../../policy/analysis/image-volumes.ts'
import { type CompiledException, type CompiledPolicy, policyId } from '../../../../policy/types.ts'
import { readBy } from '../../../../policy/update/affected.ts'
import { distinct } from '../../../grouped.ts'
import { hashAssumption, listAssumptions } from '../list-hash.ts'
import { listNamespaces } from './namespaces.ts'
import {
  isLiteral,
  toCoveringPattern,
  toExemptingPattern,
  toFormerCoveringPattern,
  toFullName,
} from './patterns.ts'

/** A set of images for which one policy certainly requires no signature. */
export interface FilterTerm {
  /** The `policyId` of that policy. */
  policy: string
  /**
   * - `uncovered`: the images that do not match the pattern, and so are outside the policy.
   * - `exempt`: the images that match the pattern of an exception.
   * - `named`: one exempt image, which is far cheaper to test than a regular expression.
   */
  kind: 'uncovered' | 'exempt' | 'named'
  /** A regular expression for an image's full name or, for `named`, that name. */
  pattern: string
  /** Absent for all namespaces. */
  namespace?: string
  /** The term applies to Pods created before this time: epoch milliseconds, in whole seconds. */
  until?: number
  /** The exception skips the whole policy, which then pins no tag either. */
  skipsPolicy?: true
}

/**
 * Decides which images are left out of the name of a verified list's entry. An image is left out if
 * every policy has a term that matches it.
 */
export interface ImageFilter {
  policies: readonly string[]
  terms: readonly FilterTerm[]
  /** Valid terms that do not fit, or that an earlier release wrote. An older webhook may use them. */
  unfit: readonly FilterTerm[]
}

/** A Pod with more images than this is not filtered, so its entry names all of them. */
export const MAX_FILTERED_IMAGES = 20
// This limits the total length of the patterns that one request is matched against. A match costs a
// fortieth of the pattern's length times the name's. With both limits, that is under 500,000 of an
// expression's cost limit of 1,000,000, of which the authorizer check takes 350,000.
const MAX_PATTERN_CHARS = 3500
/** The fixed cost of each term, counted as this many pattern characters. */
const TERM_CHARS = 4
/** The cost of each `getGroupKey` group, which gets its own regular expression, in characters. */
const GROUP_CHARS = 32
/**
 * The limit for the patterns of all namespaces together. An expression may have 100,000 characters,
 * and escaping makes the patterns longer.
 */
const MAX_TOTAL_CHARS = 30_000

export interface FilterOptions {
  /** The MutatingPolicies that fail open and may write a Pod's images. */
  rewriting: readonly CompiledPolicy[]
  /** The names of the cluster's exceptions. Absent means all. */
  exceptions?: ReadonlySet<string> | undefined
}

/** Finds what the condition of these policies' webhook may leave out of an entry's name. */
export function planFilter(
  policies: readonly CompiledPolicy[],
  { rewriting, exceptions }: FilterOptions,
): ImageFilter {
  const ids = policies.map(policyId).sort()
  // Nothing is filtered if a MutatingPolicy that fails open may rewrite images. During an outage
  // the rewrite is skipped, so an image that would have needed a signature could look uncovered.
  if (rewriting.length > 0 || policies.some(seesEveryImage))
    return { policies: ids, terms: [], unfit: [] }
  const exempt = policies.flatMap((policy) =>
    policy.exceptions
      .filter(({ name }) => exceptions?.has(name) ?? true)
      .flatMap((exception) => listExemptTerms(policy, exception)),
  )
  // The terms that expire soonest come last and are dropped first, so that a short exception for an
  // incident does not push a lasting one out of the condition.
  const getEnd = ({ until = Number.MAX_SAFE_INTEGER }: FilterTerm) => until
  const lastingFirst = exempt.toSorted((a, b) => getEnd(b) - getEnd(a))
  const [exact, former] = [policies.flatMap(findUncovered), policies.flatMap(findFormerlyUncovered)]
  const select = (uncovered: readonly FilterTerm[]) =>
    fitTerms(distinct([...uncovered, ...lastingFirst]))
  // The exact patterns are longer, and must not push exceptions out of the condition.
  const [first, second] = [select(exact), select(former)]
  const terms = second.length > first.length ? second : first
  const all = distinct([...terms, ...exact, ...former, ...lastingFirst])
  return { policies: ids, terms, unfit: all.slice(terms.length) }
}

/** True if an image that the policy does not cover, or exempts, may still change its verdict. */
export function seesEveryImage(policy: CompiledPolicy): boolean {
  // An expression in `matchImageReferences` can fail for any image.
  return readsSpec(policy) || policy.matchImageReferences.some((each) => 'expression' in each)
}

/** True if the policy may read images from the object, and not only from the variable `images`. */
export function readsSpec(policy: CompiledPolicy): boolean {
  const reads = readBy([
    ...policy.images.filter(({ expression }) => !listsImageVolumes(expression)),
    ...policy.variables,
    ...policy.validations,
    ...policy.auditAnnotations.map(({ valueExpression }) => ({ expression: valueExpression })),
    ...policy.attestors.flatMap((each) => (each.kind === 'unresolved' ? each.expressions : [])),
  ])
  return reads.some(([field = 'spec']) => field === 'spec')
}

function findUncovered(policy: CompiledPolicy): FilterTerm[] {
  return toUncovered(policy, [...new Set(translateGlobs(policy, toCoveringPattern))])
}

function findFormerlyUncovered(policy: CompiledPolicy): FilterTerm[] {
  return toUncovered(policy, translateGlobs(policy, toFormerCoveringPattern))
}

function translateGlobs(policy: CompiledPolicy, translate: typeof toCoveringPattern) {
  return policy.matchImageReferences.map((each) =>
    'glob' in each ? translate(each.glob) : undefined,
  )
}

function toUncovered(policy: CompiledPolicy, patterns: (string | undefined)[]): FilterTerm[] {
  if (patterns.length === 0 || patterns.includes(undefined)) return []
  return [{ policy: policyId(policy), kind: 'uncovered', pattern: patterns.join('|') }]
}

/**
 * Returns one term for each pattern and namespace, so that adding a pattern or a namespace to an
 * exception leaves its existing terms unchanged.
 */
export function listExemptTerms(
  policy: CompiledPolicy,
  exception: CompiledException,
): FilterTerm[] {
  const { allowedValues, images = allowedValues ? [] : ['*'], expiresAt } = exception
  const namespaces = listNamespaces(exception) ?? []
  const places = namespaces === 'all' ? [{}] : namespaces.map((namespace) => ({ namespace }))
  const end = expiresAt !== undefined && { until: Math.floor(expiresAt / 1000) * 1000 }
  const whole = exception.images === undefined && ({ skipsPolicy: true } as const)
  return images.flatMap((glob) => {
    const kind = isLiteral(glob) ? 'named' : 'exempt'
    const pattern = kind === 'named' ? toFullName(glob) : toExemptingPattern(glob)
    if (pattern === undefined) return []
    const term = { policy: policyId(policy), kind, pattern, ...end, ...whole } as const
    return places.map((place) => ({ ...term, ...place }))
  })
}

/** True if the term's policy does not apply to its images at all, and so pins none of them. */
export function leavesTags({ kind, skipsPolicy }: FilterTerm): boolean {
  return kind === 'uncovered' || skipsPolicy === true
}

/** Terms with the same key share one test in the condition. */
export function getGroupKey({ policy, kind, namespace, until }: FilterTerm): string {
  return JSON.stringify([policy, kind, namespace, until])
}

/**
 * Keeps the terms that fit within the limits on cost and length. A request is matched only against
 * its own namespace's patterns, so only the costliest namespace counts towards the cost.
 */
function fitTerms(terms: readonly FilterTerm[]): FilterTerm[] {
  const groups = new Set<string>()
  const used = new Map<string | undefined, number>()
  let [shared, total] = [0, 0]
  return terms.filter((term) => {
    const { kind, pattern, namespace } = term
    const group = groups.has(getGroupKey(term)) ? 0 : GROUP_CHARS
    const matched = group + (kind === 'named' ? 0 : pattern.length)
    const own = namespace === undefined ? 0 : (used.get(namespace) ?? 0) + matched
    const next = shared + TERM_CHARS + (namespace === undefined ? matched : 0)
    const written = total + group + pattern.length
    if (next + Math.max(own, ...used.values()) > MAX_PATTERN_CHARS || written > MAX_TOTAL_CHARS)
      return false
    shared = next
    total = written
    used.set(namespace, own)
    groups.add(getGroupKey(term))
    return true
  })
}

/** Serializes a term as one of the assumptions that `hashList` hashes. */
export function describeTerm({ policy, kind, pattern, namespace, until }: FilterTerm): string {
  return JSON.stringify([policy, kind, pattern, namespace, until])
}

/** The filter of an older webhook, whose hash has only some of this filter's terms. */
export async function narrowFilter(filter: ImageFilter, hash: string): Promise<ImageFilter> {
  const assumed = new Set(listAssumptions(hash))
  const all = [...filter.terms, ...filter.unfit]
  const hashes = await Promise.all(all.map(describeTerm).map(hashAssumption))
  return { ...filter, terms: all.filter((_, at) => assumed.has(hashes[at] ?? '')), unfit: [] }
}
