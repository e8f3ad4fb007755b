import { listGlobStarts, mayOverlap } from '../../../../policy/analysis/glob-starts.ts'
import { listsImageVolumes } from '../../../../policy/analysis/image-volumes.ts'
import { type CompiledException, type CompiledPolicy, policyId } from '../../../../policy/types.ts'
import { readBy } from '../../../../policy/update/affected.ts'
import { distinct } from '../../../grouped.ts'
import { hashAssumption, listAssumptions } from '../list-hash.ts'
import { fitFilter, listDeciding } from './fit.ts'
import { listNamespaces } from './namespaces.ts'
import { listPolicyStarts } from './overlap.ts'
import { isLiteral, toCoveringPattern, toExemptingPattern, toFullName } from './patterns.ts'
import type { FilterTerm, ImageFilter } from './types.ts'

export interface FilterOptions {
  /** The MutatingPolicies that fail open and may write a Pod's images. */
  rewriting: readonly CompiledPolicy[]
  /** The cluster's image policies that may add a digest. */
  pinning: readonly CompiledPolicy[]
  /** The names of the cluster's exceptions. Absent means all. */
  exceptions?: ReadonlySet<string> | undefined
}

/** Finds what the condition of these policies' webhook may leave out of an entry's name. */
export function planFilter(
  policies: readonly CompiledPolicy[],
  { rewriting, pinning, exceptions }: FilterOptions,
): ImageFilter {
  const ids = policies.map(policyId).sort()
  // Nothing is filtered if a MutatingPolicy that fails open may rewrite images. During an outage
  // the rewrite is skipped, so an image that would have needed a signature could look uncovered.
  if (rewriting.length > 0 || policies.some(seesEveryImage))
    return { policies: ids, terms: [], unfit: [], overBudget: [] }
  const exempt = policies.flatMap((policy) =>
    policy.exceptions
      .filter(({ name }) => exceptions?.has(name) ?? true)
      .flatMap((exception) => listExemptTerms(policy, exception, pinning)),
  )
  // The terms that expire soonest come last and are dropped first, so that a short exception for an
  // incident does not push a lasting one out of the condition.
  const getEnd = ({ until = Number.MAX_SAFE_INTEGER }: FilterTerm) => until
  const lastingFirst = distinct(exempt.toSorted((a, b) => getEnd(b) - getEnd(a)))
  const uncovered = policies.flatMap(findUncovered)
  const filter = fitFilter(policies, uncovered, lastingFirst)
  const all = distinct([...filter.terms, ...uncovered, ...lastingFirst])
  return { ...filter, unfit: all.slice(filter.terms.length) }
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
  const translated = policy.matchImageReferences.map((each) =>
    'glob' in each ? toCoveringPattern(each.glob) : undefined,
  )
  const patterns = [...new Set(translated)]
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
  pinning: FilterOptions['pinning'],
): FilterTerm[] {
  const { allowedValues, images = allowedValues ? [] : ['*'], expiresAt } = exception
  const namespaces = listNamespaces(exception) ?? []
  const places = namespaces === 'all' ? [{}] : namespaces.map((namespace) => ({ namespace }))
  const end = expiresAt !== undefined && { until: Math.floor(expiresAt / 1000) * 1000 }
  return images.flatMap((glob) => {
    const kind = isLiteral(glob) ? 'named' : 'exempt'
    const pattern = kind === 'named' ? toFullName(glob) : toExemptingPattern(glob)
    if (pattern === undefined || mayTakeAddedDigest(policy, glob, images, pinning)) return []
    const starts = listGlobStarts(kind === 'named' ? pattern : glob)
    const term = { policy: policyId(policy), kind, pattern, starts, ...end } as const
    return places.map((place) => ({ ...term, ...place }))
  })
}

/**
 * The functions apply `REPOSITORY@*` only to a digest that the sender wrote, and the API server cannot
 * tell that from one that mutate has added. It makes no difference if every tag is exempt too.
 */
export function mayTakeAddedDigest(
  exempting: CompiledPolicy,
  glob: string,
  all: readonly string[],
  pinning: FilterOptions['pinning'],
): boolean {
  return (
    glob.endsWith('@*') &&
    !all.includes(glob.replace(/@\*$/, ':*')) &&
    pinning
      // Without `mutateDigest`, the policy itself adds only the digests that it exempts.
      .filter((policy) => policy.mutateDigest || policy !== exempting)
      .some((policy) => mayOverlap(listPolicyStarts(policy), listGlobStarts(glob)))
  )
}

/** Serializes a term as one of the assumptions that `hashList` hashes. */
export function describeTerm({ policy, kind, pattern, namespace, until }: FilterTerm): string {
  return JSON.stringify([policy, kind, pattern, namespace, until])
}

/** The filter of an older webhook, whose hash has only some of this filter's terms. */
export async function narrowFilter(
  { filter, policies }: { filter: ImageFilter; policies: readonly CompiledPolicy[] },
  hash: string,
): Promise<ImageFilter> {
  const assumed = new Set(listAssumptions(hash))
  const all = [...filter.terms, ...filter.unfit]
  const hashes = await Promise.all(all.map(describeTerm).map(hashAssumption))
  const terms = all.filter((_, at) => assumed.has(hashes[at] ?? ''))
  return { ...filter, policies: listDeciding(policies, terms, filter.anchor), terms, unfit: [] }
}
