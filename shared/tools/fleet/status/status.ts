import type { KubeClient } from '../../../cluster/kube-client.ts'
import { hashSettings } from '../../../deployment/settings-hash.ts'
import { toAdmissionError } from '../../../errors.ts'
import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { FetchPort, TrustingFetch } from '../../../ports.ts'
import { withTimeout } from '../../../timeout.ts'
import { selectPolicies } from '../../webhook/cluster-options.ts'
import { DEFAULT_BASE_NAME } from '../../webhook/names.ts'
import {
  type Applied,
  chooseAppliedToken,
  compareObjects,
  describeFiles,
  maskToken,
  readApplied,
} from '../inspect/applied.ts'
import { findUnstatedChoices } from '../inspect/choices.ts'
import { checkDeployment, getEndpointFetch, PrecheckError } from '../inspect/direct.ts'
import { describeTooOld, judgeOutcomes } from '../inspect/functions.ts'
import { noteLaterWebhooks } from '../inspect/later-webhooks.ts'
import { judgeFunctionLogins, listFunctionLogins } from '../inspect/logins.ts'
import { TokenMask } from '../inspect/mask.ts'
import {
  describeBreakGlass,
  listBreakGlass,
  notePlatformExclusions,
} from '../inspect/namespaces.ts'
import { notePlatform } from '../inspect/platform.ts'
import { listReports, type ProbeOutcome, probeGroups } from '../inspect/probe.ts'
import { groupStaticWebhooks, groupWebhooks, type WebhookGroup } from '../inspect/probe-groups.ts'
import { listNamespaces, type Namespace } from '../inspect/probe-pods.ts'
import { findCaBundle, generateObjects, type Subject } from '../inspect/wanted.ts'
import { pickTestImage } from '../test-image.ts'
import {
  judgeFiles,
  judgeSettings,
  listActions,
  listEndingExceptions,
  noteRewrites,
} from './files.ts'
import { type ClusterStatus, fail, getStatus, type Problem, unknown } from './report.ts'
import { type Commands, judgeWebhooks } from './webhooks.ts'

/** How long a direct call may take that only explains a failure, milliseconds. */
const EXPLAIN_MS = 5000

/** The first version of Kubernetes with manifest-based admission. */
const FIRST_STATIC_MINOR = 36

export interface StatusOptions extends Subject {
  connect: (signal: AbortSignal) => Promise<KubeClient>
  /** Reads `webhooks.caFile` as base64 of PEM, if the cluster has one. */
  readCaBundle: () => Promise<string | undefined>
  commands: Commands
  /** That of this command. Only functions of the same version have comparable settings. */
  version: string
  fetch: FetchPort
  trustingFetch?: TrustingFetch | undefined
  /** Epoch milliseconds. */
  now: number
  /** For everything that is asked about this cluster. */
  timeoutMs: number
  signal: AbortSignal
}

interface Run extends StatusOptions {
  client: KubeClient
  mask: TokenMask
  /** Filled in step by step, so that a timeout keeps what was found before it. */
  result: ClusterStatus
}

/** Tells whether a cluster is protected as the files say. It writes nothing, and never throws. */
export async function readStatus(options: StatusOptions): Promise<ClusterStatus> {
  const { deployment, cluster, hash, now, timeoutMs, commands } = options
  const policies = selectPolicies(deployment, cluster, hash)
  const { policySet, mode } = describeFiles(options)
  const mask = new TokenMask()
  const result: ClusterStatus = {
    name: cluster.name,
    status: 'unknown',
    webhooks: 'unknown',
    dryRun: 'unknown',
    functions: [],
    files: { policySet, mode, ...listActions(policies, cluster) },
    breakGlass: [],
    exceptions: listEndingExceptions(policies, cluster, now),
    certificates: [],
    logins: [],
    problems: [],
  }
  try {
    result.problems.push(...(await noteRewrites(policies, now)))
    const call = { what: 'the cluster', code: 'CLUSTER_UNAVAILABLE' } as const
    await withTimeout(options.signal, timeoutMs, call, async (signal) =>
      examine({ ...options, client: await options.connect(signal), signal, mask, result }),
    )
  } catch (thrown) {
    result.problems.push(describeError(thrown, result, commands))
  }
  const problems = [...result.problems, ...judgeFiles(result, policies, cluster, now)].map(
    (problem) => ({ ...problem, message: mask.apply(problem.message) }),
  )
  return { ...result, status: getStatus(problems), problems }
}

function describeError(
  thrown: unknown,
  { webhooks }: ClusterStatus,
  { kubectl, doctor }: Commands,
): Problem {
  const { message, reason } = toAdmissionError(thrown, 'reading the cluster')
  // The cluster has answered the lists, so it is probably waiting for the functions.
  if (reason === 'timeout' && webhooks !== 'unknown')
    return unknown(
      'not-tested',
      'the dry-run Pod got no response in time',
      `run \`${doctor}\`, or raise --timeout`,
    )
  const fix = `check \`${kubectl} get validatingwebhookconfigurations,namespaces\``
  return unknown(
    'cluster-unread',
    message,
    reason === 'timeout' ? `${fix}, or raise --timeout` : fix,
  )
}

