import {
  type LoginResult,
  listLoginResults,
  TRY_LOGINS_ANNOTATION,
} from '../../../../admission/dry-run/logins.ts'
import { type FunctionReport, listFunctionReports } from '../../../../admission/dry-run/report.ts'
import { type KubeClient, KubeStatusError } from '../../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../../errors.ts'
import { stringAt, withMetadata } from '../../../../json/fields.ts'
import { type JsonObject, stringifyJson } from '../../../../json.ts'
import { matchesLabels } from '../../../../policy/selector.ts'
import type { HashPort } from '../../../../ports.ts'
import { explainForbiddenNamespace, type PlatformName } from '../../../webhook/platforms.ts'
import {
  explainNoPod,
  generatePods,
  meetsAnyConditions,
  type Namespace,
  readUserOnce,
  selectForPods,
} from './namespaces.ts'
import { dropOtherDeployments } from './other-deployments.ts'
import { generateWithRunningImages, RefusingWebhooks } from './refusing-webhooks.ts'
import { type DryRun, type DryRunResult, isTokenRefused, readDryRun } from './result.ts'
import { groupWebhooks, type WebhookGroup } from './webhook-groups.ts'

/**
 * The dry runs are tried this many times, with a pause in between. A broken webhook blocks Pods
 * meanwhile, so the number is small.
 */
const MAX_ROUNDS = 4

/** After this many namespaces have refused the Pod, running images are tried before the other namespaces. */
const FIRST_REFUSALS = 5

/** The dry runs that are under way at once when all remaining namespaces are tried. */
const NAMESPACES_AT_ONCE = 8

/** The result of the dry-run Pod for one group of webhooks. */
export interface DryRunOutcome {
  group: WebhookGroup
  result: DryRunResult
  /** The namespace to which the Pod was sent. */
  namespace?: string
  /** A sentence on what happened to the Pod. It may quote a token. */
  text: string
  /** What the functions of the group's phase say that they run. */
  reports: FunctionReport[]
  /** The results of the functions' logins, if the functions were asked to try them. */
  logins?: LoginResult[]
  /** The `hashCaller` of each other deployment that has answered, if the token is unknown. */
  otherCallers?: readonly string[]
}

export interface DryRunOptions {
  client: KubeClient
  hash: HashPort
  namespaces: readonly Namespace[]
  /** No Pod is sent where this platform forbids writes. */
  platform: PlatformName | undefined
  /** Waits for API servers to see a change. */
  settle: () => Promise<void>
  /** How many rounds there may be while the functions seem to refuse the token, if more than usual. */
  roundsForToken?: number
}

/**
 * Creates a Pod as a dry run, until the stored webhooks of each group have answered it. Returns a
 * sentence for each group that no Pod would reach. Throws `CLUSTER_REFUSED` if one does not answer.
 */
export async function testWebhooks(
  stored: readonly JsonObject[],
  options: DryRunOptions,
): Promise<string[]> {
  const untested: string[] = []
  let open = groupWebhooks(stored, options.hash)
  let { namespaces } = options
  const { roundsForToken = 0 } = options
  for (let round = 1; ; round++) {
    // Only the first and the last round try all namespaces. The rounds in between just wait for the
    // API servers to see the new webhooks.
    const triesAll = round === 1 || round === MAX_ROUNDS
    const outcomes = await testGroups(open, { ...options, namespaces }, { triesAll })
    untested.push(...outcomes.filter(({ result }) => result === 'not-sent').map(({ text }) => text))
    const failed = outcomes.filter(({ result }) => result !== 'answered' && result !== 'not-sent')
    const [first] = failed
    if (first === undefined) return untested
    // A webhook that fails open does not show why it failed, and blocks no Pod meanwhile.
    const mayBeToken = failed.every((each) => isTokenRefused(each) || each.result === 'unmarked')
    if (round >= Math.max(MAX_ROUNDS, mayBeToken ? roundsForToken : 0)) {
      const message = `the ${first.group.name} webhooks gave no answer: ${first.text}`
      throw new AdmissionError('CLUSTER_REFUSED', message)
    }
    open = failed.map(({ group }) => group)
    const isReached = ({ name }: Namespace) =>
      outcomes.some((each) => each.namespace === name && hasReachedWebhooks(each))
    namespaces = namespaces.toSorted((a, b) => Number(isReached(b)) - Number(isReached(a)))
    await options.settle()
  }
}

/** Lists the distinct reports of the functions in these outcomes. */
export function listReports(outcomes: readonly DryRunOutcome[]): FunctionReport[] {
  const all = outcomes.flatMap(({ reports }) => reports)
  return [...new Map(all.map((report) => [JSON.stringify(report), report])).values()]
}

/** Tests each group once. Groups share a Pod that reaches them all, so a slow call is made once. */
export async function testGroups(
  groups: readonly WebhookGroup[],
  { client, namespaces: all, platform }: Pick<DryRunOptions, 'client' | 'namespaces' | 'platform'>,
  { triesLogins = false, triesAll = true } = {},
): Promise<DryRunOutcome[]> {
  const namespaces = all.filter(({ name }) => !explainForbiddenNamespace(platform, name))
  const getUser = readUserOnce(client)
  const sent = new Map<string, Promise<DryRun>>()
  const send = (pod: JsonObject) => {
    const key = stringifyJson(pod)
    const run = sent.get(key) ?? createAsDryRun(triesLogins ? askForLogins(pod) : pod, client)
    sent.set(key, run)
    return run
  }
  const outcomes: DryRunOutcome[] = []
  for (const group of groups)
    outcomes.push(await testGroup(group, { client, all, namespaces, getUser, send, triesAll }))
  return outcomes
}

