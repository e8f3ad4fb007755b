import { type CheckResult, listCheckResults } from '../../../../admission/dry-run/checks.ts'
import { hashPath } from '../../../../admission/dry-run/pod.ts'
import { type JsonObject, stringifyJson } from '../../../../json.ts'
import { policyId } from '../../../../policy/types.ts'
import { selectPolicies } from '../../../webhook/cluster-options.ts'
import type { DeployedCluster } from '../wanted.ts'
import { type AskedPod, createCheckPod, createTestPod, isRunning } from './question.ts'
import { MAX_SAMPLED_WORKLOADS, type Sample, type SampleGroup } from './sample.ts'

/**
 * At most this many test Pods and running Pods are asked about in one cluster. Together they stay
 * below the functions' rate limit.
 */
const MAX_TEST_PODS = 8
const MAX_RUNNING_PODS = 20

/**
 * This many dry runs are under way at once in one cluster, so that they start few new instances.
 */
const PODS_AT_ONCE = 4

export interface CheckReply {
  allowed: boolean
  message: string
  /** `Warning` headers, or warnings on lines of their own. */
  warnings: string
}

/** Has the functions review a dry-run Pod. */
export type SendPod = (pod: JsonObject) => Promise<CheckReply>

export interface AskOptions {
  send: SendPod
  /** Recognizes this deployment's answers by their `hashCaller`. If absent, all answers count. */
  isOwn?: (hash: string) => boolean
  /**
   * A namespace from which a dry run is known to reach the functions. It is used if a Pod's own
   * namespace refuses the dry run.
   */
  fallback?: string | undefined
  /**
   * If this is set, further Pods are asked about even after one has passed, so that two versions
   * get the same questions.
   */
  asksAll?: boolean
}

/**
 * The answer about one Pod. If it has no results, the dry run was refused, or the functions treated
 * it as an ordinary Pod.
 */
export interface PodAnswer extends Omit<CheckReply, 'warnings'> {
  pod: AskedPod
  results: AskedResult[]
}

/**
 * A result in which a secret is named by its variable instead of a hash, if the config has that
 * variable.
 */
export interface AskedResult extends CheckResult {
  /** The dry run was made in another namespace than the Pod's own, so no pull secret was used. */
  isRelayed: boolean
}

/**
 * Has the functions try their keys and stored secrets, and evaluate the test Pods and the sample. A
 * policy is asked about further Pods only until one passes. It throws what `send` throws.
 */
export async function askForChecks(
  subject: DeployedCluster,
  { groups, namespaces }: Sample,
  options: AskOptions,
): Promise<PodAnswer[]> {
  const { fallback, asksAll } = options
  const answers = new Map<AskedPod, PodAnswer>()
  const askAll = async (wanted: ReadonlyMap<AskedPod, readonly string[]>) => {
    const queue = [...wanted]
    const work = async () => {
      for (let next = queue.shift(); next; next = queue.shift())
        answers.set(next[0], await askAbout(subject, ...next, options))
    }
    await Promise.all(Array.from({ length: PODS_AT_ONCE }, work))
  }
  const inOrder = namespaces.toSorted((a, b) => +(b.name === fallback) - +(a.name === fallback))
  let wanted = listTestPods(subject, inOrder)
  let left = MAX_RUNNING_PODS
  for (let round = 0; round < MAX_SAMPLED_WORKLOADS; round++) {
    for (const group of groups) {
      if (!asksAll && isSettled(group, answers)) continue
      const pod = group.pods.find((each) => !answers.has(each))
      if (pod === undefined || (!wanted.has(pod) && left-- <= 0)) continue
      // No Pod is sent twice, so its one answer has to cover the policies of all groups that have
      // it.
      const sharing = groups.filter(({ pods }) => pods.includes(pod))
      wanted.set(pod, [...new Set(sharing.map(({ policy }) => policy))])
    }
    await askAll(wanted)
    // A new instance's first call to a key service can time out, which says nothing about the key.
    for (const [pod, policies] of wanted) {
      const first = answers.get(pod)
      if (!first?.results.some(isKeyOutage)) continue
      left--
      const again = await askAbout(subject, pod, policies, options)
      if (isLimited(again) || !repeatsKeys(again, first)) break
      answers.set(pod, again)
      // The outage lasts, so each further Pod would only wait for the same service.
      if (again.results.some(isKeyOutage)) break
    }
    wanted = new Map()
  }
  return [...answers.values()]
}

