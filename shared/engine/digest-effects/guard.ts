import { withRemarks } from '../../policy/denial-message.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { POLICY_SCOPES, policyKey } from '../../policy/types.ts'
import type { IncomingSeal } from '../../seal/incoming.ts'
import { type Applied, applyPolicies, type CachedRun, mergeApplied } from '../apply-policies.ts'
import { type Evaluation, evaluateForSeal } from '../evaluate-for-seal.ts'
import { listFailureCauses } from '../failures/causes.ts'
import type { Finding } from '../finding.ts'
import { type Pinned, pinTags, type ResolvePins } from '../pin-tags.ts'
import { patchView, writePins } from '../pinning.ts'
import type { PolicyMatch } from '../types.ts'
import { keepExemptTags } from './exempt-tags.ts'
import { type BothForms, type DigestEffect, findDigestEffects, takesImagesOut } from './find.ts'

// Validate is not called for a policy whose match condition a digest has made false. So mutate
// evaluates such a policy itself. If the policy fails, mutate writes no digest, and validate denies.

/** One call of mutate, up to where it has resolved its tags. */
export interface Unguarded {
  /** The request as its sender wrote it. */
  written: RequestView
  /** That request with the digests that its old object had. */
  view: RequestView
  matched: Applied
  incoming: IncomingSeal
  /** A command that may not ask a registry has its own way to find digests. */
  resolve?: ResolvePins | undefined
}

export interface Guarded {
  pinned: Pinned
  evaluation: Evaluation
  /** The policies that have passed here, and that validate will not evaluate. */
  passed: readonly PreparedPolicy[]
  /** True if the object must keep every image as its sender wrote it. */
  staysAsWritten: boolean
}

/** Pins and evaluates a request for which digests change the reach of a denying policy. */
export async function pinAndGuard(unguarded: Unguarded, run: CachedRun): Promise<Guarded> {
  const { incoming } = unguarded
  const { pinned, forms, effects, matched } = await pinForAll(unguarded, [], run)
  const guarded = await evaluateTakenOut(effects, { forms, pinned, incoming }, run)
  const own = await evaluateForSeal(matched, pinned, incoming, run)
  const findings = guarded.flatMap((each) => each.findings)
  const failed = findings.filter(({ status }) => status === 'fail' || status === 'error')
  const unreported = [...findings, ...[own, ...guarded].flatMap((each) => each.unreported)]
  if (failed.length === 0) {
    const passed = findings.map(({ prepared }) => prepared)
    return { pinned, evaluation: { ...own, unreported }, passed, staysAsWritten: false }
  }
  return {
    pinned: { ...pinned, pins: pinned.pins.map((pin) => ({ ...pin, isWritten: false })) },
    evaluation: { ...own, unreported, findings: explainTags(own.findings, failed) },
    passed: [],
    staysAsWritten: true,
  }
}

/**
 * Also pins the tags of the policies that the digests take images out of, whose own webhook may not be
 * called any more, and those of the policies whose exception the digests end. Those digests can do the
 * same to further policies.
 */
export async function pinForAll(
  unguarded: Unguarded,
  known: readonly DigestEffect[],
  run: CachedRun,
): Promise<{ pinned: Pinned; forms: BothForms; effects: DigestEffect[]; matched: Applied }> {
  const { written, view, matched, incoming, resolve } = unguarded
  const others = await applyPolicies(known.map(withoutConditions), view, run)
  const resolved = await pinTags(mergeApplied([matched, others]), view, incoming, run, resolve)
  const pins = await keepExemptTags({ ...resolved, written, view }, run)
  const forms = { written, pinned: patchView(view, writePins(pins, resolved.digests)) }
  const all = await findDigestEffects(forms, run)
  const effects = all.filter(takesImagesOut)
  const further = effects.filter((each) => !known.some((other) => isSamePolicy(each, other)))
  const unskipped = await applySkippedAgain(matched, all, forms.pinned, run)
  return further.length === 0 && unskipped === matched
    ? { pinned: { ...resolved, pins }, forms, effects, matched }
    : pinForAll({ ...unguarded, matched: unskipped }, [...known, ...further], run)
}

/**
 * Adds the policies that an exception skips only until the digests are written. The API server does
 * not call a webhook again for its own patch, so nothing else would pin their tags. Returns `matched`
 * itself if there are none.
 */
