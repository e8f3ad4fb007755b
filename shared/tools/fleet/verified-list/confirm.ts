import { readFields } from '../../../admission/dry-run/report.ts'
import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { PinnedKeys } from '../../../deployment/config.ts'
import { agreesWithPinned } from '../../../deployment/key-hashes.ts'
import { toAdmissionError } from '../../../errors.ts'
import { listNamespaces } from '../inspect/dry-run/namespaces.ts'
import type { DryRunOutcome } from '../inspect/dry-run/send.ts'
import { groupStaticWebhooks } from '../inspect/dry-run/static-groups.ts'
import {
  compareWithFiles,
  type Deployed,
  describeFiles,
  differsIn,
} from '../inspect/functions/compare.ts'
import { askDirectly, type Caller } from '../inspect/functions/direct.ts'
import {
  askThroughCluster,
  describeTooOld,
  type FunctionsComparison,
  type FunctionsState,
  getFunctionsState,
  listPolicyProblems,
} from '../inspect/functions/through-cluster.ts'
import { type CodeVersion, formatVersion, isTooOld } from '../inspect/functions/version.ts'
import { hideUrlTokens, UNKNOWN_TOKEN } from '../inspect/mask.ts'
import { DEPLOY, formatProblem, PUBLISH } from '../inspect/problems.ts'
import { type DeployedCluster, generateObjects } from '../inspect/wanted.ts'

// A refresh may add entries only if the functions run the policies and settings that it verified
// with. This file confirms that.

/**
 * `version` and `build` identify the code that runs this refresh. The functions must run the same
 * code, because other code may verify differently.
 */
export interface ConfirmOptions extends Caller, CodeVersion {
  client: KubeClient
  /**
   * The token and the CA are for a direct call, which is made if no dry-run Pod reaches the
   * functions.
   */
  token?: string | undefined
  caBundle?: string | undefined
  /**
   * Fetches the policies' current keys. It is absent if the caller was built together with the
   * functions.
   */
  fetchKeys?: () => Promise<PinnedKeys>
}

export interface Confirmation {
  state: FunctionsState
  /** The policy set and settings that each function reported, formatted like `describeRunning`. */
  running: string[]
  /** Why no entry may be added or renewed. Absent if the functions run the project's files. */
  refusal?: string
  /** The functions work, but were built from other files. */
  hasOtherFiles?: true
  /** The webhooks that a dry-run Pod has reached were generated from the deployed policies. */
  hasCurrentUrls?: true
}

/** Describes the policy set and the settings of the files, in the format of `running`. */
export function describeRunning(subject: DeployedCluster): string {
  return formatRunning(describeFiles(subject))
}

function formatRunning({ policySet, settings }: Pick<Deployed, 'policySet' | 'settings'>): string {
  return `policySet=${policySet} settings=${settings}`
}

export function parseRunning(text: string): Record<'policySet' | 'settings', string | undefined> {
  const fields = readFields(text)
  return { policySet: fields.get('policySet'), settings: fields.get('settings') }
}

/** Asks the functions what they run. It needs no right on webhooks, and never throws. */
export async function confirmFiles(options: ConfirmOptions): Promise<Confirmation> {
  try {
    const comparison = await askFunctions(options)
    const confirmation = confirmAnswer(comparison, options)
    const { refusal, ...rest } =
      confirmation.refusal === undefined
        ? { ...confirmation, ...(await checkPinnedKeys(comparison, options)) }
        : confirmation
    if (refusal !== undefined) return { ...rest, refusal: hideUrlTokens(refusal) }
    return { ...rest, ...(hasCurrentUrls(comparison) && { hasCurrentUrls: true }) }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'asking the functions')
    return {
      state: 'unknown',
      running: [],
      refusal: `the functions could not be asked which policies they run: ${message}`,
    }
  }
}

/** A direct call says nothing about webhooks. */
function hasCurrentUrls(comparison: FunctionsComparison): boolean {
  return 'outcomes' in comparison && comparison.reports.every(({ webhook }) => webhook !== 'stale')
}

/**
 * Refuses the refresh if the keys that are pinned in the functions differ from those that it used.
 * After a rotation, the key service has a new key that such functions do not trust yet.
 */
async function checkPinnedKeys(
  { reports }: FunctionsComparison,
  options: ConfirmOptions,
): Promise<Partial<Confirmation>> {
  const { hash, fetchKeys } = options
  const files = describeFiles(options)
  const others = reports.filter(
    (each) => each.cluster === files.cluster && differsIn(each, files, 'pinned-keys'),
  )
  if (others.length === 0) return {}
  try {
    const live = files.keys === '' ? await fetchKeys?.() : undefined
    if (live && others.every(({ keys = '' }) => agreesWithPinned(keys, live, hash))) return {}
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'fetching the keys')
    return { refusal: `the functions' pinned keys could not be compared: ${message}` }
  }
  const fix = others.some(({ source }) => source === 'bundle')
    ? 'publish a policy bundle from `countersign bundle --pin-keys`'
    : 'deploy the functions and the controller from the same `countersign build --pin-keys`'
  const refusal = `the keys that are pinned in the functions differ from those that this refresh used: ${fix}`
  return { refusal, hasOtherFiles: true }
}

