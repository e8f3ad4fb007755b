import { type CheckResult, listCheckResults } from '../../../../admission/dry-run/checks.ts'
import { hashPath } from '../../../../admission/dry-run/pod.ts'
import { type JsonObject, stringifyJson } from '../../../../json.ts'
import { policyId } from '../../../../policy/types.ts'
import { selectPolicies } from '../../../webhook/cluster-options.ts'
import type { Subject } from '../wanted.ts'
import { type AskedPod, createCheckPod, createTestPod, isRunning } from './question.ts'
import { MAX_SAMPLED_WORKLOADS, type Sample, type SampleGroup } from './sample.ts'

/** Test Pods, and running Pods, that are asked about in one cluster. Together they stay below the functions' rate limit. */
const MAX_TEST_PODS = 8
const MAX_RUNNING_PODS = 20

/** Dry runs under way in one cluster, so that they start few instances. */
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
  /** Tells the answers of these functions by their `hashCaller`. All count when absent. */
  isOwn?: (hash: string) => boolean
  /** Where a dry run is known to reach the functions. It is used if a Pod's own namespace refuses. */
  fallback?: string | undefined
  /** Goes on after a Pod has passed, so that two versions are asked the same. */
  asksAll?: boolean
}

/** What came of asking about one Pod. Without a result, the reply is an ordinary one, or a refusal. */
export interface PodAnswer extends Omit<CheckReply, 'warnings'> {
  pod: AskedPod
  results: AskedResult[]
}

/** The name of a secret is that of its variable, if the config has it. */
export interface AskedResult extends CheckResult {
  /** The question came from another namespace than its Pod's, so no pull secret was used. */
  isRelayed: boolean
}

/**
 * Has the functions try their keys and stored secrets, and judge a test Pod and the sample. A policy
 * is asked about further Pods only until one passes. It throws what `send` throws.
 */
export async function askForChecks(
  subject: Subject,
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
      // No Pod is asked about twice, so its answer has to serve every group that has it.
      const sharing = groups.filter(({ pods }) => pods.includes(pod))
      wanted.set(pod, [...new Set(sharing.map(({ policy }) => policy))])
    }
    await askAll(wanted)
    wanted = new Map()
  }
  return [...answers.values()]
}

/** The distinct test Pods, each with the policies that it is for. */
function listTestPods(
  { deployment, cluster, hash }: Subject,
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

/** Further Pods are worth asking about only while the policy rejects or fails. */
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

/** What each function has said of one policy, unless it was withheld. */
export function listResults({ results }: PodAnswer, policy: string): CheckResult[] {
  return results.filter(
    ({ type, name, state }) => type === 'policy' && name === policy && state !== 'withheld',
  )
}

async function askAbout(
  subject: Subject,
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
  // Pod Security is checked between the phases, and may refuse what an injector has added.
  const hasValidate = own.results.some(({ phase }) => phase === 'validate')
  const isAnswered = policies.every(
    (policy) =>
      (hasValidate || (policy.startsWith('mpol:') && own.results.length > 0)) &&
      // A test Pod need not match its policies.
      (!isRunning(pod) || listResults(own, policy).length > 0),
  )
  if (isAnswered || isLimited(own) || fallback === undefined || fallback === pod.namespace.name)
    return own
  const relayed = await askIn(fallback)
  const getSubject = ({ phase, type, name, attestor }: CheckResult) =>
    [phase, type, name, attestor].join()
  const known = new Set(own.results.map(getSubject))
  const added = relayed.results.filter(
    (each) => each.state === 'limited' || !known.has(getSubject(each)),
  )
  return { ...own, results: [...own.results, ...added] }
}

function nameSecret(result: CheckResult, { deployment, hash }: Subject): CheckResult {
  if (result.type !== 'secret') return result
  const variables = deployment.config.secrets?.variables ?? []
  const known = variables.find(({ name }) => hashPath(name, hash) === result.name)
  return { ...result, name: known?.name ?? result.name }
}
