import type { CheckResult } from '../../../../admission/dry-run/checks.ts'
import {
  findUnknownReads,
  findUnknownWrites,
  listMatchedResources,
} from '../../../../policy/analysis/unknown-fields.ts'
import { everyExpression } from '../../../../policy/prepare.ts'
import { type CompiledPolicy, isImagePolicy, policyId } from '../../../../policy/types.ts'
import { grouped, groupsOf } from '../../../grouped.ts'
import { readsRequest } from '../../audit/reads.ts'
import type { DeployedCluster } from '../wanted.ts'
import { type AskedResult, isLimited, listResults, type PodAnswer } from './ask.ts'
import { isRunning } from './question.ts'
import type { Sample } from './sample.ts'
import { getRegistry, listPodPolicies } from './sampled-pod.ts'

/**
 * What the answers say about one key, secret, registry or policy. Findings of two versions can be
 * compared by their `id`.
 */
export interface CheckFinding {
  id: string
  /**
   * A `registry` finding is about one registry of the running images that a policy covers. A
   * `rewrite` finding is about the images that MutatingPolicies redirect and that one policy
   * verifies.
   */
  type: 'key' | 'seal' | 'secret' | 'registry' | 'rewrite' | 'policy'
  /** A `policyId`, or the variable of a secret. */
  name: string
  registry?: string
  attestor?: string
  /**
   * `fails` means that it cannot be used, or ends in an error for every Pod. `rejects-all` means
   * that the policy rejects every Pod that was tried, and `rejects-some` that it rejects Pods which
   * it has verified before, but passes others. `doubtful` means that it failed, but may work for
   * other Pods.
   */
  state: 'ok' | 'fails' | 'rejects-all' | 'rejects-some' | 'doubtful' | 'not-tried'
  /** True if the state is `doubtful` only because the functions' rate limit left Pods untried. */
  isLimited?: boolean
  /** The results that led to a state other than `ok`, each with its Pod. */
  evidence: Evidence[]
}

export interface Evidence extends AskedResult {
  answer: PodAnswer
}

/** Summarizes the answers for each key, stored secret, registry and policy. */
export function listFindings(
  subject: DeployedCluster,
  sample: Sample,
  answers: readonly PodAnswer[],
): CheckFinding[] {
  const all = answers.flatMap((answer) => answer.results.map((each) => ({ ...each, answer })))
  const ofKeys = groupsOf(all, ({ type, name, attestor }) => `${type} ${name} ${attestor}`).flatMap(
    (same): CheckFinding[] => {
      const [{ type, name, attestor }] = same
      if (type === 'call' || type === 'bundle' || type === 'policy') return []
      const id = [type, name, attestor].join(' ').trim()
      const errors = same.filter(({ state }) => state === 'error')
      const evidence = errors.length > 0 ? errors : listOtherKeys(same)
      const state = evidence.length > 0 ? 'fails' : 'ok'
      return [{ id, type, name, ...(attestor && { attestor }), state, evidence }]
    },
  )
  const byName = grouped(all, ({ name }) => name)
  const ofPolicies = listPodPolicies(subject).flatMap((policy) => {
    const name = policyId(policy)
    const meaningful = (byName.get(name) ?? []).filter(
      (each) => each.type === 'policy' && isMeaningful(each, policy, subject),
    )
    const own = meaningful.filter((each) => !isImagePolicy(policy) || !isDueToRewrite(each))
    const groups = sample.groups.filter((group) => group.policy === name)
    // A Pod that got no verdict, for example because of the rate limit, might have passed.
    const sampled = new Set(groups.flatMap(({ pods }) => pods.map((pod) => pod.name)))
    const isIncomplete = answers.some(
      (answer) => sampled.has(answer.pod.name) && lacksVerdict(answer, name),
    )
    const registries = groups.flatMap(({ registry, pods }) => {
      if (registry === '') return []
      const isAsked = ({ answer }: Evidence) => pods.some((pod) => pod.name === answer.pod.name)
      return pods[0]?.rewrites
        ? summarizeRewrite(name, registry, meaningful.filter(isAsked), isIncomplete)
        : summarizeRegistry(name, registry, own.filter(isAsked), isIncomplete)
    })
    const found = summarizePolicy(
      policy,
      own,
      groups.some(({ hasMore }) => hasMore),
    )
    const isUntried = groups.length > 0 && !meaningful.some(({ answer }) => isRunning(answer.pod))
    const isCertain = found.state === 'fails' || found.state === 'rejects-all'
    const stateIfIncomplete = isIncomplete && isCertain ? 'doubtful' : found.state
    const state = isUntried && found.state === 'ok' ? 'not-tried' : stateIfIncomplete
    const limited = stateIfIncomplete !== found.state &&
      answers.some(isLimited) && { isLimited: true }
    const about = { id: `policy ${name}`, type: 'policy' as const, name }
    return [...registries, { ...found, ...about, ...limited, state }]
  })
  return [...ofKeys, ...ofPolicies]
}

