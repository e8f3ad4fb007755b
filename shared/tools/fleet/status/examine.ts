import type { KubeClient } from '../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../errors.ts'
import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { withTimeout } from '../../../timeout.ts'
import { selectPolicies } from '../../webhook/cluster-options.ts'
import { DEFAULT_BASE_NAME } from '../../webhook/names.ts'
import { sampleRunningPods } from '../inspect/check/sample.ts'
import { type Applied, compareObjects, readApplied } from '../inspect/cluster/applied.ts'
import { notePlatform, noteVersion } from '../inspect/cluster/platform.ts'
import {
  describeBreakGlass,
  listBreakGlass,
  notePlatformExclusions,
} from '../inspect/cluster/uncovered-namespaces.ts'
import { noteLaterWebhooks } from '../inspect/dry-run/later-webhooks.ts'
import { listNamespaces, type Namespace } from '../inspect/dry-run/namespaces.ts'
import type { DryRunOutcome } from '../inspect/dry-run/send.ts'
import {
  groupStaticWebhooks,
  groupWebhooks,
  type WebhookGroup,
} from '../inspect/dry-run/webhook-groups.ts'
import { askDirectly, type Caller, type Credentials } from '../inspect/functions/direct.ts'
import { explainRefusal } from '../inspect/functions/gateway-errors.ts'
import { judgeFunctionLogins, listFunctionLogins } from '../inspect/functions/logins.ts'
import {
  askThroughCluster,
  type DryRunFit,
  describeTooOld,
  type Fit,
} from '../inspect/functions/through-cluster.ts'
import type { CodeVersion } from '../inspect/functions/version.ts'
import type { TokenMask } from '../inspect/mask.ts'
import { type Commands, fail, type Problem, unknown } from '../inspect/problems.ts'
import { generateObjects } from '../inspect/wanted.ts'
import { pickTestImage } from '../test-image.ts'
import { noteCoverage } from './coverage.ts'
import { listSettingsProblems } from './differences.ts'
import { judgeList, STATIC_SKIP_NOTHING } from './replacements.ts'
import type { ClusterStatus } from './report.ts'
import { askForVerdicts } from './verdicts.ts'
import { judgeStaticWebhooks, judgeWebhooks } from './webhooks.ts'

/** How long a direct call may take that only explains a failure, milliseconds. */
const EXPLAIN_MS = 5000

/** The first version of Kubernetes with manifest-based admission. */
const FIRST_STATIC_MINOR = 36

/** The version and the build are those of this command. */
export interface StatusOptions extends Caller, CodeVersion {
  connect: (signal: AbortSignal) => Promise<KubeClient>
  /** Reads `webhooks.caFile` as base64 of PEM, if the cluster has one. */
  readCaBundle: () => Promise<string | undefined>
  commands: Commands
  /** Epoch milliseconds. */
  now: number
  /** For everything that is asked about this cluster. */
  timeoutMs: number
}

interface Run extends StatusOptions {
  client: KubeClient
  mask: TokenMask
  /** Filled in step by step, so that a timeout keeps what was found before it. */
  result: ClusterStatus
}

/** Goes on with the applied CA if the file is unusable: it may have expired together with the endpoint's certificate. */
async function getCaBundle(
  { readCaBundle, result, commands }: Run,
  applied: Applied,
): Promise<string | undefined> {
  try {
    return await readCaBundle()
  } catch (thrown) {
    const { message, errors } = toAdmissionError(thrown, 'reading webhooks.caFile')
    const why = [message, ...errors.map((each) => each.message)].join(': ')
    result.problems.push(
      unknown('ca-file', why, `put a valid CA into webhooks.caFile, and run \`${commands.sync}\``),
    )
    return applied.caBundle
  }
}

/** Reads the cluster and tries its webhooks, and puts what it finds into `result`. */
export async function examine(run: Run): Promise<void> {
  const { deployment, cluster, client, hash, mask, result, commands } = run
  const { platform } = cluster
  const [applied, namespaces, ...notes] = await Promise.all([
    readApplied(run, client, mask),
    listNamespaces(client),
    notePlatform(client, cluster),
    noteVersion(client, cluster),
  ])
  result.problems.push(...notes.flat())
  await recordList(run, applied)
  const token = applied.listed?.token
  const caBundle = await getCaBundle(run, applied)
  const { wanted, notLast } = await generateObjects(run, mask.use(token), caBundle, applied.all)
  if (notLast) result.problems.push(notLast)
  result.breakGlass = listBreakGlass(namespaces, wanted)
  const breakGlass = result.breakGlass.map((name) => describeBreakGlass(name, commands))
  if (applied.own.length === 0) {
    result.problems.push(...breakGlass)
    return testStaticWebhooks(run, applied, wanted, namespaces)
  }
  const differences = compareObjects(applied, wanted, cluster)
  const { state, problems } = judgeWebhooks(applied, wanted, differences, commands)
  result.webhooks = state
  result.problems.push(
    ...problems,
    ...breakGlass,
    ...notePlatformExclusions(namespaces, applied.own, { platform, wanted }),
  )
  const fit = await sendDryRun(run, groupWebhooks(applied.own, hash), namespaces)
  const direct =
    token && fit.outcomes.some(isUnmarked) ? await askWhy(run, { token, caBundle }) : undefined
  const isTooOld = direct?.obstacle?.type === 'functions-too-old'
  const refusal = explainRefusal(direct?.httpStatus)
  if (refusal !== undefined && fit.state === 'down') result.problems.push(refusal)
  recordFit(run, isTooOld ? { ...fit, state: 'unknown', problems: [describeTooOld()] } : fit)
  if (result.dryRun === 'failed') return
  const image = pickTestImage(selectPolicies(deployment, cluster, hash))
  const search = { ...run, cluster: cluster.name, namespaces, platform, image }
  const [later] = await Promise.all([
    noteLaterWebhooks(applied.all, search),
    recordVerdicts(run, fit, namespaces),
  ])
  result.problems.push(...later)
}

