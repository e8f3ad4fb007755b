import type { CheckResult } from '../../../admission/probe-checks.ts'
import { findUnknownReads, listMatchedResources } from '../../../policy/analysis/unknown-fields.ts'
import { everyExpression } from '../../../policy/prepare.ts'
import { type CompiledPolicy, isImagePolicy, policyId } from '../../../policy/types.ts'
import { groupsOf } from '../../grouped.ts'
import { isRunning } from './check-pod.ts'
import type { PodAnswer } from './checks.ts'
import type { Sample } from './sample.ts'
import { listPodPolicies } from './sampled-pod.ts'
import type { Subject } from './wanted.ts'

/** What the answers say about one thing. Findings of two versions are comparable by their `id`. */
export interface CheckFinding {
  id: string
  /** A `registry` is that of one policy's running images. */
  type: 'key' | 'seal' | 'secret' | 'registry' | 'policy'
  /** A `policyId`, or the variable of a secret. */
  name: string
  registry?: string
  /**
   * `fails`: it cannot be used, or ends in an error for every Pod. `rejects-all`: an image policy
   * rejects all that it covers. `doubtful`: it failed, but may work for other Pods.
   */
  state: 'ok' | 'fails' | 'rejects-all' | 'doubtful' | 'not-tried'
  /** The results that led to a state other than `ok`, each with its Pod. */
  evidence: Evidence[]
}

export interface Evidence extends CheckResult {
  answer: PodAnswer
}

/** Sums the answers up, for each key, stored secret, registry and policy. */
export function listFindings(
  subject: Subject,
  sample: Sample,
  answers: readonly PodAnswer[],
): CheckFinding[] {
  const all = answers.flatMap((answer) => answer.results.map((each) => ({ ...each, answer })))
  const ofKeys = groupsOf(all, ({ type, name, attestor }) => `${type} ${name} ${attestor}`).flatMap(
    (same): CheckFinding[] => {
      const [{ type, name, attestor }] = same
      if (type === 'call' || type === 'policy') return []
      const evidence = same.filter(({ state }) => state === 'error')
      const id = [type, name, attestor].join(' ').trim()
      return [{ id, type, name, state: evidence.length > 0 ? 'fails' : 'ok', evidence }]
    },
  )
  const ofPolicies = listPodPolicies(subject).flatMap((policy) => {
    const name = policyId(policy)
    const own = all.filter(
      (each) => each.type === 'policy' && each.name === name && isTelling(each, policy, subject),
    )
    const groups = sample.groups.filter((group) => group.policy === name)
    const registries = groups.flatMap(({ registry, pods }) => {
      const asked = own.filter(({ answer }) => pods.some((pod) => pod.name === answer.pod.name))
      return registry ? judgeRegistry(name, registry, asked) : []
    })
    const found = judgePolicy(policy, own)
    const isUntried = groups.length > 0 && !own.some(({ answer }) => isRunning(answer.pod))
    const state = isUntried && found.state === 'ok' ? 'not-tried' : found.state
    return [...registries, { ...found, id: `policy ${name}`, type: 'policy' as const, name, state }]
  })
  return [...ofKeys, ...ofPolicies]
}

/** False for a result that says nothing about the policy, since it is due to how it was asked. */
function isTelling(result: Evidence, policy: CompiledPolicy, { cluster }: Subject): boolean {
  const { state, code, cause, phase, answer } = result
  if (state === 'withheld' || state === 'exempt' || cause === 'image-not-found') return false
  // The test Pod's image is in no registry.
  if (isImagePolicy(policy) && !isRunning(answer.pod)) return state === 'error' && !code
  // Validate has less time than mutate, and as a rule needs none of it.
  const isJudgedByMutate = answer.results.some(
    (each) => each.phase === 'mutate' && each.type === 'policy' && each.name === result.name,
  )
  if (code === 'DEADLINE_EXCEEDED' && phase === 'validate' && isJudgedByMutate) return false
  const lacksPullSecrets =
    answer.isRelayed && cluster.pullSecrets?.namespaces.includes(answer.pod.namespace.name)
  return !(lacksPullSecrets && isRegistryError(result))
}

function isRegistryError({ code }: CheckResult): boolean {
  return code?.startsWith('REGISTRY_') === true || code === 'DEADLINE_EXCEEDED'
}

/** The worst result for each Pod, since each function has its own rights. */
function byPod(results: readonly Evidence[]): Evidence[] {
  return groupsOf(results, ({ answer }) => answer).map(
    (same) =>
      same.find(({ state }) => state === 'error') ??
      same.find(({ state }) => state === 'rejected') ??
      same[0],
  )
}

function judgeRegistry(name: string, registry: string, results: readonly Evidence[]): CheckFinding {
  const about = { id: `registry ${name} ${registry}`, type: 'registry' as const, name, registry }
  const evidence = results.filter(isRegistryError)
  if (evidence.length === 0)
    return { ...about, state: results.length > 0 ? 'ok' : 'not-tried', evidence }
  const pods = evidence.map(({ answer }) => answer.pod)
  const isAll = results.every(({ answer }) => pods.includes(answer.pod))
  // A registry may refuse a repository that has never existed as it refuses a wrong password.
  const isLost = pods.some((pod) => pod.wasVerified || (isAll && pod.hasDigests))
  return { ...about, state: isLost ? 'fails' : 'doubtful', evidence }
}

function judgePolicy(
  policy: CompiledPolicy,
  results: readonly Evidence[],
): Pick<CheckFinding, 'state' | 'evidence'> {
  const judged = byPod(results).filter((each) => !isRegistryError(each) || !isImagePolicy(policy))
  const running = judged.filter(({ answer }) => isRunning(answer.pod))
  const evidence = running.length > 0 ? running : judged
  const [first] = evidence
  if (first === undefined || evidence.some(({ state }) => state === 'ok'))
    return { state: 'ok', evidence: [] }
  const errors = evidence.filter(({ state }) => state === 'error')
  if (errors.length === evidence.length) {
    const isSpared = judged.some(({ state }) => state === 'ok')
    const isCertain = running.length > 1 || isIndependentOfPod(first, policy)
    return { state: isCertain && !isSpared ? 'fails' : 'doubtful', evidence }
  }
  // A ValidatingPolicy that rejects what runs is at work, and the audit lists that.
  if (!isImagePolicy(policy)) return { state: 'ok', evidence: [] }
  const isOneOldWorkload =
    evidence.length === 1 && first.cause === 'unsigned' && !first.answer.pod.wasVerified
  return { state: isOneOldWorkload ? 'doubtful' : 'rejects-all', evidence }
}

/** An error about one Pod may come from what only that Pod lacks, such as a label. */
function isIndependentOfPod({ cause, code, status, answer }: Evidence, policy: CompiledPolicy) {
  if (cause === 'missing-field') return answer.pod.wasVerified || readsUnknownField(policy)
  if (isRunning(answer.pod)) return true
  return code === undefined || status === 401 || status === 403
}

function readsUnknownField(policy: CompiledPolicy): boolean {
  const resources = listMatchedResources([
    { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
  ])
  const asts = everyExpression(policy).map(({ ast }) => ast)
  return findUnknownReads(asts, policy.variables, resources ?? []).flat().length > 0
}
