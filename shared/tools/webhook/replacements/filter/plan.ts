import { listsImageVolumes } from '../../../../policy/analysis/image-volumes.ts'
import { type CompiledException, type CompiledPolicy, policyId } from '../../../../policy/types.ts'
import { readBy } from '../../../../policy/update/affected.ts'
import { distinct } from '../../../grouped.ts'
import { hashAssumption, listAssumptions } from '../list-hash.ts'
import { listNamespaces } from './namespaces.ts'
import { isLiteral, toCoveringPattern, toExemptingPattern, toFullName } from './patterns.ts'

/** Images that one policy certainly does not ask a signature of. */
export interface FilterTerm {
  /** The `policyId` of that policy. */
  policy: string
  /**
   * `uncovered`: the images that do not match the pattern. `exempt`: those that match it. `named`:
   * one exempt image, which costs a condition far less.
   */
  kind: 'uncovered' | 'exempt' | 'named'
  /** A regular expression for an image's full name or, for `named`, that name. */
  pattern: string
  /** Absent for all namespaces. */
  namespace?: string
  /** It holds for Pods that are created before this time, epoch milliseconds in whole seconds. */
  until?: number
}

/** Says which images an entry leaves out: those for which each policy has a term that holds. */
export interface ImageFilter {
  policies: readonly string[]
  terms: readonly FilterTerm[]
  /** The terms that hold too, and do not fit into the condition. An older webhook may have them. */
  unfit: readonly FilterTerm[]
}

/** The most images of a Pod that are filtered, and the most characters of all patterns together. */
export const MAX_FILTERED_IMAGES = 20
// A match costs a fortieth of the pattern's length times the name's. With both limits that is less
// than 500,000 of an expression's 1,000,000, of which the authorizer takes 350,000.
const MAX_PATTERN_CHARS = 3500
/** What a namespace or a further pattern adds to the condition, counted as that many characters. */
const TERM_CHARS = 4
/** What each different namespace and end adds, because it gets a regular expression of its own. */
const GROUP_CHARS = 32
/** The patterns of all namespaces together. An expression holds 100,000 characters, with escapes. */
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
  // A skipped rewrite leaves an uncovered image where the functions would have seen a covered one.
  if (rewriting.length > 0 || policies.some(seesEveryImage))
    return { policies: ids, terms: [], unfit: [] }
  const exempt = policies.flatMap((policy) =>
    policy.exceptions
      .filter(({ name }) => exceptions?.has(name) ?? true)
      .flatMap((exception) => listExemptTerms(policy, exception)),
  )
  // Those that end soonest come last, so that an exception for an incident pushes no other one out.
  const getEnd = ({ until = Number.MAX_SAFE_INTEGER }: FilterTerm) => until
  const lastingFirst = exempt.toSorted((a, b) => getEnd(b) - getEnd(a))
  const all = distinct([...policies.flatMap(findUncovered), ...lastingFirst])
  const terms = fitTerms(all)
  return { policies: ids, terms, unfit: all.filter((term) => !terms.includes(term)) }
}

/** True if an image that the policy does not cover, or exempts, may still change its verdict. */
export function seesEveryImage(policy: CompiledPolicy): boolean {
  const reads = readBy([
    ...policy.images.filter(({ expression }) => !listsImageVolumes(expression)),
    ...policy.variables,
    ...policy.validations,
    ...policy.auditAnnotations.map(({ valueExpression }) => ({ expression: valueExpression })),
    ...policy.attestors.flatMap((each) => (each.kind === 'unresolved' ? each.expressions : [])),
  ])
  // An expression in `matchImageReferences` can fail for any image.
  return (
    reads.some(([field = 'spec']) => field === 'spec') ||
    policy.matchImageReferences.some((each) => 'expression' in each)
  )
}

function findUncovered(policy: CompiledPolicy): FilterTerm[] {
  const patterns = policy.matchImageReferences.map((each) =>
    'glob' in each ? toCoveringPattern(each.glob) : undefined,
  )
  if (patterns.length === 0 || patterns.includes(undefined)) return []
  return [{ policy: policyId(policy), kind: 'uncovered', pattern: patterns.join('|') }]
}

/** One term for each pattern and namespace, so that adding either to an exception keeps the others. */
export function listExemptTerms(
  policy: CompiledPolicy,
  exception: CompiledException,
): FilterTerm[] {
  const { allowedValues, images = allowedValues ? [] : ['*'], expiresAt } = exception
  const namespaces = listNamespaces(exception) ?? []
  const places = namespaces === 'all' ? [{}] : namespaces.map((namespace) => ({ namespace }))
  const end = expiresAt !== undefined && { until: Math.floor(expiresAt / 1000) * 1000 }
  return images.flatMap((glob) => {
    const kind = isLiteral(glob) ? 'named' : 'exempt'
    const pattern = kind === 'named' ? toFullName(glob) : toExemptingPattern(glob)
    if (pattern === undefined) return []
    return places.map((place) => ({ policy: policyId(policy), kind, pattern, ...place, ...end }))
  })
}

/** Terms with the same key share one test in the condition. */
export function getGroupKey({ policy, kind, namespace, until }: FilterTerm): string {
  return JSON.stringify([policy, kind, namespace, until])
}

/** A request is in one namespace, so only the patterns of that one are matched. */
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

/** The term as an assumption of a list's hash. */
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
