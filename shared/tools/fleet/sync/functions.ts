import { isForbidden } from '../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../errors.ts'
import type { JsonObject } from '../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import type { UrlSegments } from '../../../policy/url-segments.ts'
import { readSegments } from '../../webhook/url.ts'
import { listUrls } from '../inspect/cluster/installation.ts'
import { runsMutations } from '../inspect/cluster/objects.ts'
import { listNamespaces, type Namespace } from '../inspect/dry-run/namespaces.ts'
import { groupWebhooks } from '../inspect/dry-run/webhook-groups.ts'
import { askAgain, isRefusedDirectly, runsOtherFiles } from '../inspect/functions/ask-again.ts'
import { type Deployed, describeFiles, differsIn } from '../inspect/functions/compare.ts'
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
 * Says why the webhooks must not change while the functions may have older rules. Those can deny a
 * stale webhook, or take a scan in the webhook of default deny for a signer. Equal settings rule that
 * out. If the functions do not report, only a stored URL without hashes points to such rules.
 */
export function describeOlderRules(
  run: SyncRun,
  { stored }: Plan,
  deployed: readonly Deployed[],
): string | undefined {
  const effect = 'so they may answer the new webhooks wrongly: deploy first'
  const lacksHashes = ({ policies, hashes }: UrlSegments) => policies.length > 0 && !hashes
  if (deployed.length === 0 && listUrls(stored).map(readSegments).some(lacksHashes))
    return `the stored webhooks are from an earlier version, and the functions did not say what they run, ${effect}. If they still cannot be asked then, apply the output of \`countersign webhooks --cluster ${run.cluster.name}\` once`
  const files = describeFiles(run)
  const older = deployed.find(
    (each) => mayHaveOlderRules(each) && differsIn(each, files, 'settings'),
  )
  return older && `the functions run Countersign ${older.version} with other settings, ${effect}`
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