async function recordList(run: Run, { own }: Applied): Promise<void> {
  const { cluster, result } = run
  if (cluster.replacements === undefined) return
  const { list, problems } = await judgeList(run, cluster.replacements, own)
  result.replacements = { ...list, obstacles: result.replacements?.obstacles ?? [] }
  result.problems.push(...problems)
}

/** Functions that are down, too old or those of another cluster are asked nothing more. */
async function recordVerdicts(
  run: Run,
  { outcomes }: DryRunFit,
  namespaces: readonly Namespace[],
): Promise<void> {
  const { result } = run
  const isPointless = ({ type }: Problem) =>
    type === 'functions-down' || type === 'functions-too-old' || type === 'other-cluster'
  if (result.problems.some(isPointless)) return
  const sample = await sampleRunningPods(run, namespaces)
  const { checks, problems } = await askForVerdicts(run, sample, outcomes)
  result.checks = checks
  result.problems.push(...problems, ...noteCoverage(run, sample))
}

function sendDryRun(run: Run, groups: readonly WebhookGroup[], namespaces: readonly Namespace[]) {
  const triesLogins = listFunctionLogins(run.deployment.config, run.cluster).length > 0
  return askThroughCluster(run, groups, namespaces, { triesLogins })
}

/** A cluster that stores no webhooks may have static ones, which only a Pod can show. */
async function testStaticWebhooks(
  run: Run,
  applied: Applied,
  wanted: readonly JsonObject[],
  namespaces: readonly Namespace[],
): Promise<void> {
  const { cluster, client, hash, result, commands } = run
  const baseName = cluster.webhooks?.baseName ?? DEFAULT_BASE_NAME
  const groups = groupStaticWebhooks(wanted, { stored: applied.all, baseName }, hash)
  const fit = await sendDryRun(run, groups, namespaces)
  const has = (...results: DryRunOutcome['result'][]) =>
    fit.outcomes.some((each) => results.includes(each.result))
  if (has('answered', 'call-failed', 'not-evaluated')) {
    result.webhooks = 'static'
    result.problems.push(...judgeStaticWebhooks(fit.reports, cluster))
    if (cluster.replacements) result.problems.push(STATIC_SKIP_NOTHING)
    recordFit(run, fit)
    return recordVerdicts(run, fit, namespaces)
  }
  const found = 'the cluster has no webhooks of this config'
  const fix = `run \`${commands.sync}\``
  if (cluster.imageReview === undefined && (has('unmarked') || !(await mayHaveStatic(client)))) {
    Object.assign(result, { webhooks: 'missing', dryRun: 'failed' })
    result.problems.push(
      fail(
        'webhooks-missing',
        has('unmarked') ? `${found}, and no static ones answered a dry-run Pod` : found,
        fix,
      ),
    )
    return
  }
  const why =
    fit.outcomes.find((each) => !isUnmarked(each))?.text ?? 'image reviews cannot be tested'
  result.problems.push(
    unknown(
      'not-tested',
      `${found}, and it may be protected in another way, but ${why}`,
      `if it is not, ${fix}`,
    ),
  )
}

async function mayHaveStatic(client: KubeClient): Promise<boolean> {
  const { body } = await client.send({ path: '/version' })
  // Managed clusters write `31+`.
  return !(Number.parseInt(stringAt(body, 'minor'), 10) < FIRST_STATIC_MINOR)
}

function isUnmarked({ result }: DryRunOutcome): boolean {
  return result === 'unmarked'
}

/** A webhook that fails open hides why there was no answer: the functions may be too old, or throttled. */
function askWhy(run: Run, credentials: Credentials): Promise<Fit | undefined> {
  const ask = (signal: AbortSignal) => askDirectly({ ...run, signal }, credentials)
  return withTimeout(run.signal, EXPLAIN_MS, 'the functions', ask).catch(() => undefined)
}

function recordFit(run: Run, { state, reports, problems, outcomes }: DryRunFit): void {
  const { deployment, cluster, now, result } = run
  result.functions = reports
  result.problems.push(...problems, ...listSettingsProblems(reports, run))
  // Where no function has answered, that is the problem.
  if (result.functions.length > 0) {
    const tried = outcomes.flatMap(({ logins = [] }) => logins)
    const judged = judgeFunctionLogins(tried, { config: deployment.config, cluster, now })
    result.logins = judged.flatMap((each) => each.result ?? [])
    result.problems.push(...judged.flatMap(({ problem }) => problem ?? []))
  }
  const isUntested = ({ type, level }: Problem) => type === 'not-tested' && level === 'unknown'
  if (state === 'down') result.dryRun = 'failed'
  else if (outcomes.some((each) => each.result === 'answered') && !problems.some(isUntested))
    result.dryRun = 'answered'
}
