import { createNameExpander, type ExpandNames } from '../../../deployment/url-names.ts'
import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import { isShortName } from '../../../policy/url-short-name.ts'
import { readReach } from '../../webhook/reach.ts'
import { getRoute } from '../../webhook/url.ts'
import type { Applied, Change, Differences } from '../inspect/cluster/applied.ts'
import {
  describeObject,
  getKind,
  isPaused,
  listDenyingWebhooks,
  PAUSED_ANNOTATION,
} from '../inspect/cluster/objects.ts'
import { advisePruning, adviseToken, listGitOpsProblems } from '../inspect/gitops-problems.ts'
import { PROBLEM_TYPES } from '../inspect/problem-types.ts'
import { type Commands, fail, note, type Problem, unknown } from '../inspect/problems.ts'
import { describeSecondSet } from '../inspect/static-problems.ts'
import { isStaticCluster } from '../inspect/static-webhooks.ts'
import type { DeployedCluster } from '../inspect/wanted.ts'
import type { WebhooksState } from './report.ts'

/**
 * Lists the problems of a cluster's stored webhooks, and returns the state that the worst of them
 * gives.
 */
export function examineWebhooks(
  { own: stored, listed }: Applied,
  wanted: readonly JsonObject[],
  { changes, unstated }: Differences,
  { deployment, cluster, hash, tool, commands }: DeployedCluster & { commands: Commands },
): { state: WebhooksState; problems: Problem[] } {
  const { sync, update, kubectl } = commands
  const opened = findOpened(stored, wanted, createNameExpander(deployment, cluster, hash))
  if (isStaticCluster(cluster)) {
    // The stored webhooks may be all that protects the cluster, so it counts whether they do.
    const secondSet = describeSecondSet(stored, sync)
    if (opened.length === 0 && changes.every(({ action }) => action !== 'create'))
      return { state: 'drifted', problems: [secondSet] }
    const message =
      'the stored webhooks are incomplete or fail open, and static ones cannot be tested beside them'
    return { state: 'drifted', problems: [secondSet, unknown('not-tested', message)] }
  }
  const fix = [...unstated, update].join('; then ')
  const missing = changes.filter(({ action }) => action === 'create')
  const drifted = changes.filter(({ action }) => action !== 'create')
  const isRevoked = listed === undefined
  // Files that were generated with flags may have what the config alone does not ask for.
  const pruning = unstated.length > 0 ? '' : advisePruning({ stored, wanted })
  const problems = [
    missing.length > 0 &&
      fail('webhooks-missing', `missing in the cluster: ${listObjects(missing)}`, fix),
    opened.length > 0 &&
      fail(
        'failing-open',
        `these webhooks fail open, although the files say failurePolicy: Fail: ${opened.join(', ')}`,
        fix,
      ),
    isRevoked &&
      fail(
        'token',
        'the webhooks have a token that the config does not list',
        tool ? adviseToken(tool) : fix,
      ),
    // A different token makes every webhook differ, so drift is not reported beside it.
    !isRevoked &&
      drifted.length > 0 &&
      fail(
        'webhooks-drifted',
        `these objects differ from your files: ${listObjects(drifted)}`,
        tool ? fix + pruning : `${fix} (add --dry-run to see the difference first)`,
      ),
    ...(tool ? listGitOpsProblems(tool, { stored, wanted, unstated }, commands) : []),
    ...stored.filter(isPaused).map((object) => describePause(object, kubectl)),
    listed?.isSuperseded === true &&
      note(
        'token',
        'the webhooks have the older token of a rotation',
        `deploy, and ${tool ? adviseToken(tool) : `run \`${sync}\` on the machine that has the newer token`}, before you run \`countersign tokens revoke\``,
      ),
  ].filter((problem) => problem !== false)
  const worst = problems.find(({ level }) => level === 'fail')
  return { state: (worst && PROBLEM_TYPES[worst.type].webhooks) ?? 'current', problems }
}

function listObjects(changes: readonly Change[]): string {
  return changes.map(({ kind, name }) => `${kind} ${name}`).join(', ')
}

function describePause(object: JsonObject, kubectl: string): Problem {
  return fail(
    'paused',
    `${describeObject(object)} is paused, so the controller does not repair it`,
    `run \`${kubectl} annotate ${getKind(object).toLowerCase()} ${getName(object)} ${PAUSED_ANNOTATION}-\``,
  )
}

/**
 * Lists the webhooks that fail open although the files say that they should not. `--force-ignore`
 * and a trial give webhooks other names, so they are also matched by the policies in their URLs. A short name
 * of other policies may have any of them, unless the files still have an open webhook of that name.
 */
function findOpened(
  stored: readonly JsonObject[],
  wanted: readonly JsonObject[],
  expand: ExpandNames,
): string[] {
  const closed = listDenyingWebhooks(wanted).filter((each) => !failsOpen(each))
  const areAllClosed = closed.length === listDenyingWebhooks(wanted).length
  const policies = new Set(closed.flatMap((each) => listPolicies(each, expand)))
  const names = new Set(listDenyingWebhooks(wanted).map(({ name }) => name))
  const isWantedClosed = (webhook: JsonObject) =>
    closed.some(({ name }) => name === webhook.name) ||
    listPolicies(webhook, expand).some((each) => policies.has(each)) ||
    (closed.length > 0 && !names.has(webhook.name) && getRoute(webhook, expand).some(isShortName))
  return listDenyingWebhooks(stored)
    .filter((each) => failsOpen(each) && (areAllClosed || isWantedClosed(each)))
    .map((each) => stringAt(each, 'name'))
}

/**
 * Namespaced policies can share a name, so they are told apart by the namespace that their webhooks
 * select.
 */
function listPolicies(webhook: JsonObject, expand: ExpandNames): string[] {
  const [scope, , ...names] = getRoute(webhook, expand)
  const { matchExpressions = [] } = readReach(webhook).namespaceSelector
  const own = matchExpressions.find(
    ({ key, operator }) => key === NAMESPACE_NAME_LABEL && operator === 'In',
  )
  const namespace = scope?.startsWith('n') && own?.values
  return names.map((name) => `${scope} ${namespace} ${name}`)
}

function failsOpen({ failurePolicy }: JsonObject): boolean {
  return failurePolicy === 'Ignore'
}