/**
 * Returns the results of functions or replicas that have different sealing keys under the same ID.
 */
function listOtherKeys(results: readonly Evidence[]): Evidence[] {
  const getId = ({ fingerprint }: Evidence) => fingerprint?.split('.')[0]
  return results.filter((a) =>
    results.some((b) => getId(a) === getId(b) && a.fingerprint !== b.fingerprint),
  )
}

/**
 * True if the policy was not evaluated for the Pod. A policy that does not match the Pod has no
 * result either, but that does not count.
 */
function lacksVerdict(answer: PodAnswer, policy: string): boolean {
  const { results } = answer
  const isWithheld = results.some(({ name, state }) => name === policy && state === 'withheld')
  const isUnasked = results.length === 0 || isLimited(answer) || isWithheld
  return isUnasked && listResults(answer, policy).length === 0
}

/**
 * False for a result that is a side effect of the check itself, such as a missing pull secret in
 * the fallback namespace, and so says nothing about the policy.
 */
function isMeaningful(
  result: Evidence,
  policy: CompiledPolicy,
  { cluster }: DeployedCluster,
): boolean {
  const { state, code, cause, phase, answer } = result
  if (state === 'withheld' || state === 'exempt') return false
  // A running image may have been deleted from its registry since it was pulled, which is no fault
  // of the policy. But the image that a rewrite produces has to exist.
  if (cause === 'image-not-found') return answer.pod.rewrites !== undefined
  // The test Pod's image is in no registry, so only an error of the policy itself counts.
  if (isImagePolicy(policy) && !isRunning(answer.pod)) return state === 'error' && !code
  // A timeout in validate is ignored if mutate has a result. Validate has less time than mutate,
  // and for real Pods the seal usually saves it from calling a registry.
  const hasMutateResult = answer.results.some(
    (each) => each.phase === 'mutate' && each.type === 'policy' && each.name === result.name,
  )
  if (code === 'DEADLINE_EXCEEDED' && phase === 'validate' && hasMutateResult) return false
  // In the fallback namespace the Pod's environment values and arguments are blanked, and an image
  // extractor may depend on them.
  const hasExtractor = policy.images.some(({ isBuiltIn }) => !isBuiltIn)
  if (result.isRelayed && hasExtractor && state !== 'ok') return false
  const lacksPullSecrets =
    result.isRelayed && cluster.pullSecrets?.namespaces.includes(answer.pod.namespace.name)
  return !(lacksPullSecrets && isRegistryError(result))
}

function isRegistryError({ code }: CheckResult): boolean {
  return code?.startsWith('REGISTRY_') === true || code === 'DEADLINE_EXCEEDED'
}

/**
 * Returns the worst result for each Pod. The two functions can differ, because each has its own
 * rights.
 */
function byPod(results: readonly Evidence[]): Evidence[] {
  return groupsOf(results, ({ answer }) => answer).map(
    (same) =>
      same.find(({ state }) => state === 'error') ??
      same.find(({ state }) => state === 'rejected') ??
      same[0],
  )
}

function summarizeRegistry(
  name: string,
  registry: string,
  results: readonly Evidence[],
  isIncomplete: boolean,
): CheckFinding {
  const about = { id: `registry ${name} ${registry}`, type: 'registry' as const, name, registry }
  const evidence = results.filter(isRegistryError)
  if (evidence.length === 0)
    return { ...about, state: results.length > 0 ? 'ok' : 'not-tried', evidence }
  const pods = evidence.map(({ answer }) => answer.pod)
  const isAll = !isIncomplete && results.every(({ answer }) => pods.includes(answer.pod))
  // The registry counts as failing only for images that are known to exist, because it may answer
  // for an unknown repository as it does for a wrong password. And if it refuses one image on
  // purpose, that says nothing about the other images.
  const isLost = evidence.some(
    ({ code, answer: { pod } }) =>
      (code !== 'REGISTRY_REFUSED' &&
        pod.sealedImages?.some((image) => getRegistry(image) === registry)) ||
      (isAll && pod.hasDigests),
  )
  return { ...about, state: isLost ? 'fails' : 'doubtful', evidence }
}

