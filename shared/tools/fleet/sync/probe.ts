import { formatProbeAnswer, PROBE_POD } from '../../../admission/probe.ts'
import { findProbeReports, type ProbeReport } from '../../../admission/probe-report.ts'
import { type KubeClient, KubeStatusError } from '../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../errors.ts'
import { getName, objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { type Labels, labelsIn, matchesLabels } from '../../../policy/selector.ts'
import type { LabelSelector } from '../../../policy/types.ts'
import type { HashPort } from '../../../ports.ts'
import { readReach, type WebhookReach } from '../../webhook/reach.ts'
import { parseWebhookUrl, type WebhookUrl } from '../../webhook/url.ts'
import { matchesWorkload, PODS } from '../../webhook/workloads.ts'
import { listUrls } from './installation.ts'
import { getWebhooks } from './objects.ts'
import { createProbePod, meetsConditions } from './probe-pod.ts'

/** Rounds of dry runs, a pause apart. A broken webhook blocks Pods meanwhile, so they are few. */
const MAX_ROUNDS = 4

/** Namespaces in which other admission rules may refuse the Pod before a round gives up. */
const MAX_REFUSALS = 5

/** How RBAC refuses. That is quick and not counted, since a role may allow a single namespace. */
const NOT_ALLOWED = 'cannot create resource "pods"'

/** Webhooks of which one has to answer. A gateway can route one group and lack the other. */
interface WebhookGroup extends Pick<WebhookUrl, 'phase'> {
  name: string
  scopes: readonly WebhookUrl['scope'][]
}

const GROUPS: readonly WebhookGroup[] = [
  { name: 'mutate', phase: 'mutate', scopes: ['ivpol', 'nivpol'] },
  { name: 'validate', phase: 'validate', scopes: ['ivpol', 'nivpol'] },
  { name: 'ValidatingPolicy', phase: 'validate', scopes: ['vpol', 'nvpol'] },
]

function isInGroup(url: WebhookUrl | undefined, { phase, scopes }: WebhookGroup): boolean {
  return url?.phase === phase && scopes.includes(url.scope)
}

export interface ProbeOptions {
  client: KubeClient
  hash: HashPort
  namespaces: readonly Namespace[]
  /** Waits for API servers to see a change. */
  settle: () => Promise<void>
}

/**
 * Creates a Pod as a dry run, until the stored webhooks of each group have answered it. Returns a
 * sentence for each group that no Pod would reach. Throws `CLUSTER_REFUSED` if one does not answer.
 */
export async function probeWebhooks(
  stored: readonly JsonObject[],
  options: ProbeOptions,
): Promise<string[]> {
  const { namespaces } = options
  const getUser = readUserOnce(options.client)
  const untested: string[] = []
  for (const group of GROUPS) {
    const webhooks = stored
      .flatMap(getWebhooks)
      .filter((webhook) => isInGroup(parseWebhookUrl(webhook), group))
    if (webhooks.length === 0) continue
    const forPods = selectForPods(webhooks)
    const pods = () => generatePods(forPods, namespaces, getUser)
    if (await expectAnswer({ group, pods, stored }, options)) continue
    untested.push(
      `the ${group.name} webhooks were not tested: ${explainNoPod(forPods, namespaces)}`,
    )
  }
  return untested
}

/**
 * Asks the functions what they run, by a dry-run Pod through the stored webhooks. A webhook that
 * denies the Pod reports too. Empty if no Pod brings a report of the validate function.
 */
export async function readProbeReports(
  stored: readonly JsonObject[],
  { client, hash, namespaces }: Omit<ProbeOptions, 'settle'>,
): Promise<ProbeReport[]> {
  const validating = stored
    .flatMap(getWebhooks)
    .filter((webhook) => parseWebhookUrl(webhook)?.phase === 'validate')
  const paths = listUrls(stored).map(({ path }) => path)
  const pods = generatePods(selectForPods(validating), namespaces, readUserOnce(client))
  let refusals = 0
  for await (const pod of pods) {
    const { warnings, refusal } = await createAsDryRun(pod, client)
    const reports = findProbeReports(paths, hash, warnings)
    if (reports.some(({ phase }) => phase === 'validate')) return reports
    if (refusal === undefined || (!refusal.includes(NOT_ALLOWED) && ++refusals === MAX_REFUSALS))
      break
  }
  return []
}

function selectForPods(webhooks: readonly JsonObject[]): WebhookReach[] {
  return webhooks.map(readReach).filter(({ rules }) => matchesWorkload(rules, PODS, ['CREATE']))
}

interface Namespace {
  name: string
  labels: Labels
}

/** `default` comes first, since it is the least likely to have rules of its own. */
export async function listNamespaces(client: KubeClient): Promise<Namespace[]> {
  const all = await client.list(
    { apiVersion: 'v1', resource: 'namespaces', namespace: '' },
    (item) => ({ name: getName(item), labels: labelsIn(item) }),
    { fieldSelector: 'status.phase=Active', metadataOnly: true },
  )
  return all.toSorted((a, b) => Number(b.name === 'default') - Number(a.name === 'default'))
}

function readUserOnce(client: KubeClient): () => Promise<JsonObject | undefined> {
  let user: ReturnType<typeof readUser> | undefined
  return () => (user ??= readUser(client))
}

/** Who the API server takes us for, which every user may ask. Undefined before Kubernetes 1.28. */
async function readUser(client: KubeClient): Promise<JsonObject | undefined> {
  const apiVersion = 'authentication.k8s.io/v1'
  const collection = { apiVersion, resource: 'selfsubjectreviews', namespace: '' }
  try {
    const { body } = await client.create(collection, { apiVersion, kind: 'SelfSubjectReview' })
    return objectAt(body, 'status', 'userInfo')
  } catch (thrown) {
    if (thrown instanceof KubeStatusError) return undefined
    throw thrown
  }
}

/** Pods that the API server would send to one of the webhooks. */
async function* generatePods(
  webhooks: readonly WebhookReach[],
  namespaces: readonly Namespace[],
  getUser: () => Promise<JsonObject | undefined>,
): AsyncGenerator<JsonObject> {
  for (const namespace of namespaces) {
    for (const { namespaceSelector, objectSelector, matchConditions } of webhooks) {
      const labels = chooseLabels(objectSelector)
      const pod = createProbePod(namespace.name, labels)
      const isSent =
        matchesLabels(namespaceSelector, namespace.labels) &&
        matchesLabels(objectSelector, labels) &&
        (await meetsConditions(pod, matchConditions, getUser))
      if (!isSent) continue
      yield pod
      break
    }
  }
}

function explainNoPod(webhooks: readonly WebhookReach[], namespaces: readonly Namespace[]): string {
  if (webhooks.length === 0) return 'none of them matches the creation of a Pod'
  const covers = ({ namespaceSelector }: WebhookReach) =>
    namespaces.some(({ labels }) => matchesLabels(namespaceSelector, labels))
  return webhooks.some(covers)
    ? 'their match conditions or object selectors exclude the test Pod'
    : 'they cover none of the namespaces that exist'
}

function chooseLabels({ matchLabels, matchExpressions = [] }: LabelSelector): Labels {
  const valuesOf = (wanted: string) =>
    matchExpressions
      .filter(({ operator }) => operator === wanted)
      .map(({ key, values = [] }) => [key, values[0] ?? PROBE_POD])
  return { ...Object.fromEntries([...valuesOf('Exists'), ...valuesOf('In')]), ...matchLabels }
}

interface Probe {
  group: WebhookGroup
  pods: () => AsyncIterable<JsonObject>
  stored: readonly JsonObject[]
}

/** False if there is no Pod to send. */
async function expectAnswer(probe: Probe, options: ProbeOptions): Promise<boolean> {
  for (let round = 1; ; round++) {
    let found: string | undefined
    let refusals = 0
    for await (const pod of probe.pods()) {
      const failure = await sendPod(pod, probe, options)
      if (failure === undefined) return true
      const text = `a dry-run Pod in namespace ${stringAt(pod, 'metadata', 'namespace')} ${failure.text}`
      const { isNotAllowed } = failure
      found = isNotAllowed ? (found ?? text) : text
      if (!failure.mayBeNamespace || (!isNotAllowed && ++refusals === MAX_REFUSALS)) break
    }
    if (found === undefined) return false
    if (round === MAX_ROUNDS)
      throw new AdmissionError(
        'CLUSTER_REFUSED',
        `the ${probe.group.name} webhooks gave no answer: ${found}`,
      )
    await options.settle()
  }
}

/** Undefined if the group has answered. `mayBeNamespace` if another namespace is worth a try. */
async function sendPod(
  pod: JsonObject,
  { group, stored }: Probe,
  { client, hash }: ProbeOptions,
): Promise<{ text: string; mayBeNamespace?: boolean; isNotAllowed?: boolean } | undefined> {
  const { warnings, refusal } = await createAsDryRun(pod, client)
  const isOurFailure = stored
    .flatMap(getWebhooks)
    .some(({ name }) => refusal?.includes(`failed calling webhook "${name}"`))
  if (isOurFailure) return { text: `was refused: ${refusal}` }
  const answers = listUrls(stored)
    .filter((url) => isInGroup(url, group))
    .map(({ path }) => new RegExp(`${formatProbeAnswer(path, hash)}(?:: ([^"]*))?`).exec(warnings))
    .filter((answer) => answer !== null)
  const problem = answers.map(([, text]) => text).find(Boolean)
  if (problem !== undefined) return { text: `was not evaluated: ${problem}` }
  if (answers.length > 0) return undefined
  if (refusal !== undefined)
    return {
      text: `was refused before it reached them: ${refusal}; let ${PROBE_POD} pass in one namespace`,
      mayBeNamespace: true,
      isNotAllowed: refusal.includes(NOT_ALLOWED),
    }
  return {
    text: 'was admitted without an answer from the functions, so the API server cannot reach them and fails open: see its log, or run `countersign doctor`',
  }
}

async function createAsDryRun(
  pod: JsonObject,
  client: KubeClient,
): Promise<{ warnings: string; refusal?: string }> {
  const namespace = stringAt(pod, 'metadata', 'namespace')
  try {
    return await client.create({ apiVersion: 'v1', resource: 'pods', namespace }, pod, {
      dryRun: true,
    })
  } catch (thrown) {
    if (!(thrown instanceof KubeStatusError)) throw thrown
    return { warnings: thrown.warnings, refusal: thrown.message }
  }
}
