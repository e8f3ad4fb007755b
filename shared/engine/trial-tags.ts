import { isPod } from '../admission/workloads.ts'
import { mayTestText } from '../policy/analysis/extractors.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { findTags } from '../policy/tags.ts'
import { isOnTrial } from '../policy/trial.ts'
import { type CompiledPolicy, POLICY_SCOPES } from '../policy/types.ts'
import type { FactSet } from '../seal/facts.ts'
import type { EngineRun } from './instance.ts'
import { toNameSet } from './names.ts'
import { readSealedDigests } from './tag-facts.ts'
import type { EngineCall } from './types.ts'

// A trial leaves tags, and a denying policy wants digests. While a deployment starts or ends a trial,
// mutate and validate run different versions of the policy, and no signed Pod may be denied for that.

/** True if the policy is on trial, and leaves the object's tags as they are written. */
export function keepsTagsOnTrial(
  policy: CompiledPolicy,
  { request }: RequestView,
  call: EngineCall,
): boolean {
  if (!isOnTrial(policy)) return false
  // On the way back from Deny, validate may want digests for as long as the webhook is not a trial's.
  const hasDenied =
    call.stale?.isOfTrial === false &&
    POLICY_SCOPES[policy.kind] === call.scope &&
    toNameSet(call.policies).has(policy.name)
  return !(hasDenied && isPod(request))
}

/** The tags that mutate has resolved and left as written for a policy that validate does not have in that version. */
export function listLeftByOtherVersion(facts: FactSet, { instance }: EngineRun): Set<string> {
  const isOther = (hash: string) => instance.options.policies.every((each) => each.hash !== hash)
  return new Set(readSealedDigests(facts, ({ policyHash }) => isOther(policyHash)).keys())
}

/**
 * Selects the policies that must not deny a tag for having no digest, because mutate may have left
 * it for a trial that has ended in validate. A Pod runs whatever its tag points to, so it gets that
 * allowance only until the sync, as long as the trial's webhooks would have admitted it anyway.
 */
export function selectLeftByTrial(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
  facts: FactSet,
): PreparedPolicy[] {
  const { call } = run
  const isOfPod = isPod(view.request)
  if (isOfPod && !call.stale) return []
  const sealed = listLeftByOtherVersion(facts, run)
  const isLeft = (tag: string) => sealed.has(tag) || (isOfPod && call.stale?.isOfTrial)
  const listTags = (each: PreparedPolicy) => findTags(each, view).map(({ image }) => image)
  const left = policies
    .filter(({ policy }) => policy.mutateDigest && !isOnTrial(policy))
    .flatMap(listTags)
    .filter(isLeft)
  // Mutate also leaves a tag that fails a policy whose extractor would lose it by the digest.
  const mayLoseTag = ({ policy }: PreparedPolicy) =>
    isOfPod &&
    !call.stale?.isOfTrial &&
    policy.images.some(({ expression }) => mayTestText(expression.ast))
  // A policy that pins nothing itself, such as default deny, would have found those digests too.
  return policies.filter(
    (each) => listTags(each).some((tag) => left.includes(tag)) && !mayLoseTag(each),
  )
}
