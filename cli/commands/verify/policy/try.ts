import { matchesName, prepareImagePolicies } from '#cli/common/matching.ts'
import { applyPolicies } from '#shared/engine/apply-policies.ts'
import { evaluateWithEvidence } from '#shared/engine/evaluate-with-evidence.ts'
import type { Finding } from '#shared/engine/finding.ts'
import { CallCache } from '#shared/engine/host-calls/call-cache.ts'
import { createInstanceState } from '#shared/engine/instance.ts'
import { withFailingImages } from '#shared/engine/messages/failing-images.ts'
import type { ImageReference } from '#shared/image/types.ts'
import { namesSigner } from '#shared/policy/analysis/signers.ts'
import { matchesConstraints } from '#shared/policy/match.ts'
import { createView, type RequestView } from '#shared/policy/request-view.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { FactSet } from '#shared/seal/facts.ts'
import { abortAfter } from '#shared/timeout.ts'
import { openQuietly } from '../run.ts'
import { createPodView, splitValidations } from '../validations.ts'
import { Refusal } from './advice.ts'
import { SPLIT_BY_TAGS } from './evaluate.ts'
import { showFile } from './other-policies.ts'
import type { Task } from './task.ts'

/** Deadline for the evaluation, milliseconds: a large SBOM on a slow line. */
const TIMEOUT_MS = 120_000

const ignore = () => undefined

/** What one policy has made of the Pod. */
interface Outcome {
  policy: CompiledPolicy
  /** Absent if none of its validations can be evaluated without a cluster. */
  finding: Finding | undefined
  /** False if the Pod does not meet its match conditions, which other Pods with the image may meet. */
  applies: boolean
}

/**
 * Evaluates a Pod with the verified image in the project, as it will be with this new or changed
 * policy. Throws `Refusal` unless that policy passes the image, and if another signer's policy
 * rejects it. Returns a warning for each other policy that may keep the Pod out.
 */
export async function tryPolicy(
  changed: CompiledPolicy,
  image: ImageReference,
  task: Task,
): Promise<string[]> {
  const { request } = createPodView(image.text)
  const view = createView({ ...request, namespace: 'default' })
  const matching = (await prepareImagePolicies([changed, ...task.project.policies]))
    .filter((each) => matchesName(each, image.text) !== false)
    .map(({ policy }) => policy)
  const others = matching
    .filter(({ kind, name }) => kind === changed.kind && name !== changed.name)
    .filter((each) => matchesConstraints(omitSelectors(each).matchConstraints, view.request))
  // The changed policy is tried even if its globs are for the vendor's other images.
  const own = { ...changed, images: [], matchImageReferences: [] }
  const [first, ...outcomes] = await evaluatePod([own, ...others], image, view, task)
  refuseOwnFailure(changed, first?.finding)
  const isRefusing = matching.includes(changed) && !task.options.requireBoth
  for (const { policy, finding, applies } of outcomes)
    if (isRefusing && applies && finding?.status === 'fail' && namesSigner(policy))
      throw new Refusal(
        `the image would not pass policy ${policy.name}, which matches it too: ${explain(finding)}`,
        `if both policies are for one vendor, keep one: take these images out of ${showFile(policy)}, or delete that policy`,
        'to make this change all the same, add --require-both. Each image then has to pass both policies',
      )
  const ofTeams = matching.filter((each) => each.namespace !== undefined)
  return [...outcomes.flatMap(describeOutcome), ...ofTeams.map(describeNamespaced)]
}

/** Returns the outcomes in the order of the policies. It uses the logins and hosts of `verify`. */
async function evaluatePod(
  policies: readonly CompiledPolicy[],
  image: ImageReference,
  view: RequestView,
  { project, run }: Task,
): Promise<Outcome[]> {
  const tried = await prepareImagePolicies(policies.flatMap((each) => toTried(each) ?? []))
  const attestors = tried.flatMap(({ policy }) =>
    policy.attestors.filter((each) => each.kind !== 'unresolved'),
  )
  const live = await openQuietly(image, attestors, run)
  const instance = createInstanceState({
    policies: tried.map(({ policy }) => policy),
    live: async () => live,
    outcomes: { onMissing: 'verify', lifetimeMs: 0 },
    now: Date.now,
  })
  const signal = abortAfter(TIMEOUT_MS, run.io.signal)
  const call = {
    ...project.setting,
    cluster: 'command-line',
    scope: 'ivpol',
    policies: [],
    signal,
  } as const
  const callCache = new CallCache(new FactSet(), { isSealed: () => false })
  const cached = { call, instance, resolver: instance.createResolver(call), callCache }
  const applying = await applyPolicies(tried, view, cached)
  const all = { policies: tried, exemptions: new Map(), findings: [] }
  const evaluation = await evaluateWithEvidence(all, view, cached)
  const findings = withFailingImages(evaluation.findings, { ...evaluation, callCache })
  return policies.map((policy) => {
    const finding = findings.find(({ prepared }) => prepared.policy.name === policy.name)
    return {
      policy,
      finding,
      applies: applying.policies.some((each) => each === finding?.prepared),
    }
  })
}

/**
 * The policy as it denies, in every namespace, without exceptions, and without the validations that
 * need a cluster. Undefined if nothing is left to evaluate.
 */
function toTried(policy: CompiledPolicy): CompiledPolicy | undefined {
  if (policy.attestors.some(({ kind }) => kind === 'unresolved')) return undefined
  const { evaluable } = splitValidations(omitSelectors(policy), ignore)
  // A validation that is left out may be the one that verifies the image.
  const required = policy.required && evaluable?.validations.length === policy.validations.length
  return evaluable && { ...evaluable, required, validationActions: ['Deny'] }
}

function omitSelectors(policy: CompiledPolicy): CompiledPolicy {
  const { namespaceSelector: _, objectSelector: __, ...matchConstraints } = policy.matchConstraints
  return { ...policy, matchConstraints }
}

function refuseOwnFailure(policy: CompiledPolicy, finding: Finding | undefined): void {
  if (finding?.status === 'pass') return
  throw new Refusal(
    `the image ${finding?.status === 'fail' ? 'would not' : 'is not known to'} pass policy ${policy.name}: ${explain(finding)}`,
    ...(policy.isPerPlatform
      ? [`the policy verifies each platform. If this signer signs only the index, ${SPLIT_BY_TAGS}`]
      : []),
  )
}

function describeOutcome({ policy, finding, applies }: Outcome): string[] {
  const { name, validations } = policy
  if (finding?.status === 'fail') {
    const where = applies ? '' : ' in a Pod that meets its match conditions'
    return [`without an exception, the image fails policy ${name}${where}: ${explain(finding)}`]
  }
  const isWhole = finding?.prepared.policy.validations.length === validations.length
  if (finding?.status === 'pass' && isWhole) return []
  return [
    `policy ${name} matches the image too, and could not be evaluated: ${explain(finding?.status === 'pass' ? undefined : finding)}`,
  ]
}

function describeNamespaced({ name, namespace }: CompiledPolicy): string {
  return `in namespace ${namespace}, the image also has to pass that namespace's policy ${name}, which was not tried`
}

function explain(finding: Finding | undefined): string {
  if (finding === undefined)
    return 'it reads what only a cluster can provide. Check a real Pod with `countersign scan --verify-images`'
  const { status, message, summary, failures = [] } = finding
  if (status === 'error') return summary ?? message
  // The summary of a failure tells its reader to sign the image, which only the vendor can do.
  const reasons = failures.flatMap(({ reason }) => reason ?? []).join('; ')
  return reasons === '' ? message : `${message} (${reasons})`
}
