import { mayShareImages } from '../../../policy/analysis/own-evidence.ts'
import { denies } from '../../../policy/decide.ts'
import { isDefaultDeny } from '../../../policy/default-deny.ts'
import { type CompiledPolicy, policyId } from '../../../policy/types.ts'
import type { Entry, Prepared } from '../entries.ts'
import { maySelectBoth } from '../selectors.ts'
import { checksImages } from '../sources.ts'
import { listExemptTerms } from './filter/plan.ts'
import type { FilterTerm } from './filter/types.ts'
import type { PlannedList } from './lists.ts'

/**
 * Lists the policies of a mutating webhook that may pin a tag of a listed Pod. A block resolves the
 * tags that any other policy exempts, and any policy pins its exempt tags for one that needs their
 * digests. One inside of the list is no reason, because it keeps those tags in the entry's name.
 *
 * @param policies all of the cluster's
 */
export function listPinningExemptTags(
  list: PlannedList,
  entry: Entry,
  policies: readonly Prepared[],
): CompiledPolicy[] {
  const denying = policies
    .filter(({ source }) => checksImages(source) && denies(source.base))
    .filter(({ selectors }) => maySelectBoth(selectors, entry.selectors))
    .map(({ source }) => source)
  const listExceptions = ({ exceptions }: CompiledPolicy) =>
    exceptions.filter(({ name }) => list.exceptions?.has(name) ?? true)
  const needing = denying
    .filter((source) => !list.sources.includes(source))
    .map(({ base }) => base)
    .filter((each) => isDefaultDeny(each) || (each.verifyDigest && !each.mutateDigest))
    .map((policy) => ({
      policy,
      terms: listExceptions(policy).flatMap((exception) =>
        listExemptTerms(policy, exception, list.pinning),
      ),
    }))
  const isNeeded = (own: CompiledPolicy, term: FilterTerm) =>
    needing.some(
      ({ policy, terms }) =>
        mayShareImages(policy, own) && !terms.some((wide) => includesTerm(wide, term)),
    )
  const ofTags = list.filter.terms.filter(
    ({ kind, pattern }) => kind === 'exempt' || (kind === 'named' && !pattern.includes('@')),
  )
  return entry.sources
    .map(({ base }) => base)
    .filter((own) => own.mutateDigest && denies(own))
    .filter((own) =>
      own.isBlock
        ? denying.some(({ base }) => base !== own && listExceptions(base).length > 0)
        : ofTags.some((term) => term.policy === policyId(own) && isNeeded(own, term)),
    )
}

/** True if `wide` has the pattern of `term` or matches every image, wherever and for as long as `term` applies. */
function includesTerm(wide: FilterTerm, term: FilterTerm): boolean {
  const getEnd = ({ until = Number.POSITIVE_INFINITY }: FilterTerm) => until
  return (
    [term.pattern, ''].includes(wide.pattern) &&
    (wide.namespace ?? term.namespace) === term.namespace &&
    getEnd(wide) >= getEnd(term)
  )
}
