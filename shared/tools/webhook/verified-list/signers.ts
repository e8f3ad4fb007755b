import { isDecidedByCreation } from '../../../policy/analysis/creation.ts'
import { listNeeds } from '../../../policy/analysis/list-needs.ts'
import { listOwnConditions, listOwnKeys } from '../../../policy/analysis/narrowing.ts'
import { countsAsSigner } from '../../../policy/analysis/signers.ts'
import { isDefaultDeny, type SignerSetting } from '../../../policy/default-deny.ts'
import { hasNames, matchesPodCreation } from '../../../policy/match.ts'
import { loadRuntime, preparePolicy } from '../../../policy/prepare.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import type { CompiledPolicy, ResourceRule } from '../../../policy/types.ts'
import { withoutAddedRules } from '../../../policy/written-rules.ts'
import { listSharing, mayVouchFor } from '../default-deny.ts'
import type { Entry, Prepared } from '../entries.ts'
import { matchesWorkload, PODS } from '../workloads.ts'
import { readsSpec } from './filter/plan.ts'
import type { ImageFilter } from './filter/types.ts'
import { type Cause, describeNeed } from './obstacles.ts'

// An entry of the verified list admits a Pod with any name, labels and creator. So a signer's policy
// counts for a default-deny policy there only if it applies to every Pod of the entry's namespace to
// which default deny applies.

/** A signer's policy that admission may count for the default-deny policy `of`. */
interface Signer {
  policy: CompiledPolicy
  of: CompiledPolicy
}

/** A signer's policy that counts in the namespaces whose names its selector allows. */
export interface CountedSigner extends Signer {
  sharesWebhook: boolean
  /** The policy's match conditions that default deny lacks. Each has one value for all new Pods. */
  conditions: CompiledPolicy['matchConditions']
}

/** A signer's policy that counts for no entry. */
export interface UncountedSigner extends Signer, Omit<Cause, 'reason'> {}

export interface ListSigners {
  /** The signers that count, except the list's own policies that match the same Pods as default deny. */
  signers: readonly CountedSigner[]
  uncounted: readonly UncountedSigner[]
}

interface Cluster {
  /** The policies that match new Pods. */
  policies: readonly Prepared[]
  /** The validating webhooks. */
  entries: readonly Entry[]
  setting: SignerSetting
}

/** Finds the signers of the default-deny policies among a list's own policies. */
export async function findListSigners(
  own: readonly CompiledPolicy[],
  filter: ImageFilter,
  { policies, entries, setting }: Cluster,
): Promise<ListSigners> {
  const signers: CountedSigner[] = []
  const uncounted: UncountedSigner[] = []
  const isOwn = new Set(own)
  for (const defaultDeny of policies) {
    const of = defaultDeny.source.base
    if (!isOwn.has(of) || !isDefaultDeny(of)) continue
    const sharing = new Set(listSharing(defaultDeny.source, entries))
    const scope = getScopeKey(of)
    for (const signer of policies) {
      const policy = signer.source.base
      if (isOwn.has(policy) && getScopeKey(policy) === scope) continue
      const sharesWebhook = sharing.has(signer.source)
      const counts = countsAsSigner(policy, { sharesWebhook, defaultDeny: [of] }, setting)
      if (!counts || !mayVouchFor(signer, defaultDeny)) continue
      const conditions = listOwnConditions(policy, of)
      const cause = (await findNarrowing(policy, of, conditions)) ?? findNeed(policy, filter)
      if (cause) uncounted.push({ policy, of, message: cause.message, fix: cause.fix })
      else signers.push({ policy, of, sharesWebhook, conditions })
    }
  }
  return { signers, uncounted }
}

/**
 * Returns the same key for policies that match the same Pods. In an entry of the list, only those may
 * satisfy each other's `required`, because any other policy may not run for a given Pod.
 */
export function getScopeKey({
  kind,
  namespace,
  matchConstraints,
  matchConditions,
}: CompiledPolicy) {
  const conditions = matchConditions.map(({ expression }) => expression.source)
  return JSON.stringify([kind, namespace, withoutAddedRules(matchConstraints), conditions])
}

const THEN = 'so that the policy verifies its images in every Pod'

/** Says what may keep the signer's policy from a Pod to which default deny applies. */
async function findNarrowing(
  policy: CompiledPolicy,
  of: CompiledPolicy,
  conditions: CompiledPolicy['matchConditions'],
): Promise<Omit<Cause, 'reason'> | undefined> {
  const [own, wanted] = [policy.matchConstraints, of.matchConstraints]
  const lacks = `that policy ${of.name} lacks`
  if (!coversPods(own, wanted))
    return {
      message: 'has rules that leave out some Pods',
      fix: `let its resourceRules match the creation of pods without resourceNames or excludeResourceRules, ${THEN}`,
    }
  if (listOwnKeys(own.objectSelector, wanted.objectSelector).length > 0)
    return { message: `has an objectSelector ${lacks}`, fix: `remove the objectSelector, ${THEN}` }
  const keys = listOwnKeys(own.namespaceSelector, wanted.namespaceSelector)
  const label = keys.find((key) => key !== NAMESPACE_NAME_LABEL)
  if (label !== undefined)
    return {
      message: `selects namespaces by the label ${label}, in a term ${lacks}`,
      fix: `select the same namespaces by their names, with the label ${NAMESPACE_NAME_LABEL}`,
    }
  if (conditions.length === 0) return undefined
  const { matchConditions } = preparePolicy(policy, await loadRuntime(policy))
  const varying = matchConditions
    .filter(({ name }) => conditions.some((each) => each.name === name))
    .find(({ program }) => !isDecidedByCreation(program))
  return (
    varying && {
      message: `has the match condition ${varying.name}, which policy ${of.name} lacks`,
      fix: `remove the condition, ${THEN}. If it names namespaces, write those into a namespaceSelector, with the label ${NAMESPACE_NAME_LABEL}`,
    }
  )
}

function findNeed(policy: CompiledPolicy, { terms, overBudget }: ImageFilter) {
  const [need] = listNeeds(policy)
  if (need) return describeNeed(need, { isSigner: true })
  if (terms.length + overBudget.length === 0 || !readsSpec(policy)) return undefined
  return {
    message: 'reads object.spec, and an entry lacks the exempt images of a Pod',
    fix: 'let the policy read images from the variable images',
  }
}

type Constraints = CompiledPolicy['matchConstraints']

/** True if `own` matches the creation of every Pod that the rules of `wanted` match. */
function coversPods(own: Constraints, wanted: Constraints): boolean {
  const isAmong = (rule: ResourceRule, rules: readonly ResourceRule[]) =>
    rules.some((each) => JSON.stringify(each) === JSON.stringify(rule))
  const ofPods = (rules: readonly ResourceRule[]) =>
    rules.filter((rule) => matchesWorkload([rule], PODS, ['CREATE']))
  const resourceRules = own.resourceRules.filter((rule) => !hasNames(rule))
  return (
    (matchesPodCreation({ ...own, resourceRules }) ||
      ofPods(wanted.resourceRules).every((rule) => isAmong(rule, own.resourceRules))) &&
    ofPods(own.excludeResourceRules).every((rule) => isAmong(rule, wanted.excludeResourceRules))
  )
}
