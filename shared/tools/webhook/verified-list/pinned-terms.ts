import { mayShareImages } from '../../../policy/analysis/own-evidence.ts'
import { denies } from '../../../policy/decide.ts'
import { isDefaultDeny } from '../../../policy/default-deny.ts'
import { type CompiledPolicy, policyId } from '../../../policy/types.ts'
import type { Entry, Prepared } from '../entries.ts'
import { maySelectBoth } from '../selectors.ts'
import { leavesTags, listExemptTerms } from './filter/plan.ts'
import type { FilterTerm } from './filter/types.ts'
import type { PlannedList } from './lists.ts'

/**
 * Lists the terms that leave a tag out of an entry although this webhook would pin it.
 *
 * @param policies all of the cluster's
 */
export function listPinnedTerms(
  list: PlannedList,
  entry: Entry,
  policies: readonly Prepared[],
): FilterTerm[] {
  const pinning = entry.sources.map(({ base }) => base).filter(({ mutateDigest }) => mutateDigest)
  const byId = new Map(pinning.map((policy) => [policyId(policy), policy]))
  const defaultDeny = listDefaultDenyOutside(list, entry, policies)
  return list.filter.terms.filter((term) => {
    const policy = byId.get(term.policy)
    if (policy === undefined || (term.kind === 'named' && term.pattern.includes('@'))) return false
    if (!term.skipsPolicy) return !leavesTags(term)
    // Mutate pins for a skipped cluster-wide policy too, as long as default deny needs the image.
    const isNeeded = (each: DefaultDeny) =>
      mayShareImages(each.policy, policy) && !each.terms.some((own) => includesTerm(own, term))
    return policy.namespace === undefined && defaultDeny.some(isNeeded)
  })
}

/** A default-deny policy, with the terms of its exceptions. */
interface DefaultDeny {
  policy: CompiledPolicy
  terms: readonly FilterTerm[]
}

/** One inside of the list needs no twin, because it keeps the tags that it needs in the entry's name. */
function listDefaultDenyOutside(
  list: PlannedList,
  entry: Entry,
  policies: readonly Prepared[],
): DefaultDeny[] {
  return policies
    .filter(({ source: { base } }) => isDefaultDeny(base) && denies(base))
    .filter(({ source }) => !list.sources.includes(source))
    .filter(({ selectors }) => maySelectBoth(selectors, entry.selectors))
    .map(({ source: { base: policy } }) => ({
      policy,
      terms: policy.exceptions
        .filter(({ name }) => list.exceptions?.has(name) ?? true)
        .flatMap((exception) => listExemptTerms(policy, exception)),
    }))
}

/** True if `wide` has the pattern of `term`, wherever and for as long as `term` applies. */
function includesTerm(wide: FilterTerm, term: FilterTerm): boolean {
  const getEnd = ({ until = Number.POSITIVE_INFINITY }: FilterTerm) => until
  return (
    wide.pattern === term.pattern &&
    (wide.namespace ?? term.namespace) === term.namespace &&
    getEnd(wide) >= getEnd(term)
  )
}
