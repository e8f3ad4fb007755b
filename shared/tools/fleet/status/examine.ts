import type { KubeClient } from '../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../errors.ts'
import type { JsonObject } from '../../../json.ts'
import { selectPolicies } from '../../webhook/cluster-options.ts'
import { noteGitOpsPods } from '../gitops-pods/problems.ts'
import { type Applied, compareObjects, readApplied } from '../inspect/cluster/applied.ts'
import { noteBreakGlassPolicies } from '../inspect/cluster/break-glass.ts'
import { getWebhooks } from '../inspect/cluster/objects.ts'
import { notePlatform, noteVersion } from '../inspect/cluster/platform.ts'
import {
  describeBreakGlass,
  listBreakGlass,
  notePlatformExclusions,
} from '../inspect/cluster/uncovered-namespaces.ts'
import { noteLaterWebhooks } from '../inspect/dry-run/later-webhooks.ts'
import { listNamespaces, type Namespace } from '../inspect/dry-run/namespaces.ts'
import type { Lagging } from '../inspect/functions/ask-again.ts'
import type { Caller } from '../inspect/functions/direct.ts'
import { examineFunctionLogins, listFunctionLogins } from '../inspect/functions/logins.ts'
import type { DryRunComparison } from '../inspect/functions/through-cluster.ts'
import { findStaticWebhooks } from '../inspect/functions/through-static.ts'
import type { CodeVersion } from '../inspect/functions/version.ts'
import { withGitOpsTool } from '../inspect/gitops-problems.ts'
import type { TokenMask } from '../inspect/mask.ts'
import { type Commands, type Problem, unknown } from '../inspect/problems.ts'
import { describeEndedTrial, noteUnstatedFlavour } from '../inspect/static-problems.ts'
import { generateObjects } from '../inspect/wanted.ts'
import { pickTestImage } from '../test-image.ts'
import { listSettingsProblems } from './differences.ts'
import { examineDigestMap, findMissingTwins } from './digest-map.ts'
import { type ClusterStatus, getStatus, type ListStatus } from './report.ts'
import { examineRunningPods, type Known } from './running/examine.ts'
import { testStoredWebhooks } from './stored-webhooks.ts'
import {
  examineVerifiedList,
  listForecastProblems,
  STATIC_WEBHOOKS_IGNORE_LIST,
} from './verified-list.ts'
import { examineWebhooks } from './webhooks.ts'

/** The version and the build are those of this command. */
export interface StatusOptions extends Caller, CodeVersion, Lagging {
  connect: (signal: AbortSignal) => Promise<KubeClient>
  /** Reads `webhooks.caFile` as base64 of PEM, if the cluster has one. */
  readCaBundle: () => Promise<string | undefined>
  commands: Commands
  /** Epoch milliseconds. */
  now: number
  /** The timeout for all requests about this cluster together. */
  timeoutMs: number
}

interface StatusRun extends StatusOptions {
  client: KubeClient
  mask: TokenMask
  /** The policies that stop listed Pods during an outage, as computed from the files. */
  obstacles: ListStatus['obstacles']
}

/** What one step has found. Its problems are added to the earlier ones, and its other fields replace theirs. */
export type Findings = Partial<ClusterStatus> &
  Pick<StatusRun, 'tool'> & { isDryRunDenied?: boolean }

type Recorder = (found: Findings) => void

/**
 * Reads the cluster and tries its webhooks. It passes on the findings of each step at once, so that
 * a timeout keeps what was found before it.
 */
