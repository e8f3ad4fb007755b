import type { KubeClient } from '#shared/cluster/kube-client.ts'
import { toAdmissionError } from '#shared/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchPort, TrustingFetch } from '#shared/ports.ts'
import { withTimeout } from '#shared/timeout.ts'
import { judgeFiles, listActions, listEndingExceptions } from '#shared/tools/fleet/status/files.ts'
import { describeTooOld, judgeOutcomes } from '#shared/tools/fleet/status/functions.ts'
import {
  type ClusterStatus,
  fail,
  getStatus,
  type Problem,
  unknown,
} from '#shared/tools/fleet/status/report.ts'
import {
  type Commands,
  describeBreakGlass,
  judgeWebhooks,
  listBreakGlass,
} from '#shared/tools/fleet/status/webhooks.ts'
import { findUnstatedChoices } from '#shared/tools/fleet/sync/choices.ts'
import { TokenMask } from '#shared/tools/fleet/sync/mask.ts'
import { listReports, type ProbeOutcome, probeGroups } from '#shared/tools/fleet/sync/probe.ts'
import { groupStaticWebhooks, groupWebhooks } from '#shared/tools/fleet/sync/probe-groups.ts'
import { listNamespaces, type Namespace } from '#shared/tools/fleet/sync/probe-pods.ts'
import { DEFAULT_BASE_NAME } from '#shared/tools/webhook/names.ts'
import {
  type Applied,
  chooseAppliedToken,
  compareObjects,
  describeFiles,
  maskToken,
  readApplied,
} from './applied.ts'
import { checkDeployment, getEndpointFetch, PrecheckError } from './sync-precheck.ts'
import { generateObjects, type Subject } from './sync-wanted.ts'
import { selectPolicies } from './webhooks.ts'

/** How long a direct call may take that only explains a failure, milliseconds. */
const EXPLAIN_MS = 5000

export interface StatusOptions extends Subject {
  /** Logs in to the cluster, and reads `webhooks.caFile` as base64 of PEM. */
  connect: (signal: AbortSignal) => Promise<{ client: KubeClient; caBundle: string | undefined }>
  commands: Commands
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
  caBundle: string | undefined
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
    problems: [],
  }
  try {
    const call = { what: 'the cluster', code: 'CLUSTER_UNAVAILABLE' } as const
    await withTimeout(options.signal, timeoutMs, call, async (signal) =>
      examine({ ...options, ...(await options.connect(signal)), signal, mask, result }),
    )
  } catch (thrown) {
    const { message, reason } = toAdmissionError(thrown, 'reading the cluster')
    const fix = `check \`${commands.kubectl} get validatingwebhookconfigurations,namespaces\``
    result.problems.push(
      unknown('cluster-unread', message, reason === 'timeout' ? `${fix}, or raise --timeout` : fix),
    )
  }
  const problems = [...result.problems, ...judgeFiles(result, policies, cluster, now)].map(
    (problem) => ({ ...problem, message: mask.apply(problem.message) }),
  )
  return { ...result, status: getStatus(problems), problems }
}

async function examine(run: Run): Promise<void> {
  const { cluster, client, mask, result, commands } = run
  const [applied, namespaces] = await Promise.all([
    readApplied(run, client, mask),
    listNamespaces(client),
  ])
  const chosen = chooseAppliedToken(run, undefined, applied.own)
  const { wanted } = await generateObjects(run, maskToken(mask, chosen?.token), run.caBundle)
  result.breakGlass = listBreakGlass(namespaces, cluster.webhooks)
  const breakGlass = result.breakGlass.map((name) => describeBreakGlass(name, commands))
  if (applied.own.length === 0) {
    result.problems.push(...breakGlass)
    return probeStatic(run, { applied, wanted, namespaces })
  }
  const { state, problems } = judgeWebhooks(
    {
      stored: applied.own,
      wanted,
      changes: compareObjects(applied, wanted),
      unstated: findUnstatedChoices(applied.own, wanted, cluster.webhooks ?? {}),
      token: chosen === undefined ? 'revoked' : chosen.isSuperseded ? 'superseded' : 'current',
    },
    commands,
  )
  result.webhooks = state
  result.problems.push(...problems, ...breakGlass)
  const outcomes = await probeGroups(groupWebhooks(applied.own, run.hash), { client, namespaces })
  const isTooOld = chosen && outcomes.some(isUnmarked) && (await areTooOld(run, chosen.token))
  recordOutcomes(run, outcomes, isTooOld ? [describeTooOld()] : undefined)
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
  const outcomes = await probeGroups(groups, { client, namespaces })
  const has = (...results: ProbeOutcome['result'][]) =>
    outcomes.some((each) => results.includes(each.result))
  if (has('answered', 'call-failed', 'not-evaluated')) {
    result.webhooks = 'static'
    return recordOutcomes(run, outcomes)
  }
  const found = 'the cluster has no webhooks of this config'
  const fix = `run \`${commands.sync} --token-file FILE\``
  if (has('unmarked') && cluster.imageReview === undefined) {
    Object.assign(result, { webhooks: 'missing', dryRun: 'failed' })
    result.problems.push(
      fail('webhooks-missing', `${found}, and no static ones answered a dry-run Pod`, fix),
    )
    return
  }
  const why =
    outcomes.find((each) => !isUnmarked(each))?.text ?? 'image reviews leave no mark on a Pod'
  result.problems.push(
    unknown(
      'not-tested',
      `${found}, and it may be protected in another way, but ${why}`,
      `if it is not, ${fix}`,
    ),
  )
}

function isUnmarked({ result }: ProbeOutcome): boolean {
  return result === 'unmarked'
}

/** Through a webhook that fails open, functions from before the dry-run Pod look as if they were down. */
async function areTooOld(run: Run, token: string): Promise<boolean> {
  const fetch = await getEndpointFetch(run, run.caBundle)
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
  const { result } = run
  result.functions = listReports(outcomes)
  result.problems.push(...problems)
  const isUntested = ({ type, level }: Problem) => type === 'not-tested' && level === 'unknown'
  if (problems.some(({ type }) => type === 'functions-down')) result.dryRun = 'failed'
  else if (outcomes.some((each) => each.result === 'answered') && !problems.some(isUntested))
    result.dryRun = 'answered'
}