interface Sender {
  client: KubeClient
  all: readonly Namespace[]
  /** The namespaces in which the platform allows writes. */
  namespaces: readonly Namespace[]
  getUser: () => Promise<JsonObject | undefined>
  /** It sends each Pod only once, and remembers the result. */
  send: (pod: JsonObject) => Promise<DryRun>
  /** If the first namespaces refuse the Pod, all others are tried. */
  triesAll: boolean
}

async function testGroup(
  group: WebhookGroup,
  { client, all, namespaces, getUser, send, triesAll }: Sender,
): Promise<DryRunOutcome> {
  const forPods = selectForPods(group.webhooks)
  const refusing = new RefusingWebhooks(client, namespaces)
  const isMatched = (pod: JsonObject) => meetsAnyConditions(forPods, pod, getUser)
  const generate = (some: readonly Namespace[]) => generatePods(forPods, some, getUser)
  const sendAndLearn = async (pod: JsonObject) => {
    const run = await send(pod)
    refusing.add(run.refusal)
    return run
  }
  const pods = refusing.putSkippedFirst(generate(namespaces))
  let tried = await tryPods(group, pods, sendAndLearn, isMatched, FIRST_REFUSALS)
  // Another webhook has refused the Pod, and may skip only namespaces that ours skip too. So try
  // images that already run, which that webhook has probably admitted before.
  if (tried?.result === 'refused' && !refusing.isEmpty) {
    const uncovered = all
      .filter(
        ({ labels }) => !forPods.some((each) => matchesLabels(each.namespaceSelector, labels)),
      )
      .map(({ name }) => name)
    const running = generateWithRunningImages(client, uncovered, (namespace) =>
      generate(namespaces.filter(({ name }) => name === namespace)),
    )
    const again = await tryPods(group, running, send, isMatched, FIRST_REFUSALS)
    if (again && hasReachedWebhooks(again)) tried = again
  }
  // Try all other namespaces, because the other controller's policies may exempt one without any
  // selector saying so. This is skipped if its webhook is down, since every call would then fail
  // and could last until its timeout.
  if (tried?.result === 'refused' && triesAll && !refusing.hasFailedCall) {
    const rest = sendInBatches(generate(namespaces), send)
    const again = await tryPods(group, rest, send, isMatched, Number.POSITIVE_INFINITY)
    if (again && hasReachedWebhooks(again)) tried = again
  }
  const text = `the ${group.name} webhooks were not tested: ${explainNoPod(forPods, namespaces)}`
  return tried ?? { group, result: 'not-sent', text, reports: [] }
}

function hasReachedWebhooks({ result }: DryRunOutcome): boolean {
  return result !== 'refused' && result !== 'not-allowed'
}

/** Sends the Pods in batches, and yields each Pod once `send` has its result. */
async function* sendInBatches(
  pods: AsyncIterable<JsonObject>,
  send: Sender['send'],
): AsyncGenerator<JsonObject> {
  const batch: JsonObject[] = []
  for await (const pod of pods) {
    if (batch.push(pod) < NAMESPACES_AT_ONCE) continue
    await Promise.all(batch.map(send))
    yield* batch.splice(0)
  }
  yield* batch
}

export function askForLogins(pod: JsonObject): JsonObject {
  return withMetadata(pod, { annotations: { [TRY_LOGINS_ANNOTATION]: 'true' } })
}

/**
 * Sends one Pod after the other, until one is not refused by something else. Returns undefined if
 * there is no Pod to send.
 */
async function tryPods(
  group: WebhookGroup,
  pods: AsyncIterable<JsonObject>,
  send: (pod: JsonObject) => Promise<DryRun>,
  isMatched: (stored: JsonObject) => Promise<boolean>,
  maxRefusals: number,
): Promise<DryRunOutcome | undefined> {
  let found: DryRunOutcome | undefined
  let refusals = 0
  for await (const pod of pods) {
    const sent = await send(pod)
    const { ownReport, isOwnReport } = group
    const { otherCallers, ...run } = {
      ...sent,
      ...(ownReport && dropOtherDeployments(sent.warnings, ownReport, isOwnReport)),
    }
    const namespace = stringAt(pod, 'metadata', 'namespace')
    const [result, what] = readDryRun(run, group, namespace)
    // Match conditions see the Pod with the API server's defaults, and may rightly skip it then.
    if (result === 'unmarked' && run.body?.spec && !(await isMatched(run.body))) return found
    const text = `a dry-run Pod in namespace ${namespace} ${what}`
    const reports = listFunctionReports(run.warnings, group.isOwnReport)
    const outcome = {
      group,
      result,
      namespace,
      text,
      reports: reports.filter(({ phase }) => phase === group.phase),
      logins: listLoginResults(run.warnings, group.isOwnReport),
      ...(otherCallers && { otherCallers }),
    }
    if (hasReachedWebhooks(outcome)) return outcome
    // The advice names the first namespace that refused, because the next run tries that one first.
    if (found === undefined || (result === 'refused' && refusals === 0)) found = outcome
    if (result === 'refused' && ++refusals === maxRefusals) break
  }
  return found
}

export async function createAsDryRun(pod: JsonObject, client: KubeClient): Promise<DryRun> {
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