export async function examine(start: StatusRun, record: Recorder): Promise<void> {
  const { deployment, cluster, client, hash, mask } = start
  const { platform } = cluster
  const [applied, namespaces, notes] = await Promise.all([
    readApplied(start, client, mask),
    listNamespaces(client),
    notePlatform(client, cluster),
  ])
  const run = withGitOpsTool(start, applied.own)
  const { commands, tool } = run
  record({ tool, problems: [...notes, ...(await noteVersion(client, run))] })
  const { ofList, ofForecast } = await checkVerifiedList(run, applied)
  record(ofList)
  const token = applied.listed?.token
  const { caBundle, ...ofCaFile } = await getCaBundle(run, applied)
  record(ofCaFile)
  const { wanted, notLast } = await generateObjects(run, mask.use(token), caBundle, applied.all)
  const breakGlass = listBreakGlass(namespaces, wanted)
  record({ breakGlass, problems: notLast ? [notLast] : [] })
  const ofBreakGlass = [
    ...breakGlass.map((name) => describeBreakGlass(name, commands)),
    ...noteBreakGlassPolicies(applied.all, cluster),
  ]
  const known = { namespaces, wanted, stored: applied.all }
  if (applied.own.length === 0) {
    record({ problems: ofBreakGlass })
    const { comparison, ...found } = await testStaticWebhooks(run, applied, wanted, namespaces)
    record(found)
    return (
      comparison && record(await checkRunningPods(run, comparison, { ...known, applied: wanted }))
    )
  }
  const differences = compareObjects(applied, wanted, cluster)
  const { state, problems } = examineWebhooks(applied, wanted, differences, run)
  const ofPlatform = notePlatformExclusions(namespaces, applied.own, { platform, wanted })
  const ofTwins = findMissingTwins(applied.own, wanted, commands)
  record({ webhooks: state, problems: [...problems, ...ofTwins, ...ofBreakGlass, ...ofPlatform] })
  if (differences.changes.length === 0 && !notLast) record(ofForecast)
  const comparison = await testStoredWebhooks(run, applied, {
    namespaces,
    caBundle,
    triesLogins: hasLogins(run),
  })
  record(describeComparison(run, comparison))
  if (comparison.state === 'down') return
  const image = pickTestImage(selectPolicies(deployment, cluster, hash))
  const search = {
    ...run,
    cluster: cluster.name,
    namespaces,
    platform,
    image,
    others: applied.others,
  }
  const [later] = await Promise.all([
    noteLaterWebhooks(applied.all, search),
    checkRunningPods(run, comparison, { ...known, applied: applied.own }).then(record),
  ])
  record({ problems: later })
}

/**
 * Falls back on the applied CA if the file is unusable, because the file may have expired together
 * with the endpoint's certificate.
 */
async function getCaBundle(
  { readCaBundle, commands }: StatusRun,
  applied: Applied,
): Promise<Findings & { caBundle: string | undefined }> {
  try {
    return { caBundle: await readCaBundle() }
  } catch (thrown) {
    const { message, errors } = toAdmissionError(thrown, 'reading webhooks.caFile')
    const why = [message, ...errors.map((each) => each.message)].join(': ')
    const fix = `put a valid CA into webhooks.caFile, and ${commands.update}`
    return { caBundle: applied.caBundle, problems: [unknown('ca-file', why, fix)] }
  }
}

/** `ofForecast` holds only for webhooks that match the files, since the refresh has assumed those. */
async function checkVerifiedList(
  run: StatusRun,
  { own }: Applied,
): Promise<Record<'ofList' | 'ofForecast', Findings>> {
  const { cluster, obstacles } = run
  if (cluster.replacements === undefined)
    return { ofList: await examineDigestMap(run), ofForecast: {} }
  const { forecast, ...examined } = await examineVerifiedList(run, cluster.replacements, own)
  const { problems: ofMap, ...mapped } = await examineDigestMap(run, examined.list.state)
  const list = { ...examined.list, ...mapped }
  const problems = [...examined.problems, ...ofMap]
  // The map may have been broken after the refresh has counted on it. That it is full, the count knows.
  const ofForecast = forecast &&
    getStatus(ofMap.filter(({ type }) => type !== 'digest-map-full')) === 'protected' && {
      replacements: { ...list, forecast, obstacles },
      problems: listForecastProblems(forecast, run, problems),
    }
  return {
    ofList: { replacements: { ...list, obstacles }, problems },
    ofForecast: ofForecast || {},
  }
}

