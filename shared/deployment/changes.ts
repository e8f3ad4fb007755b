import { counted } from '../numbers.ts'
import type { DescribedCluster, DescribedPolicy, Description } from './description.ts'

/** What a deployment changes in one cluster. */
export interface Changes {
  /** Each completes the sentence "this deployment …". */
  reasons: string[]
  /**
   * False for changes that are meant to admit more, such as a new exception or a policy that goes back
   * to Audit. Those must pass in an emergency, also where the workloads cannot be compared.
   */
  couldDenyMore: boolean
  /** The IDs of the policies that deny or mutate, and are new, edited or have lost an exception. */
  policies: ReadonlySet<string>
  /** The MutatingPolicies change, so the two versions may make different Pods of one template. */
  hasOtherMutations: boolean
  /** A MutatingPolicy that may have shaped the running Pods is edited or removed. */
  replacesMutations: boolean
  /** The `reasons` other than blocks, which must not wait for a cluster that cannot be read. */
  besideBlocks?: string[] | undefined
}

/**
 * Compares two versions for the cluster `name`, and returns undefined if admission stays the same.
 * Any edit of a policy counts as one that could deny more. `before` is undefined if the running
 * version is not known.
 */
export function findChanges(
  before: Description | undefined,
  after: Description,
  name: string,
  now: number,
): Changes | undefined {
  const [old, next] = [findCluster(before, name), findCluster(after, name)]
  if (next === undefined) return undefined
  const is = listEnforced(after, next)
  if (before === undefined || old === undefined) {
    const reasons = ['replaces functions that do not report their policies']
    const policies = new Set(is.map(({ id }) => id))
    const mutates = is.some(isMutating)
    const mutations = { hasOtherMutations: mutates, replacesMutations: mutates }
    return { reasons, couldDenyMore: true, policies, ...mutations }
  }
  const was = listEnforced(before, old)
  const hasOtherMutations = format(was.filter(isMutating)) !== format(is.filter(isMutating))
  const kept = new Set(is.filter(isMutating).map((each) => format([each])))
  const replacesMutations = was.some((each) => isMutating(each) && !kept.has(format([each])))
  const mutations = { hasOtherMutations, replacesMutations }
  const stricter = is.flatMap((policy) => {
    const earlier = was.find(({ id }) => id === policy.id)
    const reason = explainStricter(earlier, policy, now)
    return reason === undefined ? [] : [{ ...policy, reason }]
  })
  const reasons = [
    ...shorten(stricter.filter((each) => !isMutating(each)).map(({ reason }) => reason)),
    hasOtherMutations && 'changes the MutatingPolicies',
    is.length > 0 && (old.settings === next.settings ? describeValues(before, after) : SETTINGS),
    isOtherCode(before, after) && 'changes the code of the functions',
  ].filter((each) => typeof each === 'string')
  const policies = new Set(stricter.map(({ id }) => id))
  if (reasons.length > 0) return { reasons, couldDenyMore: true, policies, ...mutations }
  // Other changes are reported too, because policies depend on each other: one policy may pin the
  // tags that another reads, or verify the images that another requires to be verified.
  const other = [
    format(listPolicies(before, old)) !== format(listPolicies(after, next)) &&
      'changes policies or exceptions',
    old.webhooks !== next.webhooks && 'changes the settings of the webhooks',
  ].filter((each) => typeof each === 'string')
  if (is.length === 0 || other.length === 0) return undefined
  return { reasons: other, couldDenyMore: false, policies, ...mutations }
}

/** A deployment may change the policies of a thousand vendors, and the reasons make one sentence. */
const MAX_POLICY_REASONS = 5

function shorten(reasons: readonly string[]): readonly string[] {
  const rest = reasons.length - MAX_POLICY_REASONS
  if (rest <= 0) return reasons
  const more = `changes ${counted(rest, 'more policy', 'more policies')}`
  return [...reasons.slice(0, MAX_POLICY_REASONS), more]
}

const SETTINGS = 'changes the settings in the config'

export function findCluster(
  description: Description | undefined,
  name: string,
): DescribedCluster | undefined {
  return description?.clusters.find((each) => each.name === name)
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

/** The policies that deny or mutate in the cluster. */
export function listEnforced(
  description: Description,
  cluster: DescribedCluster,
): DescribedPolicy[] {
  if (cluster.mode === 'audit') return []
  return listPolicies(description, cluster).filter(({ effect }) => effect !== 'audit')
}

function isMutating({ effect }: DescribedPolicy): boolean {
  return effect === 'mutate'
}

/** True if the code differs. Unbuilt sources have no build hash, which counts as no difference. */
export function isOtherCode(before: Description, after: Description): boolean {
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
  const lost = listValid(before).flatMap(({ hash, exception }) => (kept.has(hash) ? [] : exception))
  if (lost.length === 0) return undefined
  return `changes or removes the exception ${[...new Set(lost)].join(' and ')}`
}

/** Equal for the same policies with the same exceptions, in any order. */
function format(policies: readonly DescribedPolicy[]): string {
  const rows = policies.map(({ id, hash, exemptions }) => [
    ...[id, hash],
    ...exemptions.map((each) => `${each.hash} ${each.expiresAt}`),
  ])
  return JSON.stringify(rows.sort())
}

/**
 * Describes a change of the pinned keys or of a variable's value, or returns false. Call it only if
 * the settings are equal, since the variables' fingerprints depend on the sealing key.
 */
function describeValues(before: Description, after: Description): string | false {
  if (differs(before.pinnedKeys, after.pinnedKeys)) return 'pins other public keys'
  const { variables = {} } = after
  const changed = Object.keys(variables).filter((name) =>
    differs(before.variables?.[name], variables[name]),
  )
  return changed.length > 0 && `changes the value of ${changed.join(', ')}`
}