/**
 * The dry-run Pod is tried first, because outdated files may name an endpoint that is no longer
 * used. Only validate is asked, since an entry stands for its verdict, and a trial's mutate must not
 * hold a refresh up.
 */
async function askFunctions(options: ConfirmOptions): Promise<FunctionsComparison> {
  const { client, token, caBundle } = options
  const { wanted } = await generateObjects(options, UNKNOWN_TOKEN, caBundle)
  const groups = groupStaticWebhooks(wanted, [], options).filter(
    ({ phase }) => phase === 'validate',
  )
  const dryRun = await askThroughCluster(options, groups, await listNamespaces(client))
  const has = (...results: DryRunOutcome['result'][]) =>
    dryRun.outcomes.some((each) => results.includes(each.result))
  if (has('call-failed', 'not-evaluated') || hasValidate(dryRun.reports)) return dryRun
  const direct =
    token === undefined
      ? undefined
      : await askDirectly(options, { token, caBundle }, [], { onlyValidate: true })
  if (direct?.state !== undefined)
    return { ...direct, reports: [...dryRun.reports, ...direct.reports] }
  const message = `they cannot be called directly, and ${explainNoAnswer(dryRun.outcomes)}`
  return { reports: dryRun.reports, problems: [{ level: 'unknown', type: 'not-tested', message }] }
}

/**
 * Explains an unanswered dry-run Pod. A refresh does not read the webhooks, so it may not know why.
 */
function explainNoAnswer(outcomes: readonly DryRunOutcome[]): string {
  const { result = 'unmarked', text } = outcomes.find((each) => each.result !== 'answered') ?? {}
  if (result === 'unmarked' && outcomes.some(({ otherCallers }) => otherCallers?.length))
    return 'only functions with another webhooks.baseName answered a dry-run Pod. Deploy if you have changed that key, or else run `countersign status`'
  if (result === 'unmarked')
    return "no dry-run Pod reached them. Either the cluster lacks this config's webhooks, or the webhooks failed open. Run `countersign status` to see which"
  return result === 'not-allowed'
    ? 'this login may not create a dry-run Pod in any namespace that the webhooks cover. Pass such a namespace to `countersign rbac --test-namespace`'
    : `${text}`
}

function hasValidate(reports: readonly Deployed[]): boolean {
  return reports.some(({ phase }) => phase === 'validate')
}

export function confirmAnswer(
  { state, reports: all, problems, obstacle }: FunctionsComparison,
  subject: DeployedCluster & CodeVersion,
): Confirmation {
  const files = describeFiles(subject)
  // Another deployment's webhooks may answer the same dry-run Pod, so their reports are ignored.
  const own = all.filter((each) => !differsIn(each, files, 'cluster'))
  // An instance that could not load its policy bundle is having an outage. It does not show that
  // the policies have changed.
  const reports = own.filter(({ source }) => source !== 'fallback' && source !== 'none')
  const running = reports.map(formatRunning)
  const found = [...(obstacle ? [obstacle] : []), ...problems].filter(
    ({ level }) => level !== 'note',
  )
  const explain = (start: string, problem = found[0]) =>
    problem ? `${start}: ${formatProblem(problem)}` : start
  if (state === 'down') {
    const down = found.find(({ type }) => type === 'functions-down')
    return { state, running, refusal: explain('the functions are down', down) }
  }
  if (reports.length < own.length) {
    const refusal = `the functions have no policy bundle: read their log, or ${PUBLISH}`
    return { state: state ?? 'unknown', running, refusal }
  }
  const refusal = explainDifference(reports, subject)
  if (refusal !== undefined) {
    const other = getFunctionsState(listPolicyProblems(reports, files))
    return { state: other, running, refusal, hasOtherFiles: true }
  }
  return hasValidate(reports)
    ? { state: 'current', running }
    : {
        state: 'unknown',
        running,
        refusal: explain('the functions did not report which policies they run'),
      }
}

const SAME_CODE =
  'refresh with the version of Countersign that the functions run, or deploy this version (a server needs a new image for that)'

/** Names the first difference between the functions and this refresh, and what to do about it. */
function explainDifference(
  reports: readonly Deployed[],
  subject: DeployedCluster & CodeVersion,
): string | undefined {
  const files = describeFiles(subject)
  const hasBundle = reports.some(({ source }) => source === 'bundle')
  const sameFiles = `update these files if they are outdated, or else ${hasBundle ? 'deploy and publish them' : DEPLOY}`
  const explanations = reports.map((report) => {
    if (isTooOld(report)) return formatProblem(describeTooOld())
    const differences = compareWithFiles(report, files)
    if (differences.includes('policy-set'))
      return `the functions run policy set ${report.policySet}, and the files have ${files.policySet}: ${sameFiles}`
    if (differences.includes('version'))
      return `the functions do not run version ${subject.version} of Countersign: ${SAME_CODE}`
    if (differences.includes('build'))
      return `the functions run build ${formatVersion({ ...report, version: subject.version })} of Countersign, and this refresh runs ${formatVersion(subject)}: ${SAME_CODE}`
    if (differences.includes('mode') || differences.includes('settings'))
      return `the functions' settings differ from those in the files: ${sameFiles}`
    return undefined
  })
  return explanations.find(Boolean)
}
