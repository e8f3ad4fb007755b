import { type ImageReview, podRequest } from '../admission/image-review.ts'
import { denied } from '../admission/response.ts'
import { toAdmissionError } from '../errors.ts'
import { type ReviewNeeds, reviewNeeds } from '../policy/analysis/review-needs.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../policy/types.ts'
import { FactSet } from '../seal/facts.ts'
import { applyPolicies } from './apply-policies.ts'
import { evaluateWithEvidence } from './evaluate-with-evidence.ts'
import { isPass } from './excuses.ts'
import type { Finding } from './finding.ts'
import { CallCache } from './host-calls/call-cache.ts'
import type { Resolver } from './host-calls/resolver.ts'
import type { InstanceState } from './instance.ts'
import { withFailingImages } from './messages/failing-images.ts'
import { mergeReasons } from './messages/merge-reasons.ts'
import { withoutDigests } from './messages/reporting.ts'
import { listReported } from './reported.ts'
import type { EngineCall, EngineDecision } from './types.ts'
import { toDecision, unvalidated } from './verdict.ts'

/** The caller of an image review, whose route has neither a scope nor policy names. */
export type ImageReviewCall = Omit<EngineCall, 'scope' | 'policies'>

/**
 * Decides one ImageReview; `uid` identifies it in logs. Never throws for anything a review or the
 * outside world can cause.
 */
export type DecideImageReview = (
  review: ImageReview,
  uid: string,
  call: ImageReviewCall,
) => Promise<EngineDecision>

const SCOPES = ['ivpol', 'nivpol'] as const

/** Failed verifications that one denial warns of: enough to act on, few enough to read. */
const MAX_REASON_WARNINGS = 5

/**
 * Decides ImageReviews by evaluating cluster-wide and namespaced policies, separately as the
 * webhooks do, on a Pod that stands for the review. Everything is verified live whatever
 * `outcomes.onMissing` says, because a review cannot carry a seal.
 *
 * It denies if a policy needs more than a review carries, or if no policy covers Pods. A checked
 * deployment has neither problem; this guards policies from any other source.
 */
export function createImageReview(instance: InstanceState): DecideImageReview {
  const needs = new KnownNeeds()
  // Only the answer that a review can be decided is kept, for each cluster's set of policies.
  const decidable = new WeakSet<ReadonlySet<string>>()
  return async (review, uid, call) => {
    try {
      const granted = review.namespace === undefined ? undefined : call.granted
      const undecidable =
        granted && decidable.has(granted)
          ? undefined
          : whyUndecidable(review, instance.loadPolicies(), call, needs)
      if (granted && undecidable === undefined) decidable.add(granted)
      return undecidable === undefined
        ? await decideReview(review, uid, call, instance, needs)
        : { ...denied(undecidable), record: { error: 'POLICY_UNSUPPORTED' } }
    } catch (thrown) {
      return unvalidated(toAdmissionError(thrown, 'reviewing images'))
    }
  }
}

async function decideReview(
  review: ImageReview,
  uid: string,
  call: ImageReviewCall,
  instance: InstanceState,
  needs: KnownNeeds,
): Promise<EngineDecision> {
  const view = createView(podRequest(review, uid))
  // Shared by both scopes, so that each tag is resolved once, to one digest.
  const resolver = instance.createResolver(call)
  const findings = await Promise.all(
    SCOPES.map((scope) => findingsOf(view, { ...call, scope, policies: [] }, instance, resolver)),
  )
  const all = findings
    .flat()
    .map((finding) =>
      failClosedOnImages(finding, needs.of(finding.prepared.policy, call.exceptions)),
    )
  const options = { contact: call.contact, isImageReview: true } as const
  const decision = toDecision(all, resolver, { status: 'unused' }, options)
  if (decision.allowed) return decision
  return { ...decision, warnings: [...decision.warnings, ...listReasonWarnings(all)] }
}

/**
 * One warning for each failed verification that the policy's message does not include. The denial
 * names them too, but queries of the audit log read them from `image-policy-warnings`, in this
 * form. Audit-only policies give none.
 */