/**
 * Examines the running Pods, unless the functions are down or too old, or answer as another
 * cluster.
 */
async function checkRunningPods(
  run: StatusRun,
  comparison: DryRunComparison,
  known: Omit<Known, 'outcomes'>,
): Promise<Findings> {
  const endsTheTest = ({ type }: Problem) =>
    type === 'functions-down' || type === 'functions-too-old' || type === 'other-cluster'
  if (comparison.problems.some(endsTheTest)) return {}
  const found = await examineRunningPods(run, { ...known, outcomes: comparison.outcomes })
  return { ...found, problems: [...found.problems, ...(await checkGitOpsPods(run, known))] }
}

/** It reads nothing in a cluster where an outage stops nothing, as during a trial. */
async function checkGitOpsPods(run: StatusRun, { wanted }: Omit<Known, 'outcomes'>) {
  const hasClosed = wanted.flatMap(getWebhooks).some((each) => each.failurePolicy !== 'Ignore')
  if (!hasClosed && !run.cluster.imageReview) return []
  return noteGitOpsPods({ ...run, update: run.commands.update, read: async () => run })
}

function hasLogins({ deployment, cluster }: StatusRun): boolean {
  return listFunctionLogins(deployment.config, cluster).length > 0
}

/**
 * Tests a cluster without stored webhooks for static ones, which only a dry-run Pod can detect. The
 * result has `comparison` if there are any.
 */
async function testStaticWebhooks(
  run: StatusRun,
  applied: Applied,
  wanted: readonly JsonObject[],
  namespaces: readonly Namespace[],
): Promise<Findings & { comparison?: DryRunComparison }> {
  const { cluster } = run
  const known = { wanted, stored: applied.all, namespaces }
  const found = await findStaticWebhooks(run, known, { triesLogins: hasLogins(run) })
  if (found.state !== 'static') {
    const problems = [found.problem]
    return found.state === 'missing'
      ? { webhooks: 'missing', dryRun: 'failed', problems }
      : { problems }
  }
  const { comparison } = found
  const { problems, ...ofFunctions } = describeComparison(run, comparison)
  const isOtherCluster = problems.some(({ type }) => type === 'other-cluster')
  return {
    ...ofFunctions,
    webhooks: 'static',
    problems: [
      ...describeEndedTrial(comparison.reports, cluster),
      ...(cluster.replacements ? [STATIC_WEBHOOKS_IGNORE_LIST] : []),
      ...problems,
      ...(isOtherCluster ? [] : noteUnstatedFlavour(cluster)),
    ],
    comparison,
  }
}

function describeComparison(
  run: StatusRun,
  { state, reports, problems, outcomes }: DryRunComparison,
): Findings & Pick<ClusterStatus, 'problems'> {
  const { deployment, cluster, now } = run
  const tried = outcomes.flatMap(({ logins = [] }) => logins)
  // If no function has answered, only that is reported, and not each untried login as well.
  const logins =
    reports.length > 0
      ? examineFunctionLogins(tried, { config: deployment.config, cluster, now })
      : []
  const isUntested = ({ type, level }: Problem) => type === 'not-tested' && level === 'unknown'
  const isAnswered =
    outcomes.some(({ result }) => result === 'answered') && !problems.some(isUntested)
  const unlessDown = isAnswered ? 'answered' : 'unknown'
  return {
    dryRun: state === 'down' ? 'failed' : unlessDown,
    isDryRunDenied: outcomes.some(({ result }) =>
      ['call-failed', 'not-evaluated'].includes(result),
    ),
    functions: reports,
    logins: logins.flatMap(({ result }) => result ?? []),
    problems: [
      ...problems,
      ...listSettingsProblems(reports, run),
      ...logins.flatMap(({ problem }) => problem ?? []),
    ],
  }
}
