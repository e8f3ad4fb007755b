import { KubeStatusError } from '../../../cluster/kube-client.ts'
import { hashSettings } from '../../../deployment/settings-hash.ts'
import { AdmissionError } from '../../../errors.ts'
import type { JsonObject } from '../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import { describeFiles } from '../inspect/applied.ts'
import {
  checkDeployment,
  getEndpointFetch,
  isTokenRefusal,
  PrecheckError,
} from '../inspect/direct.ts'
import {
  getFunctionsState,
  isAboutOtherFiles,
  judgeOutcomes,
  judgeReports,
} from '../inspect/functions.ts'
import { runsMutations } from '../inspect/objects.ts'
import { listReports, probeGroups } from '../inspect/probe.ts'
import { groupWebhooks } from '../inspect/probe-groups.ts'
import { listNamespaces, type Namespace } from '../inspect/probe-pods.ts'
import { formatProblem, type Problem } from '../status/report.ts'
import type { Deployed } from './order.ts'
import type { SyncRun } from './types.ts'

// How a sync learns what the functions run. Both ways set `functions` and add warnings in its result.

/** Calls the functions directly. Under `apply`, throws if the webhooks must not be written. */
export async function askDirectly(
  context: SyncRun,
  token: string,
  caBundle: string | undefined,
): Promise<Deployed[]> {
  const { result, mode = 'apply' } = context
  const fetch = await getEndpointFetch(context, caBundle)
  try {
    const { warnings, deployed } = await checkDeployment({ ...context, token, fetch })
    result.warnings.push(...warnings)
    const problems = judgeReports(deployed, describeFiles(context))
    // The precheck has words of its own for other policies.
    warnOf(
      context,
      problems.filter(({ type }) => type === 'other-mode'),
    )
    if (deployed.length > 0) result.functions = getFunctionsState(problems)
    return deployed
  } catch (thrown) {
    if (thrown instanceof PrecheckError) result.functions = thrown.functions
    // A change is previewed before it is deployed.
    if (mode === 'apply' || !(thrown instanceof AdmissionError)) throw thrown
    result.warnings.push(mode === 'check' ? thrown.message : `a sync would stop: ${thrown.message}`)
    return []
  }
}

/** Asks functions that cannot be called from here by a dry-run Pod. Empty if validate has webhooks and does not report. */
export async function askThroughCluster(
  context: SyncRun,
  stored: readonly JsonObject[],
  listed?: readonly Namespace[],
): Promise<Deployed[]> {
  const { client, cluster, hash, result } = context
  if (stored.length === 0) return []
  const namespaces = listed ?? (await listNamespaces(client).catch(assumeDefaultNamespace))
  const outcomes = await probeGroups(groupWebhooks(stored, hash), {
    client,
    namespaces,
    platform: cluster.platform,
  })
  const problems = judgeOutcomes(outcomes, describeFiles(context))
  result.functions = getFunctionsState(problems)
  // A rollout reports what its own Pod meets.
  const isRolledOut = listed !== undefined
  warnOf(
    context,
    problems.filter((each) => !isRolledOut || isAboutOtherFiles(each)),
  )
  const reports = listReports(outcomes)
  const onlyMutates = outcomes.every(({ group }) => group.webhooks.every(runsMutations))
  return onlyMutates || reports.some(({ phase }) => phase === 'validate') ? reports : []
}

/**
 * Whether the functions run the settings of these files, the tokens among them. They are asked with
 * this token, or else through the stored webhooks. Undefined if they do not say.
 */
export async function areSettingsDeployed(
  context: SyncRun,
  ask: { token: string; caBundle: string | undefined; stored: readonly JsonObject[] },
): Promise<boolean | undefined> {
  const { deployment, cluster, client, hash } = context
  const fetch = await getEndpointFetch(context, ask.caBundle)
  let reports: readonly Deployed[] = []
  try {
    reports = (await checkDeployment({ ...context, token: ask.token, fetch })).deployed
  } catch (thrown) {
    // The check that follows, with the token that is chosen, reports any other failure.
    if (isTokenRefusal(thrown)) return false
  }
  if (reports.length === 0) {
    const namespaces = await listNamespaces(client).catch(assumeDefaultNamespace)
    const groups = groupWebhooks(ask.stored, hash)
    const { platform } = cluster
    reports = listReports(await probeGroups(groups, { client, namespaces, platform }))
  }
  const told = reports.flatMap(({ config }) => config ?? [])
  const wanted = hashSettings(deployment.config, cluster, hash)
  return told.length === 0 ? undefined : told.every((each) => each === wanted)
}

/** A login for `--check` alone need not have the right to list namespaces. */
function assumeDefaultNamespace(thrown: unknown): Namespace[] {
  if (!(thrown instanceof KubeStatusError && thrown.status === 403)) throw thrown
  return [{ name: 'default', labels: { [NAMESPACE_NAME_LABEL]: 'default' } }]
}

function warnOf({ result }: SyncRun, problems: readonly Problem[]): void {
  const told = problems.filter(({ level }) => level !== 'note')
  result.warnings.push(...told.map(formatProblem))
}