async function applySkippedAgain(
  matched: Applied,
  effects: readonly DigestEffect[],
  pinned: RequestView,
  run: CachedRun,
): Promise<Applied> {
  const skipped = matched.findings
    .filter(({ exempt }) => exempt)
    .filter((each) => effects.some((other) => other.ended.length > 0 && isSamePolicy(each, other)))
    .map(({ prepared }) => prepared)
  if (skipped.length === 0) return matched
  const { policies, exemptions } = await applyPolicies(skipped, pinned, run)
  if (policies.length === 0) return matched
  const findings = matched.findings.filter(({ prepared }) => !policies.includes(prepared))
  return mergeApplied([
    { ...matched, findings },
    { policies, exemptions, findings: [] },
  ])
}

function isSamePolicy(a: Pick<Finding, 'prepared'>, b: Pick<Finding, 'prepared'>): boolean {
  return policyKey(a.prepared.policy) === policyKey(b.prepared.policy)
}

function withoutConditions({ prepared }: Pick<DigestEffect, 'prepared'>): PreparedPolicy {
  return { ...prepared, matchConditions: [] }
}

/** Undoes what the digests have done to a policy's conditions and exceptions. */
export function matchDespiteDigests(
  match: PolicyMatch,
  { begun }: DigestEffect,
): PolicyMatch & { enabled: ReadonlySet<string> } {
  const all = match.enabled ?? match.prepared.policy.exceptions.map(({ name }) => name)
  const enabled = new Set([...all].filter((name) => !begun.includes(name)))
  return { ...match, prepared: withoutConditions(match), enabled }
}

/** Applies the policies as if the digests had changed none of their conditions, and begun no exception. */
export async function applyDespiteDigests(
  effects: readonly DigestEffect[],
  view: RequestView,
  run: CachedRun,
): Promise<Applied> {
  const all: Applied[] = []
  for (const effect of effects) {
    const match = { prepared: effect.prepared, view, enabled: run.call.exceptions }
    const { prepared: matched, enabled: exceptions } = matchDespiteDigests(match, effect)
    // An extractor finds the lost images only as tags, which resolve to the same digests again.
    const prepared = { ...matched, acceptsTags: effect.losesImage }
    all.push(await applyPolicies([prepared], view, { ...run, call: { ...run.call, exceptions } }))
  }
  return mergeApplied(all)
}

/** Evaluates the policies of one kind together, as their webhook would. */
async function evaluateTakenOut(
  effects: readonly DigestEffect[],
  { forms, pinned, incoming }: { forms: BothForms; pinned: Pinned; incoming: IncomingSeal },
  run: CachedRun,
): Promise<Evaluation[]> {
  const evaluations: Evaluation[] = []
  for (const scope of ['ivpol', 'nivpol'] as const)
    for (const isLost of [false, true]) {
      const some = effects.filter(
        ({ prepared, losesImage }) =>
          POLICY_SCOPES[prepared.policy.kind] === scope && losesImage === isLost,
      )
      if (some.length === 0) continue
      const policies = some.map(({ prepared }) => prepared.policy.name)
      const own = {
        ...run,
        call: { ...run.call, scope, policies, signers: undefined, stale: undefined },
      }
      const applied = await applyDespiteDigests(some, isLost ? forms.written : forms.pinned, own)
      const view = isLost ? forms.written : pinned.view
      evaluations.push(await evaluateForSeal(applied, { ...pinned, view }, incoming, own))
      run.callCache.forgetOtherWebhooks()
    }
  return evaluations
}

/**
 * The findings to record for an object that keeps its tags. Validate denies a tag with what mutate
 * has recorded, and the API server shows the denial of any one webhook, so each must give the cause.
 */
function explainTags(own: readonly Finding[], failed: readonly Finding[]): Finding[] {
  const [cause] = failed
  const others = own
    .filter((each) => !failed.some((other) => isSamePolicy(each, other)))
    .map((each): Finding => {
      const needsDigest = each.prepared.policy.verifyDigest && each.images.length > 0
      if (cause === undefined || each.status !== 'pass' || !needsDigest) return each
      const reason = withRemarks(cause.message, cause.summary ? [cause.summary] : [])
      const message = `no digest was added, because policy ${cause.prepared.policy.name} does not pass the images, and would not check them with digests: ${reason}`
      return { ...each, status: cause.status, message, failureCauses: listFailureCauses(cause) }
    })
  return [...others, ...failed].map((each) => ({ ...each, isLeftUnpinned: true }))
}