/** Goes on with the applied CA if the file is unusable: it may have expired together with the endpoint's certificate. */
async function getCaBundle(
  { readCaBundle, result, commands }: Run,
  stored: readonly JsonObject[],
): Promise<string | undefined> {
  try {
    return await readCaBundle()
  } catch (thrown) {
    const { message, errors } = toAdmissionError(thrown, 'reading webhooks.caFile')
    const why = [message, ...errors.map((each) => each.message)].join(': ')
    result.problems.push(
      unknown('ca-file', why, `put a valid CA into webhooks.caFile, and run \`${commands.sync}\``),
    )
    return findCaBundle(stored)
  }
}

async function examine(run: Run): Promise<void> {
  const { cluster, client, mask, result, commands } = run
  const { platform } = cluster
  const [applied, namespaces, notes] = await Promise.all([
    readApplied(run, client, mask),
    listNamespaces(client),
    notePlatform(client, cluster),
  ])
  const chosen = chooseAppliedToken(run, applied.own)
  result.problems.push(...notes)
  const caBundle = await getCaBundle(run, applied.own)
  const { wanted } = await generateObjects(run, maskToken(mask, chosen?.token), caBundle)
  result.breakGlass = listBreakGlass(namespaces, wanted)
  const breakGlass = result.breakGlass.map((name) => describeBreakGlass(name, commands))
  if (applied.own.length === 0) {
    result.problems.push(...breakGlass)
    return probeStatic(run, { applied, wanted, namespaces })
  }
  const { state, problems } = judgeWebhooks(
    {
      stored: applied.own,
      wanted,
      changes: compareObjects(applied, wanted, cluster),
      unstated: findUnstatedChoices(applied.own, wanted, cluster.webhooks ?? {}),
      token: chosen === undefined ? 'revoked' : chosen.isSuperseded ? 'superseded' : 'current',
    },
    commands,
  )
  result.webhooks = state
  result.problems.push(
    ...problems,
    ...breakGlass,
    ...notePlatformExclusions(namespaces, applied.own, { platform, wanted }),
  )
  const outcomes = await probe(run, groupWebhooks(applied.own, run.hash), namespaces)
  const isTooOld =
    chosen && outcomes.some(isUnmarked) && (await areTooOld(run, chosen.token, caBundle))
  recordOutcomes(run, outcomes, isTooOld ? [describeTooOld()] : undefined)
  if (result.dryRun === 'failed') return
  const image = pickTestImage(selectPolicies(run.deployment, cluster, run.hash))
  const search = { ...run, cluster: cluster.name, namespaces, platform, image }
  result.problems.push(...(await noteLaterWebhooks(applied.all, search)))
}

function probe(
  { client, cluster, deployment }: Run,
  groups: readonly WebhookGroup[],
  namespaces: readonly Namespace[],
): Promise<ProbeOutcome[]> {
  const triesLogins = listFunctionLogins(deployment.config, cluster).length > 0
  return probeGroups(groups, { client, namespaces, platform: cluster.platform }, { triesLogins })
}

/** A cluster that stores no webhooks may have static ones, which only a Pod can show. */
async function probeStatic(
  run: Run,
  {
    applied,
    wanted,
    namespaces,
  }: { applied: Applied; wanted: JsonObject[]; namespaces: Namespace[] },
): Promise<void> {
  const { cluster, client, hash, result, commands } = run
  const baseName = cluster.webhooks?.baseName ?? DEFAULT_BASE_NAME
  const groups = groupStaticWebhooks(wanted, { stored: applied.all, baseName }, hash)
  const outcomes = await probe(run, groups, namespaces)
  const has = (...results: ProbeOutcome['result'][]) =>
    outcomes.some((each) => results.includes(each.result))
  if (has('answered', 'call-failed', 'not-evaluated')) {
    result.webhooks = 'static'
    return recordOutcomes(run, outcomes)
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
  const why = outcomes.find((each) => !isUnmarked(each))?.text ?? 'image reviews cannot be tested'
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

function isUnmarked({ result }: ProbeOutcome): boolean {
  return result === 'unmarked'
}

/** Through a webhook that fails open, functions from before the dry-run Pod look as if they were down. */
async function areTooOld(run: Run, token: string, caBundle: string | undefined): Promise<boolean> {
  const fetch = await getEndpointFetch(run, caBundle)
  const ask = (signal: AbortSignal) => checkDeployment({ ...run, token, fetch, signal })
  return withTimeout(run.signal, EXPLAIN_MS, 'the functions', ask).then(
    () => false,
    (thrown) => thrown instanceof PrecheckError && thrown.functions === 'unknown',
  )
}

function recordOutcomes(
  run: Run,
  outcomes: readonly ProbeOutcome[],
  problems: readonly Problem[] = judgeOutcomes(outcomes, describeFiles(run), run.commands.doctor),
): void {
  const { deployment, cluster, hash, now, result } = run
  result.functions = listReports(outcomes)
  const files = {
    version: run.version,
    config: hashSettings(deployment.config, cluster, hash),
  }
  result.problems.push(...problems, ...judgeSettings(result.functions, files, now))
  // Where no function has answered, that is the problem.
  if (result.functions.length > 0) {
    const tried = outcomes.flatMap(({ logins = [] }) => logins)
    const judged = judgeFunctionLogins(tried, { config: deployment.config, cluster, now })
    result.logins = judged.flatMap((each) => each.result ?? [])
    result.problems.push(...judged.flatMap(({ problem }) => problem ?? []))
  }
  const isUntested = ({ type, level }: Problem) => type === 'not-tested' && level === 'unknown'
  if (problems.some(({ type }) => type === 'functions-down')) result.dryRun = 'failed'
  else if (outcomes.some((each) => each.result === 'answered') && !problems.some(isUntested))
    result.dryRun = 'answered'
}
