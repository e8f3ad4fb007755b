import { describeNames, withUrlRange } from '../../policy/mutation/url-range.ts'
import { type Entry, fineEntry, listShadowed, type Prepared, sharedEntries } from './entries.ts'
import type { Webhook } from './types.ts'
import { digest } from './url-segment.ts'

/**
 * Groups MutatingPolicies, which come sorted, into webhooks. The API server calls those in their
 * order, so only neighbours share one: the policies then run by name, whatever their settings.
 */
export function groupInOrder(policies: readonly Prepared[]): Entry[] {
  const shadowed = listShadowed(policies)
  const getGroup = (each: Prepared) =>
    each.isFineGrained || shadowed.has(each)
      ? undefined
      : `${each.source.route} ${each.failure} ${each.hash}`
  const runs: { group: string | undefined; first: Prepared; members: Prepared[] }[] = []
  for (const policy of policies) {
    const [group, last] = [getGroup(policy), runs.at(-1)]
    if (group !== undefined && last?.group === group) last.members.push(policy)
    else runs.push({ group, first: policy, members: [policy] })
  }
  return runs.flatMap(({ group, first, members }, at) => {
    if (group === undefined) return fineEntry(first)
    const isOnly = runs.every(
      (run) =>
        !run.group ||
        run.first.source.route !== first.source.route ||
        run.first.hash === first.hash,
    )
    const shared = sharedEntries(members, { selectors: first.hash, isOnly })
    // A further webhook of the same group is named after its first policy.
    const isFurther = runs.findIndex((run) => run.group === group) < at
    return isFurther
      ? shared.map((entry) => ({ ...entry, identity: fineEntry(first).identity }))
      : shared
  })
}

export function isReinvoked({ sources }: Entry): boolean {
  return sources.every(({ base }) => base.isReinvoked)
}

/** Adds to the hashes of an entry's URL which names are its own. Each namespace has its own ranges. */
export async function addRange(
  segment: string,
  entry: Entry,
  all: readonly Entry[],
): Promise<string> {
  const getNamespace = ({ sources }: Entry) => sources[0]?.base.namespace
  const peers = all.filter((each) => getNamespace(each) === getNamespace(entry))
  const at = peers.indexOf(entry)
  return withUrlRange(segment, {
    isFirst: at === 0,
    next: peers[at + 1]?.policies[0],
    isReinvoked: isReinvoked(entry),
    others: await digest(
      describeNames(peers.flatMap((each) => (each === entry ? [] : each.policies))),
    ),
  })
}

/** True for a generated webhook of MutatingPolicies. */
export function appliesMutations({ clientConfig: { url, service } }: Webhook): boolean {
  const [, scope] = /\/n?(iv|m)pol\/mutate\//.exec(url ?? service?.path ?? '') ?? []
  return scope === 'm'
}
