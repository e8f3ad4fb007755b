import type { DescribedCluster, DescribedPolicy, Description } from './description.ts'

/** What a deployment changes in one cluster, as far as it could make the functions deny more there. */
export interface Changes {
  /** Each completes the sentence "this deployment …". There is none if nothing more can be denied. */
  reasons: string[]
  /** The IDs of the denying policies that are new, are edited, or have lost an exception. */
  policies: ReadonlySet<string>
  /** The code, the settings or the mutations change, so any policy may give another result. */
  affectsAll: boolean
  /** The MutatingPolicies change, so the two versions may make different Pods of one template. */
  hasOtherMutations: boolean
}

const NO_CHANGES: Changes = {
  reasons: [],
  policies: new Set(),
  affectsAll: false,
  hasOtherMutations: false,
}

/**
 * Compares two versions for one cluster of `after`. When in doubt it reports a change: an edited
 * policy counts, even if the edit makes it admit more. `before` is undefined if it is not known.
 */
export function findChanges(
  before: Description | undefined,
  after: Description,
  name: string,
  now: number,
): Changes {
  const [old, next] = [before, after].map((each) => each && findCluster(each, name))
  if (next === undefined) return NO_CHANGES
  const forAll = (reason: string) => ({ ...NO_CHANGES, reasons: [reason], affectsAll: true })
  if (before === undefined || old === undefined)
    return forAll('replaces functions that cannot say what they enforce')
  if (isOtherCode(before, after)) return forAll('changes the code of the functions')
  if (next.mode === 'audit') return NO_CHANGES
  const [was, is] = [listEnforced(before, old), listEnforced(after, next)]
  const hasOtherMutations = formatMutations(was) !== formatMutations(is)
  const stricter = is
    .filter(({ effect }) => effect === 'deny')
    .flatMap((policy) => {
      const reason = explainStricter(
        was.find(({ id }) => id === policy.id),
        policy,
        now,
      )
      return reason === undefined ? [] : [{ id: policy.id, reason }]
    })
  const general = [
    hasOtherMutations && 'changes the MutatingPolicies',
    mayRewriteIntoNothing(was, is) && 'ends a denying policy that a rewritten image may need',
    is.length > 0 && old.settings !== next.settings && 'changes the settings in the config',
    is.length > 0 && differs(before.pinnedKeys, after.pinnedKeys) && 'pins other public keys',
    is.length > 0 && describeVariables(before, after),
  ].filter((each) => typeof each === 'string')
  return {
    reasons: [...stricter.map(({ reason }) => reason), ...general],
    policies: new Set(stricter.map(({ id }) => id)),
    affectsAll: general.length > 0,
    hasOtherMutations,
  }
}

export function findCluster({ clusters }: Description, name: string): DescribedCluster | undefined {
  return clusters.find((each) => each.name === name)
}

/** The cluster's policies, each with only the exceptions that apply in it. */
export function listPolicies(
  { policies }: Description,
  cluster: DescribedCluster,
): DescribedPolicy[] {
  return policies
    .filter(({ key }) => cluster.policies?.includes(key) ?? true)
    .map((policy) => ({
      ...policy,
      exemptions: policy.exemptions.filter(
        ({ exception }) => cluster.exceptions?.includes(exception) ?? true,
      ),
    }))
}

function listEnforced(description: Description, cluster: DescribedCluster): DescribedPolicy[] {
  if (cluster.mode === 'audit') return []
  return listPolicies(description, cluster).filter(({ effect }) => effect !== 'audit')
}

/** Sources that run without a build have no hash, and that is no difference. */
function isOtherCode(before: Description, after: Description): boolean {
  return before.version !== after.version || differs(before.build, after.build)
}

function differs(before: string | undefined, after: string | undefined): boolean {
  return before !== undefined && after !== undefined && before !== after
}

function explainStricter(
  before: DescribedPolicy | undefined,
  after: DescribedPolicy,
  now: number,
): string | undefined {
  if (before === undefined) return `makes policy ${after.key} deny`
  if (before.hash !== after.hash) return `changes policy ${after.key}`
  const listValid = ({ exemptions }: DescribedPolicy) =>
    exemptions.filter(({ expiresAt = now }) => expiresAt >= now)
  const kept = new Set(listValid(after).map(({ hash }) => hash))
  const lost = listValid(before).find(({ hash }) => !kept.has(hash))
  return lost && `changes or removes the exception ${lost.exception}`
}

/** An exception changes what a MutatingPolicy makes of a Pod, so any difference in them counts. */
function formatMutations(policies: readonly DescribedPolicy[]): string {
  const mutating = policies.filter(({ effect }) => effect === 'mutate')
  return JSON.stringify(mutating.map(({ id, hash, exemptions }) => [id, hash, exemptions]).sort())
}

/** A rewrite that takes an image out of one denying policy is denied, unless another one covers it. */
function mayRewriteIntoNothing(was: readonly DescribedPolicy[], is: readonly DescribedPolicy[]) {
  const has = (effect: DescribedPolicy['effect']) => is.some((each) => each.effect === effect)
  const isEnded = ({ id, effect }: DescribedPolicy) =>
    effect === 'deny' && !is.some((each) => each.id === id)
  return has('mutate') && has('deny') && was.some(isEnded)
}

function describeVariables({ variables: before }: Description, { variables = {} }: Description) {
  const changed = Object.keys(variables).filter((name) => differs(before?.[name], variables[name]))
  return changed.length > 0 && `changes the value of ${changed.join(', ')}`
}
