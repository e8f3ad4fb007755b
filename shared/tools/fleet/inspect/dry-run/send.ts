import {
  type LoginResult,
  listLoginResults,
  TRY_LOGINS_ANNOTATION,
} from '../../../../admission/dry-run/logins.ts'
import { DRY_RUN_POD } from '../../../../admission/dry-run/pod.ts'
import { type FunctionReport, listFunctionReports } from '../../../../admission/dry-run/report.ts'
import { type KubeClient, KubeStatusError } from '../../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../../errors.ts'
import { stringAt, withMetadata } from '../../../../json/fields.ts'
import { type JsonObject, stringifyJson } from '../../../../json.ts'
import { matchesLabels } from '../../../../policy/selector.ts'
import type { HashPort } from '../../../../ports.ts'
import { explainForbiddenNamespace, type PlatformName } from '../../../webhook/platforms.ts'
import { explainRefusal, readRefusedStatus } from '../functions/gateway-errors.ts'
import { formatProblem } from '../problems.ts'
import {
  explainNoPod,
  generatePods,
  meetsAnyConditions,
  type Namespace,
  readUserOnce,
  selectForPods,
} from './namespaces.ts'
import { DRY_RUN_IMAGE } from './pod.ts'
import { generateWithRunningImages, RefusingWebhooks } from './refusing-webhooks.ts'
import { groupWebhooks, type WebhookGroup } from './webhook-groups.ts'

/** Rounds of dry runs, a pause apart. A broken webhook blocks Pods meanwhile, so they are few. */
const MAX_ROUNDS = 4

/** Namespaces in which other admission rules may refuse the Pod before a round gives up. */
const MAX_REFUSALS = 5

/** How RBAC refuses. That is quick and not counted, since a role may allow a single namespace. */
const NOT_ALLOWED = 'cannot create resource "pods"'

export type DryRunResult =
  | 'answered'
  /** No Pod would reach the webhooks. */
  | 'not-sent'
  /** The login may create no Pod that would reach them. */
  | 'not-allowed'
  /** Something else refused the Pod first. */
  | 'refused'
  /** The API server could not call a function, and refused the Pod. */
  | 'call-failed'
  /** A function answered, and could not run its policies. */
  | 'not-evaluated'
  /** The Pod was admitted, or denied by one of our webhooks, without the functions' warning. */
  | 'unmarked'

/** What came of the dry-run Pod in one group of webhooks. */
export interface DryRunOutcome {
  group: WebhookGroup
  result: DryRunResult
  /** Where the Pod was sent. */
  namespace?: string
  /** Says what happened, unless the Pod was answered. It may quote a token. */
  text: string
  /** What the functions of the group's phase say that they run. */
  reports: FunctionReport[]
  /** What came of the functions' logins, if they were asked to try them. */
  logins?: LoginResult[]
}

export interface DryRunOptions {
  client: KubeClient
  hash: HashPort
  namespaces: readonly Namespace[]
  /** No Pod is sent where this platform forbids writes. */
  platform: PlatformName | undefined
  /** Waits for API servers to see a change. */
  settle: () => Promise<void>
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
  for (let round = 1; ; round++) {
    const outcomes = await testGroups(open, options)
    untested.push(...outcomes.filter(({ result }) => result === 'not-sent').map(({ text }) => text))
    const failed = outcomes.filter(({ result }) => result !== 'answered' && result !== 'not-sent')
    const [first] = failed
    if (first === undefined) return untested
    if (round === MAX_ROUNDS) {
      const message = `the ${first.group.name} webhooks gave no answer: ${first.text}`
      throw new AdmissionError('CLUSTER_REFUSED', message)
    }
    open = failed.map(({ group }) => group)
    await options.settle()
  }
}

/** The distinct reports in the outcomes. */
export function listReports(outcomes: readonly DryRunOutcome[]): FunctionReport[] {
  const all = outcomes.flatMap(({ reports }) => reports)
  return [...new Map(all.map((report) => [JSON.stringify(report), report])).values()]
}

/** Tests each group once. Groups share a Pod that reaches them all, so a slow call is made once. */
export async function testGroups(
  groups: readonly WebhookGroup[],
  { client, namespaces: all, platform }: Pick<DryRunOptions, 'client' | 'namespaces' | 'platform'>,
  { triesLogins = false } = {},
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
    outcomes.push(await testGroup(group, { client, all, namespaces, getUser, send }))
  return outcomes
}

interface Sender {
  client: KubeClient
  all: readonly Namespace[]
  /** Those in which the platform allows writes. */
  namespaces: readonly Namespace[]
  getUser: () => Promise<JsonObject | undefined>
  send: (pod: JsonObject) => Promise<DryRun>
}

