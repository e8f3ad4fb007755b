import { isForbidden } from '../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../errors.ts'
import type { JsonObject } from '../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import { readSegments } from '../../webhook/url.ts'
import { listUrls } from '../inspect/cluster/installation.ts'
import { runsMutations } from '../inspect/cluster/objects.ts'
import { listNamespaces, type Namespace } from '../inspect/dry-run/namespaces.ts'
import { groupWebhooks } from '../inspect/dry-run/webhook-groups.ts'
import { askAgain, isRefusedDirectly, runsOtherFiles } from '../inspect/functions/ask-again.ts'
import {
  type Deployed,
  type Difference,
  describeFiles,
  differsIn,
} from '../inspect/functions/compare.ts'
import { askDirectly, type Credentials } from '../inspect/functions/direct.ts'
import { listShortUrls, type ShortUrl } from '../inspect/functions/routes.ts'
import {
  askThroughCluster,
  describeTooOld,
  isPolicyOrModeMismatch,
} from '../inspect/functions/through-cluster.ts'
import { isNewerVersion, isTooOld, mayHaveOlderRules } from '../inspect/functions/version.ts'
import { formatProblem } from '../inspect/problems.ts'
import type { Findings, Plan, SyncRun } from './types.ts'

// These are the steps in which a sync asks the functions what they run.

interface Answer extends Findings {
  /** What the functions run. It is empty if the sync must not rely on their answer. */
  deployed: Deployed[]
  /** Why the webhooks must not be written. */
  refusal?: string | undefined
}

/** Calls the functions directly. */
export async function checkFunctions(
  run: SyncRun,
  credentials: Credentials,
  wanted: readonly JsonObject[],
): Promise<Answer> {
  const { state, reports, problems, obstacle } = await askAtEndpoint(
    run,
    credentials,
    listShortUrls(listUrls(wanted)),
  )
  refuseOlderBundle(run.sequence, reports)
  return {
    ...(state !== undefined && { functions: state }),
    warnings: problems.map(formatProblem),
    deployed: obstacle ? [] : reports,
    refusal: describeNewerVersion(run, reports) ?? (obstacle && formatProblem(obstacle)),
  }
}

/**
 * Asks the functions through the cluster, if they cannot be called directly. `deployed` is empty if
 * validate has webhooks and does not report.
 */
export async function checkThroughCluster(
  run: SyncRun,
  stored: readonly JsonObject[],
  namespaces?: readonly Namespace[],
): Promise<Answer> {
  const { mode = 'apply' } = run
  if (stored.length === 0) return { deployed: [] }
  const { state, reports, problems, outcomes } = await askThroughStoredWebhooks(
    run,
    stored,
    namespaces,
  )
  // When it writes, a sync sends its own dry-run Pod afterwards, and reports that Pod's failures.
  const told = problems.filter(
    mode === 'apply' ? isPolicyOrModeMismatch : ({ level }) => level !== 'note',
  )
  const onlyMutates = outcomes.every(({ group }) => group.webhooks.every(runsMutations))
  const isComplete = onlyMutates || reports.some(({ phase }) => phase === 'validate')
  return {
    functions: state,
    warnings: told.map(formatProblem),
    deployed: isComplete ? reports : [],
    refusal: reports.some(isTooOld)
      ? formatProblem(describeTooOld())
      : describeNewerVersion(run, reports),
  }
}

/**
 * Says why no webhooks may be written for functions that may have older rules. Those can deny a stale
 * webhook, or take a scan in the webhook of default deny for a signer. Equal settings rule that out.
 */
export function describeOlderRules(
  run: SyncRun,
  deployed: readonly Deployed[],
): string | undefined {
  const files = describeFiles(run)
  const older = deployed.find(
    (each) => mayHaveOlderRules(each) && differsIn(each, files, 'settings'),
  )
  if (older === undefined) return undefined
  return `the functions run Countersign ${older.version} with other settings, so they may answer the new webhooks wrongly: deploy first`
}

/**
 * Throws `CONFIG_INVALID` for a new short name that the functions may deny. It is for functions that
 * cannot be called directly, and goes by what they have reported through the cluster.
 */