function listReasonWarnings(findings: readonly Finding[]): string[] {
  const texts = findings
    .filter(({ status }) => status === 'fail' || status === 'error')
    .filter(({ prepared }) => prepared.policy.validationActions.some((name) => name !== 'Audit'))
    .flatMap(({ message, reasons }) =>
      mergeReasons(reasons.filter(({ reason }) => !message.includes(reason))),
    )
    .map(({ image, attestor, attestation, reason }) => {
      const of = attestation === undefined ? '' : `attestation ${attestation}, `
      return `${withoutDigests(reason)} (${of}attestor ${attestor}, image ${image})`
    })
  return [...new Set(texts)].slice(0, MAX_REASON_WARNINGS)
}

/**
 * Turns failing open into an error where match conditions read the images. The stand-in Pod lists
 * every image in every container list, so conditions that fail on it might hold for the real Pod.
 */
function failClosedOnImages(finding: Finding, { isAskedByImages }: ReviewNeeds): Finding {
  if (finding.failedOpen === undefined || !isAskedByImages) return finding
  const { failedOpen: _, ...rest } = finding
  return { ...rest, status: 'error' }
}

/**
 * The findings of one scope. Each has its own call cache: tenants write namespaced policies, whose
 * evidence must not satisfy a cluster-wide one.
 */
async function findingsOf(
  view: RequestView,
  call: EngineCall,
  instance: InstanceState,
  resolver: Resolver,
): Promise<readonly Finding[]> {
  const callCache = new CallCache(new FactSet(), { isSealed: () => false })
  const run = { call, instance, resolver }
  const applied = await applyPolicies(await instance.select(view.request, call), view, run)
  const known = {
    ...run,
    callCache,
    ...(await evaluateWithEvidence(applied, view, { ...run, callCache })),
  }
  if (known.findings.every(isPass)) return listReported(known.findings, view, call)
  const { classifyFailures } = await import('./failures/classify.ts')
  const findings = withFailingImages(known.findings, known)
  return listReported(await classifyFailures({ ...known, findings }), view, call)
}

/** Why the review cannot be decided; undefined when it can. */
function whyUndecidable(
  { namespace }: ImageReview,
  policies: readonly CompiledPolicy[],
  { granted, exceptions }: ImageReviewCall,
  known: KnownNeeds,
): string | undefined {
  let isAnyAsked = false
  for (const policy of policies) {
    const key = policyKey(policy)
    if (granted?.has(key) === false || !isImagePolicy(policy)) continue
    const { isAsked, needs } = known.of(policy, exceptions)
    isAnyAsked ||= isAsked
    const [need] = needs
    if (need !== undefined) {
      return `policy ${key} needs ${need.what} in ${need.path}, which an ImageReview does not include`
    }
    if (isAsked && namespace === undefined && needsNamespace(policy)) {
      return `the ImageReview has no namespace, which is needed to match policy ${key}`
    }
  }
  return isAnyAsked ? undefined : 'no policy of this cluster matches the creation of Pods'
}

/** True for a policy that matches only requests with a namespace, which a real Pod always has. */
function needsNamespace({ namespace, matchConstraints }: CompiledPolicy): boolean {
  return (
    namespace !== undefined ||
    matchConstraints.resourceRules.some(({ scope }) => scope === 'Namespaced')
  )
}

/** Caches `reviewNeeds` by policy and by the cluster's set of exceptions. */
class KnownNeeds {
  readonly #known = new WeakMap<CompiledPolicy, Map<ReadonlySet<string> | undefined, ReviewNeeds>>()

  of(policy: CompiledPolicy, enabled: ReadonlySet<string> | undefined): ReviewNeeds {
    const known = this.#known.get(policy) ?? new Map<ReadonlySet<string> | undefined, ReviewNeeds>()
    this.#known.set(policy, known)
    const found = known.get(enabled) ?? reviewNeeds(policy, enabled)
    known.set(enabled, found)
    return found
  }
}