async function testGroup(
  group: WebhookGroup,
  { client, all, namespaces, getUser, send }: Sender,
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
  let tried = await tryPods(group, pods, sendAndLearn, isMatched)
  // The only namespace that the other webhook skips may be one that ours leave out.
  if (tried?.result === 'refused' && !refusing.isEmpty) {
    const uncovered = all
      .filter(
        ({ labels }) => !forPods.some((each) => matchesLabels(each.namespaceSelector, labels)),
      )
      .map(({ name }) => name)
    const running = generateWithRunningImages(client, uncovered, (namespace) =>
      generate(namespaces.filter(({ name }) => name === namespace)),
    )
    const again = await tryPods(group, running, send, isMatched)
    if (again && again.result !== 'refused' && again.result !== 'not-allowed') tried = again
  }
  const text = `the ${group.name} webhooks were not tested: ${explainNoPod(forPods, namespaces)}`
  return tried ?? { group, result: 'not-sent', text, reports: [] }
}

export function askForLogins(pod: JsonObject): JsonObject {
  return withMetadata(pod, { annotations: { [TRY_LOGINS_ANNOTATION]: 'true' } })
}

/** Goes on to the next namespace while something else refuses the Pod. Undefined without a Pod. */
async function tryPods(
  group: WebhookGroup,
  pods: AsyncIterable<JsonObject>,
  send: (pod: JsonObject) => Promise<DryRun>,
  isMatched: (stored: JsonObject) => Promise<boolean>,
): Promise<DryRunOutcome | undefined> {
  let found: DryRunOutcome | undefined
  let refusals = 0
  for await (const pod of pods) {
    const run = await send(pod)
    const [result, what] = readDryRun(run, group)
    // Match conditions see the Pod with the API server's defaults, and may rightly skip it then.
    if (result === 'unmarked' && run.body?.spec && !(await isMatched(run.body))) return found
    const namespace = stringAt(pod, 'metadata', 'namespace')
    const text = `a dry-run Pod in namespace ${namespace} ${what}`
    const reports = listFunctionReports(run.warnings, group.isOwnReport)
    const outcome = {
      group,
      result,
      namespace,
      text,
      reports: reports.filter(({ phase }) => phase === group.phase),
      logins: listLoginResults(run.warnings, group.isOwnReport),
    }
    found = result === 'not-allowed' ? (found ?? outcome) : outcome
    if (result !== 'not-allowed' && (result !== 'refused' || ++refusals === MAX_REFUSALS)) break
  }
  return found
}

const UNTRUSTED =
  " (the webhooks lack the CA of the endpoint's certificate: name it in webhooks.caFile, and run `countersign sync`)"

function explainFailedCall(refusal = ''): string {
  if (refusal.includes('signed by unknown authority')) return UNTRUSTED
  const problem = explainRefusal(readRefusedStatus(refusal))
  return problem === undefined ? '' : `; ${formatProblem(problem)}`
}

function readDryRun({ warnings, refusal }: DryRun, group: WebhookGroup): [DryRunResult, string] {
  // The API server names the webhook only in its message.
  const unreached = /failed calling webhook "([^"]+)"/.exec(refusal ?? '')?.[1] ?? ''
  if (group.isOurWebhook(unreached)) {
    return ['call-failed', `was refused: ${refusal}${explainFailedCall(refusal)}`]
  }
  const answers = [...warnings.matchAll(/countersign answered ([0-9a-f]+)(?:: ([^"]*))?/g)].filter(
    ([, hash = '']) => group.isOwnAnswer(hash),
  )
  const problem = answers.map(([, , text]) => text).find(Boolean)
  if (problem !== undefined) return ['not-evaluated', `was not evaluated: ${problem}`]
  if (answers.length > 0) return ['answered', 'was answered']
  if (refusal === undefined)
    return [
      'unmarked',
      'was admitted without an answer from the functions, so the API server cannot reach them and fails open: see its log, or run `countersign doctor`',
    ]
  const denier = /admission webhook "([^"]+)" denied the request/.exec(refusal)?.[1]
  if (group.webhooks.some(({ name }) => name === denier))
    return ['unmarked', `was denied by functions that are older than this command: ${refusal}`]
  return [
    refusal.includes(NOT_ALLOWED) ? 'not-allowed' : 'refused',
    `was refused before it reached them: ${refusal}; let the Pod ${DRY_RUN_POD}, whose image is ${DRY_RUN_IMAGE}, pass in one namespace that Countersign's webhooks cover`,
  ]
}

interface DryRun {
  /** The `Warning` headers, as one text. */
  warnings: string
  /** The Pod as it was admitted. */
  body?: JsonObject
  refusal?: string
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