/** Returns the distinct test Pods, each with the policies that it is meant for. */
function listTestPods(
  { deployment, cluster, hash }: DeployedCluster,
  namespaces: Sample['namespaces'],
): Map<AskedPod, string[]> {
  const distinct = new Map<string, [AskedPod, string[]]>()
  for (const policy of selectPolicies(deployment, cluster, hash).filter((each) => !each.autogen)) {
    const pod = createTestPod(policy, namespaces, cluster)
    const key = stringifyJson([pod.object, pod.namespace.labels])
    const entry = distinct.get(key) ?? [pod, []]
    entry[1].push(policyId(policy))
    distinct.set(key, entry)
  }
  return new Map([...distinct.values()].slice(0, MAX_TEST_PODS))
}

/** After these errors, each further Pod would only wait for the same service. */
const OUTAGES = [
  'DEADLINE_EXCEEDED',
  'REGISTRY_UNREACHABLE',
  'REGISTRY_THROTTLED',
  'KMS_UNAVAILABLE',
]

/** True if the service that has a key or a stored secret did not answer. */
function isKeyOutage({ type, code = '', cause }: CheckResult): boolean {
  return type !== 'policy' && (cause === 'outage' || OUTAGES.includes(code))
}

/** False if the second answer does not cover a failure of the first, which then has to stand. */
function repeatsKeys(again: PodAnswer, first: PodAnswer): boolean {
  const tried = new Set(again.results.map(getSubject))
  return first.results.filter(isKeyOutage).every((each) => tried.has(getSubject(each)))
}

function getSubject({ phase, type, name, attestor }: CheckResult): string {
  return [phase, type, name, attestor].join()
}

/**
 * True if no more Pods of this group need to be sent: one has passed the policy, or the functions
 * cannot answer because of an outage, the rate limit or a refused dry run.
 */
function isSettled(
  { policy, pods }: SampleGroup,
  answers: ReadonlyMap<AskedPod, PodAnswer>,
): boolean {
  const isOpen = ({ state, code = '' }: CheckResult) =>
    state === 'error' ? !OUTAGES.includes(code) : state === 'exempt' || state === 'rejected'
  return pods.some((pod) => {
    const answer = answers.get(pod)
    if (answer === undefined) return false
    if (answer.results.length === 0 || isLimited(answer)) return true
    const results = listResults(answer, policy)
    return results.length > 0 && !results.some(isOpen)
  })
}

export function isLimited({ results }: PodAnswer): boolean {
  return results.some(({ state }) => state === 'limited')
}

/**
 * Lists each function's result for one policy, unless the function declined to evaluate that
 * policy.
 */
export function listResults({ results }: PodAnswer, policy: string): CheckResult[] {
  return results.filter(
    ({ type, name, state }) => type === 'policy' && name === policy && state !== 'withheld',
  )
}

async function askAbout(
  subject: DeployedCluster,
  pod: AskedPod,
  policies: readonly string[],
  { send, isOwn = () => true, fallback }: AskOptions,
): Promise<PodAnswer> {
  const askIn = async (namespace: string): Promise<PodAnswer> => {
    const { warnings, ...reply } = await send(createCheckPod(pod, namespace))
    const isRelayed = namespace !== pod.namespace.name
    const results = listCheckResults(warnings, isOwn).map((each) => ({
      ...nameSecret(each, subject),
      isRelayed,
    }))
    return { ...reply, pod, results }
  }
  const own = await askIn(pod.namespace.name)
  // The Pod may never reach validate, because Pod Security is checked between the two phases and
  // can deny what a sidecar injector has added.
  const hasValidate = own.results.some(({ phase }) => phase === 'validate')
  const isAnswered = policies.every(
    (policy) =>
      (hasValidate || (policy.startsWith('mpol:') && own.results.length > 0)) &&
      // A test Pod may not match its policies, so only a running Pod must have a result.
      (!isRunning(pod) || listResults(own, policy).length > 0),
  )
  if (isAnswered || isLimited(own) || fallback === undefined || fallback === pod.namespace.name)
    return own
  const relayed = await askIn(fallback)
  const known = new Set(own.results.map(getSubject))
  const added = relayed.results.filter(
    (each) => each.state === 'limited' || !known.has(getSubject(each)),
  )
  return { ...own, results: [...own.results, ...added] }
}

function nameSecret(result: CheckResult, { deployment, hash }: DeployedCluster): CheckResult {
  if (result.type !== 'secret') return result
  const variables = deployment.config.secrets?.variables ?? []
  const known = variables.find(({ name }) => hashPath(name, hash) === result.name)
  return { ...result, name: known?.name ?? result.name }
}
