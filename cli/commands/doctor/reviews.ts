import { askForExplanation } from '#cli/common/explanation.ts'
import { type Diagnosis, fail, ok, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { textAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { DEFAULT_TIMEOUT_SECONDS } from '#shared/limits/review.ts'
import { MAX_READABLE_NAMES } from '#shared/limits/webhook.ts'
import { AUDIT_MODE, AUDIT_POLICY_SET } from '#shared/policy/decide.ts'
import { POLICY_SCOPES } from '#shared/policy/types.ts'
import { readAcceptedResponse } from '#shared/tools/apiserver/webhooks/accepted.ts'
import { CallFailure } from '#shared/tools/apiserver/webhooks/failure.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import type { Deployed } from '#shared/tools/fleet/inspect/functions/compare.ts'
import { type NamedPolicies, withHashes } from '#shared/tools/fleet/inspect/functions/routes.ts'
import { listPolicyProblems } from '#shared/tools/fleet/inspect/functions/through-cluster.ts'
import type { Problem } from '#shared/tools/fleet/inspect/problems.ts'
import { createShortener } from '#shared/tools/webhook/short-names.ts'
import { createUrlSegments } from '#shared/tools/webhook/url-segment.ts'
import type { TimedResponse } from './caller.ts'
import { buildRouteUrl } from './endpoints.ts'
import { diagnosePhase } from './phase.ts'
import { createTestPod } from './pods.ts'
import { excerpt, failForStatus, type Probe, type Reviewed } from './probe.ts'
import type { ProbeTarget } from './types.ts'

/** Size of the largest object that the API server accepts and may send for review, characters. */
const LARGE_OBJECT_CHARS = 3 * 1024 * 1024

/** Adds the hashes that the local files would put into a URL with these names. */
export async function withLocalHashes(
  { policySet, policies }: ProbeTarget,
  named: NamedPolicies,
): Promise<NamedPolicies> {
  const first = policies.find(
    ({ kind, name }) => POLICY_SCOPES[kind] === named.scope && name === named.names[0],
  )
  const getSegment = await createUrlSegments(policySet, policies)
  return withHashes(named, await getSegment(first))
}

/** Gives the URL a short name if it has many names, as its webhook does. */
async function shortenIfLong(
  { policies }: ProbeTarget,
  named: NamedPolicies,
): Promise<NamedPolicies> {
  if (named.names.length <= MAX_READABLE_NAMES) return named
  const names = new Set(named.names)
  const own = policies.filter(({ name }) => names.has(name))
  return { ...named, names: [await createShortener(policies)(named.scope, own)] }
}

/** Sends a dry-run AdmissionReview of an object. Rejects on connection failure. */
export async function review(
  { caller, target }: Probe,
  phase: Phase,
  object: Record<string, unknown>,
  given?: NamedPolicies,
): Promise<Reviewed> {
  const [group] = target.groups
  const named =
    given ?? (group && (await shortenIfLong(target, await withLocalHashes(target, group))))
  const { uid, body } = createDryRunReview(object, textAt(object, 'metadata', 'name'))
  const url = `${buildRouteUrl(target, phase, named)}?timeout=${getTimeout(target.cluster, phase)}s`
  const answered = await caller.post(askForExplanation(url), body)
  if (answered.status !== 200) {
    return { status: 'unusable', reason: `HTTP ${answered.status}`, answered }
  }
  try {
    return {
      status: 'answered',
      response: readAcceptedResponse(answered.text, uid, phase),
      answered,
    }
  } catch (thrown) {
    if (!(thrown instanceof CallFailure)) throw thrown
    return { status: 'unusable', reason: excerpt(thrown.message), answered }
  }
}

/** Checks a dry run of the mutate phase, and returns the patched Pod too. */
export async function checkMutate(
  probe: Probe,
  pod: Record<string, unknown>,
): Promise<{ diagnoses: Diagnosis[]; pod: Record<string, unknown> }> {
  const mutated = await review(probe, 'mutate', pod)
  // The Pod is JSON, and patching an object yields an object.
  const final =
    mutated.status === 'answered'
      ? (applyPatch(pod as JsonObject, mutated.response.patch) as JsonObject)
      : pod
  // Reported only on a mismatch; validate's policy set is always reported.
  const policies = diagnosePolicies('policies of mutate', mutated, probe.target)
  const isOther = policies.status === 'fail'
  return {
    diagnoses: [diagnosePhase('mutate', mutated, probe), ...(isOther ? [policies] : [])],
    pod: final,
  }
}

/** Checks a dry run of the validate phase: the response, its policy set and audit mode. */
export async function checkValidate(
  probe: Probe,
  pod: Record<string, unknown>,
): Promise<Diagnosis[]> {
  const { target } = probe
  const validated = await review(probe, 'validate', pod)
  const diagnoses = [
    diagnosePhase('validate', validated, probe),
    diagnosePolicies('policies', validated, target),
  ]
  const mode = diagnoseMode(validated, target)
  return mode === undefined ? diagnoses : [...diagnoses, mode]
}

/** Checks both phases for each group of policies but the first, which the other checks cover. */
export async function checkOtherGroups(
  probe: Probe,
  image: string | undefined,
): Promise<{ diagnoses: Diagnosis[]; pods: Record<string, unknown>[] }> {
  const diagnoses: Diagnosis[] = []
  const pods: Record<string, unknown>[] = []
  for (const group of probe.target.groups.slice(1)) {
    const own = { ...probe, target: { ...probe.target, groups: [group] } }
    const mutated = await checkMutate(own, createTestPod(image))
    pods.push(mutated.pod)
    const validated = diagnosePhase('validate', await review(own, 'validate', mutated.pod), own)
    const suffix = ` by ${group.names[0]}${group.names.length > 1 ? ', …' : ''}`
    for (const each of [...mutated.diagnoses.slice(0, 1), validated]) {
      diagnoses.push({ ...each, check: `${each.check}${suffix}` })
    }
  }
  return { diagnoses, pods }
}

/** Lists the differences between the local files and a response's audit annotations. */
function compareAnnotationsWithFiles(
  annotations: Readonly<Record<string, unknown>>,
  { config, cluster, policySet }: ProbeTarget,
): Problem[] {
  const mode = cluster.mode ?? 'enforce'
  const deployed: Deployed = {
    policySet: excerpt(String(annotations[AUDIT_POLICY_SET])),
    source: config.policyBundle ? 'bundle' : 'build',
    // The annotation is set only if audit mode changed the response. Without it, the config's mode
    // is assumed.
    mode: annotations[AUDIT_MODE] === undefined ? mode : 'audit',
  }
  return listPolicyProblems([deployed], { cluster: cluster.name, policySet, mode })
}

/** Compares the policy set in a response's audit annotations with that of the local files. */
export function diagnosePolicySet(
  check: string,
  annotations: Readonly<Record<string, unknown>>,
  target: ProbeTarget,
): Diagnosis {
  if (typeof annotations[AUDIT_POLICY_SET] !== 'string')
    return fail(check, 'the response has no policy set', 'deploy the functions of this version')
  const other = compareAnnotationsWithFiles(annotations, target).find(
    ({ type }) => type === 'other-policies',
  )
  if (!other) return ok(check, `policy set ${target.policySet}, matching the local files`)
  return fail(check, other.message, other.fix ?? '')
}

function diagnosePolicies(check: string, reviewed: Reviewed, target: ProbeTarget): Diagnosis {
  return reviewed.status === 'unusable'
    ? skip(check, 'skipped because the response was invalid')
    : diagnosePolicySet(check, reviewed.response.auditAnnotations, target)
}

function diagnoseMode(reviewed: Reviewed, target: ProbeTarget): Diagnosis | undefined {
  const annotations = reviewed.status === 'answered' ? reviewed.response.auditAnnotations : {}
  const other = compareAnnotationsWithFiles(annotations, target).find(
    ({ type }) => type === 'other-mode',
  )
  if (other) return fail('mode', other.message, other.fix ?? '')
  if (target.cluster.mode !== 'audit') return undefined
  return warn(
    'mode',
    `${target.cluster.name} is in audit mode: nothing is denied`,
    'once the audit results look right, set mode: enforce in the config and deploy',
  )
}

/** Checks that a maximum-size object gets through; a lower body limit fails every such call. */
export async function checkBodyLimit(probe: Probe): Promise<Diagnosis> {
  const check = 'body'
  const large = {
    ...createTestPod(),
    padding: 'x'.repeat(LARGE_OBJECT_CHARS),
  }
  const reviewed = await review(probe, 'validate', large)
  const own = probe.target.cluster.limits?.bodyBytes
  if (reviewed.status === 'unusable') {
    const fix =
      'raise the body size limit of the gateway or load balancer to 7 MB, or exclude such objects with a matchCondition in each policy, which admits them unchecked'
    return failForStatus(
      check,
      reviewed.answered.status,
      `a review of 3 MiB gets ${reviewed.reason}`,
      fix,
    )
  }
  const code = Number(reviewed.response.status?.code)
  if (code >= 429) {
    const found = `a review of 3 MiB is denied (${code}): ${excerpt(String(reviewed.response.status?.message))}`
    return fail(check, found, 'the function failed: check its log')
  }
  if (code !== 413) return ok(check, 'a review of 3 MiB is accepted')
  return own !== undefined && own <= LARGE_OBJECT_CHARS
    ? ok(check, `a review of 3 MiB is denied, because limits.bodyBytes is ${own}`)
    : warn(check, 'a review of 3 MiB is denied for its size', 'raise limits.bodyBytes and deploy')
}

/** Times validate calls for the Pod that mutate returned, against the configured timeout. */
export async function checkLatency(
  probe: Probe,
  pod: Record<string, unknown>,
): Promise<{ diagnoses: Diagnosis[]; responses: TimedResponse[] }> {
  const { target } = probe
  const responses: TimedResponse[] = []
  const errors: string[] = []
  for (let call = 0; call < target.calls; call++) {
    const reviewed = await review(probe, 'validate', pod)
    responses.push(reviewed.answered)
    const code = reviewed.status === 'answered' ? Number(reviewed.response.status?.code) : 0
    if (reviewed.status === 'unusable') errors.push(reviewed.reason)
    else if (code >= 429) errors.push(`denied (${code})`)
  }
  if (errors.length > 0) {
    const found = `${errors.length} of ${responses.length} calls failed: ${errors[0]}`
    const fix = 'each failed call denies a Pod: check the logs of the gateway and the function'
    return { diagnoses: [fail('latency', found, fix)], responses }
  }
  const times = responses.map(({ ms }) => ms).sort((a, b) => a - b)
  const [median = 0, slowest = 0] = [times[times.length >> 1], times.at(-1)]
  const seconds = getTimeout(target.cluster, 'validate')
  const found = `median ${median.toFixed(0)} ms, slowest ${slowest.toFixed(0)} ms of ${responses.length}; validate may take ${seconds} s, mutate ${getTimeout(target.cluster, 'mutate')} s`
  const fix =
    'raise timeouts in the config and the webhooks, move the function closer to the cluster, or give it more memory or provisioned concurrency'
  if (slowest >= seconds * 1000) return { diagnoses: [fail('latency', found, fix)], responses }
  const diagnosis = slowest > seconds * 500 ? warn('latency', found, fix) : ok('latency', found)
  return { diagnoses: [diagnosis], responses }
}

function getTimeout({ timeouts }: ClusterConfig, phase: Phase): number {
  return timeouts[`${phase}Seconds`] ?? DEFAULT_TIMEOUT_SECONDS
}