/** True if the image that runs was fine, and its rewritten name cannot be read or has no signature. */
function isDueToRewrite(result: Evidence): boolean {
  const { rewrites, sealedImages = [] } = result.answer.pod
  if (rewrites === undefined) return false
  if (result.state === 'rejected') return sealedImages.length > 0
  return result.cause === 'image-not-found' || isRegistryError(result)
}

function summarizeRewrite(
  name: string,
  registry: string,
  results: readonly Evidence[],
  isIncomplete: boolean,
): CheckFinding {
  const about = { id: `rewrite ${name} ${registry}`, type: 'rewrite' as const, name, registry }
  const asked = byPod(results)
  const evidence = asked.filter(isDueToRewrite)
  if (evidence.length === 0)
    return { ...about, state: asked.length > 0 ? 'ok' : 'not-tried', evidence }
  // If the original image was never pulled, its tag may be mistyped, and the rewrite not at fault.
  const hasRun = evidence.some(({ answer }) => answer.pod.hasDigests)
  const isCertain = hasRun && !isIncomplete && !asked.some(({ state }) => state === 'ok')
  return { ...about, state: isCertain ? 'fails' : 'doubtful', evidence }
}

function summarizePolicy(
  policy: CompiledPolicy,
  results: readonly Evidence[],
  hasMore: boolean,
): Pick<CheckFinding, 'state' | 'evidence'> {
  const wasVerified = ({ answer }: Evidence) => answer.pod.verifiedBy?.has(policyId(policy))
  const evaluated = byPod(results).filter(
    (each) => !isRegistryError(each) || !isImagePolicy(policy),
  )
  const running = evaluated.filter(({ answer }) => isRunning(answer.pod))
  const evidence = running.length > 0 ? running : evaluated
  // A block may cover nothing but the images that it is meant to reject.
  const blocked = policy.isBlock ? running.filter(({ state }) => state === 'rejected') : []
  if (blocked.length > 0) return { state: 'rejects-some', evidence: blocked }
  const [first] = evidence
  if (first === undefined || evidence.some(({ state }) => state === 'ok')) {
    const lost = evidence.filter(
      (each) => isImagePolicy(policy) && each.state === 'rejected' && wasVerified(each),
    )
    return { state: lost.length > 0 ? 'rejects-some' : 'ok', evidence: lost }
  }
  const errors = evidence.filter(({ state }) => state === 'error')
  if (errors.length === evidence.length) {
    const hasPassed = evaluated.some(({ state }) => state === 'ok')
    const isCertain = running.length > 1 || isIndependentOfPod(first, policy)
    return { state: isCertain && !hasPassed ? 'fails' : 'doubtful', evidence }
  }
  if (!isImagePolicy(policy)) {
    // A single old workload that fails is left to the audit. A rejection also proves nothing if the
    // policy reads who creates the Pod, or if the Pod's values were left out of the question.
    const isAsCreated = !readsCreator(policy) && !evidence.some(({ isRelayed }) => isRelayed)
    const isAll = running.length > 1 && isAsCreated
    return isAll ? { state: 'rejects-all', evidence } : { state: 'ok', evidence: [] }
  }
  const areOld = evidence.every((each) => each.cause === 'unsigned' && !wasVerified(each))
  // Images that were never signed do not prove the policy wrong if only one workload was tried, or
  // if an untried workload may be signed.
  const isWeak = areOld && (evidence.length === 1 || hasMore)
  return { state: isWeak ? 'doubtful' : 'rejects-all', evidence }
}

function readsCreator(policy: CompiledPolicy): boolean {
  return everyExpression(policy).some((each) => readsRequest(each, 'userInfo'))
}

/**
 * True if every Pod would get this error. Other errors may come from something that only this Pod
 * lacks, such as a label.
 */
function isIndependentOfPod({ cause, code, status, answer }: Evidence, policy: CompiledPolicy) {
  if (code !== undefined) return isRunning(answer.pod) || status === 401 || status === 403
  if (namesUnknownField(policy)) return true
  // A mutation may fail only because the tried Pod lacks a list that other Pods have.
  const isAboutShape = cause === 'missing-field' || policy.mutations !== undefined
  return (
    !isAboutShape ||
    (isImagePolicy(policy) && answer.pod.verifiedBy?.has(policyId(policy)) === true)
  )
}

function namesUnknownField(policy: CompiledPolicy): boolean {
  const pods = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const resources = listMatchedResources([pods]) ?? []
  const asts = everyExpression(policy).map(({ ast }) => ast)
  const written = (policy.mutations ?? []).flatMap(({ patchType, expression }) =>
    patchType === 'ApplyConfiguration' ? findUnknownWrites(expression.ast, resources) : [],
  )
  return [...findUnknownReads(asts, policy.variables, resources).flat(), ...written].length > 0
}