export function refuseUnknownShortNames(
  run: SyncRun,
  { stored, wanted }: Plan,
  deployed: readonly Deployed[],
): void {
  const applied = listUrls(stored)
  const names = new Set(listShortUrls(applied).flatMap((each) => each.names))
  if (listShortUrls(listUrls(wanted)).every((url) => url.names.every((each) => names.has(each))))
    return
  const files = { ...describeFiles(run), ...run.code }
  const agreeIn = (...ways: Difference[]) =>
    deployed.length > 0 && !deployed.some((each) => differsIn(each, files, ...ways))
  // Applied URLs without hashes are from `staleWebhooks: deny`, which functions of 0.10 may have.
  const isEvaluated =
    applied.every((url) => readSegments(url).hashes !== undefined) || agreeIn('access')
  if (isEvaluated || (run.code && agreeIn('policy-set', 'version', 'build'))) return
  throw new AdmissionError(
    'CONFIG_INVALID',
    'the functions did not report these policies and this version of Countersign, so they may deny everything for the short name in the URL of a new webhook: deploy first',
  )
}

/**
 * Whether the functions accept exactly the tokens of these files. They are asked with this token,
 * or else through the stored webhooks. Undefined if they do not say.
 */
export async function areTokensDeployed(
  run: SyncRun,
  credentials: Credentials,
  stored: readonly JsonObject[],
): Promise<boolean | undefined> {
  const direct = await askAtEndpoint(run, credentials)
  // Other obstacles are ignored here, because `checkFunctions` reports them once a token is chosen.
  if (direct.obstacle?.type === 'token') return false
  const { reports } =
    direct.reports.length > 0 ? direct : await askThroughStoredWebhooks(run, stored)
  const files = describeFiles(run)
  return reports.length === 0
    ? undefined
    : !reports.some((each) => differsIn(each, files, 'access'))
}

function askAtEndpoint(run: SyncRun, credentials: Credentials, shortUrls?: readonly ShortUrl[]) {
  return askAgain(
    run,
    () => askDirectly(run, credentials, shortUrls),
    (answer) => isRefusedDirectly(answer) || runsOtherFiles(answer, run),
  )
}

/** A refused token is no reason to ask again here: it may be revoked, and block Pods until it is replaced. */
async function askThroughStoredWebhooks(
  run: SyncRun,
  stored: readonly JsonObject[],
  listed?: readonly Namespace[],
) {
  const namespaces = listed ?? (await listNamespaces(run.client).catch(assumeDefaultNamespace))
  return askAgain(
    run,
    () => askThroughCluster(run, groupWebhooks(stored, run.hash), namespaces),
    (answer) => runsOtherFiles(answer, run),
  )
}

/** A login for `--check` alone need not have the right to list namespaces. */
export function assumeDefaultNamespace(thrown: unknown): Namespace[] {
  if (!isForbidden(thrown)) throw thrown
  return [{ name: 'default', labels: { [NAMESPACE_NAME_LABEL]: 'default' } }]
}

/** Throws `POLICY_BUNDLE_REFUSED` if a function runs a newer policy bundle than this one. */
export function refuseOlderBundle(
  sequence: number | undefined,
  deployed: readonly Deployed[],
): void {
  const newest = Math.max(...deployed.flatMap((each) => each.sequence ?? []))
  if (sequence === undefined || newest <= sequence) return
  throw new AdmissionError(
    'POLICY_BUNDLE_REFUSED',
    `the store serves policy bundle ${sequence}, but the functions run bundle ${newest}, so nothing was written: publish bundle ${newest} again, or sign the policies that you want with a higher --sequence`,
  )
}

/**
 * Says why a controller must not write webhooks for functions of a newer version: it would undo the
 * sync of an upgrade. The command line may write them, because going back begins with that sync.
 */
function describeNewerVersion(
  { isController, code }: SyncRun,
  deployed: readonly Deployed[],
): string | undefined {
  if (!isController || code === undefined) return undefined
  const newer = deployed.find(({ version }) => version && isNewerVersion(version, code.version))
  if (newer === undefined) return undefined
  return `the functions run Countersign ${newer.version}, which is newer than the controller's ${code.version}, so the controller writes no webhooks: deploy the controller and the functions with the same version. Until then, run \`countersign sync\` with the functions' version after each change`
}
