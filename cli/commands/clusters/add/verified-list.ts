import { badInput } from '#cli/common/errors.ts'
import { getAccountName } from '#cli/common/logins/login-rbac.ts'
import { DEFAULT_VALID_HOURS } from '#cli/config/schema/verified-list.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { type KubeClient, KubeStatusError } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { getName } from '#shared/json/fields.ts'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import { listOtherDeployments } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import {
  getCollection as getWebhookCollection,
  MUTATING,
  VALIDATING,
} from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { PINNING_COST } from '#shared/tools/fleet/inspect/problems.ts'
import type { DeployedCluster } from '#shared/tools/fleet/inspect/wanted.ts'
import {
  applyAccount,
  describeWrite,
  getCollection,
  listOwnObjects,
  planAccount,
  type Write,
} from '#shared/tools/fleet/rbac/apply.ts'
import {
  createList,
  formatSetupCommand,
  VERIFIED_LIST_SUFFIX,
} from '#shared/tools/fleet/rbac/verified-list.ts'
import { listVerifiedListConditions } from '#shared/tools/fleet/verified-list/conditions.ts'
import { DEFAULT_BASE_NAME, lastConfigurationName } from '#shared/tools/webhook/names.ts'
import { VERIFIED_BINDING, VERIFIED_ROLE } from '#shared/tools/webhook/verified-list/names.ts'
import type { Plan } from '../carry-out.ts'
import type { Entry } from '../entries.ts'
import { applyPolicies } from './admission-policies.ts'
import { checkMapKey, choosesMap, planMap } from './digest-map.ts'
import type { Inspected } from './inspect.ts'
import type { AddFlags } from './types.ts'

// Sets up the verified list in a cluster.

interface Job {
  found: Inspected
  config: Config
  flags: AddFlags
}

/** The ValidatingAdmissionPolicy of the built-in control GP-11, as the API server quotes it. */
const WILDCARD_POLICY = "'countersign-rbac-wildcards'"

const SECOND_ROLE = getAccountName('controller') + VERIFIED_LIST_SUFFIX

const PINNING_GUIDE = 'docs/reference/verified-list.md#pin-the-workloads'

/** The command only proposes `pin: workloads`, because it cannot know which tools write the workloads. */
function warnOfTags({ name, pin, replacements }: ClusterConfig): string[] {
  if (replacements?.tags) return []
  if (pin === 'workloads')
    return [
      `a workload that still names a tag does not come back in an outage until a change of its template pins it: \`countersign audit --cluster ${name}\` names them (${PINNING_GUIDE})`,
    ]
  return [
    `under pin: pods, a workload that names a tag does not come back in an outage: put digests in your manifests, and those of exempt images also in their exceptions, or set \`pin: workloads\` in the entry of ${name}, and deploy (${PINNING_GUIDE})`,
    `pin: workloads writes digests into templates, so a restart no longer follows a moved tag, Argo CD needs server-side diff, and Terraform's workloads need the annotation ${PIN_ANNOTATION}: pods; ${PINNING_COST}`,
  ]
}

/** The keys that `--with replacements` adds to an entry. `hasPin` is true if the config has `pin` at its top. */
export async function describeVerifiedList(
  plan: Plan,
  entry: Partial<Entry>,
  { found, flags, hasPin }: Omit<Job, 'config'> & { hasPin: boolean },
): Promise<{ keys: Partial<Entry>; addsTask: boolean }> {
  if (entry.replacements?.tags) await checkMapKey(found)
  if (!flags.with?.includes('replacements')) return { keys: {}, addsTask: false }
  const withController = flags.with.includes('controller')
  const addsTask =
    withController && entry.controller !== undefined && !entry.controller.replacements
  if (addsTask) plan.changes.push('add the task replacements to the controller')
  if (entry.replacements !== undefined) return { keys: {}, addsTask }
  plan.changes.push(
    `set replacements, so that Pods stay on the verified list for ${DEFAULT_VALID_HOURS} hours`,
  )
  const tags = await choosesMap(plan, found)
  if (tags)
    plan.changes.push('set replacements.tags, so that workloads that name tags come back too')
  const keepsPin = !tags && !hasPin && entry.pin === undefined
  if (keepsPin)
    plan.changes.push(
      'set pin to pods, because a list without replacements.tags would otherwise start to pin workloads',
    )
  if (!withController)
    plan.warnings.push(
      entry.controller?.sync
        ? "the controller's sync fails until it may write a third webhook configuration: run this with --with controller,replacements"
        : 'the verified list expires unless it is refreshed: run `countersign sync --refresh-only` on a schedule, or run this with --with controller,replacements',
    )
  return {
    keys: {
      ...(keepsPin && { pin: 'pods' }),
      replacements: { validHours: DEFAULT_VALID_HOURS, ...(tags && { tags }) },
    },
    addsTask,
  }
}

/** Adds the objects of the list and of the digest map to the plan, or their deletion. */
export async function planList(
  plan: Plan,
  { found: { client }, config, cluster, flags }: Job & { cluster: ClusterConfig },
): Promise<{ step: () => Promise<void>; createsMap?: boolean }> {
  const isAsked = flags.with?.includes('replacements') === true
  if (!isAsked && !flags.with?.includes('controller')) return { step: async () => {} }
  const other = await findOtherList(client, {
    deployment: { config, policies: [], hash: '' },
    cluster,
    hash: nodeHash,
  })
  if (other !== undefined && cluster.replacements === undefined) return { step: async () => {} }
  if (other !== undefined)
    throw badInput(
      `the webhooks ${other} of another deployment use the verified list, and a cluster can hold only one: take replacements out of one of the two configs`,
    )
  if (isAsked) plan.warnings.push(...warnOfTags(cluster))
  const writes =
    cluster.replacements === undefined
      ? await planRemoval(client, cluster)
      : await planCreation(plan, client, cluster, isAsked)
  const ofMap = await planMap(plan, client, cluster, isAsked || writes.some(createsRole))
  const createsMap = ofMap.some(createsRole)
  if (createsMap && cluster.controller?.replacements && !flags.with?.includes('controller'))
    plan.warnings.push(
      "the controller's refresh fails until it may write the digest map: run this with --with controller,replacements",
    )
  plan.changes.push(...[...writes, ...ofMap].map(describeWrite))
  const step = async () => {
    await applyAccount(client, writes)
    await applyPolicies(client, ofMap)
  }
  return { step, createsMap }
}

function createsRole({ action, object }: Write): boolean {
  return action === 'create' && object.kind === 'ClusterRole'
}

/**
 * Returns the name of another deployment's webhook configuration that uses the verified list. The
 * role's label names only the cluster, so it does not show which deployment uses the role.
 */
async function findOtherList(
  client: KubeClient,
  subject: DeployedCluster,
): Promise<string | undefined> {
  const configurations = await client.list(getWebhookCollection(VALIDATING), (item) => item)
  const found = listOtherDeployments(configurations, subject).find(
    (each) => listVerifiedListConditions([each]).length > 0,
  )
  return found && getName(found)
}

/**
 * Plans the list's role and binding. If only the binding is missing, it may have been deleted in an
 * emergency to turn the list off. It is then created again only if the user asks for that.
 */
async function planCreation(
  plan: Plan,
  client: KubeClient,
  { name }: ClusterConfig,
  isAsked: boolean,
): Promise<Write[]> {
  const { role, binding } = createList(name)
  const writes = await planAccount(client, [role, binding], [])
  if (writes.some(createsRole) || !writes.some(({ object }) => object === binding)) return writes
  if (isAsked) {
    plan.warnings.push(
      `with ClusterRoleBinding ${VERIFIED_BINDING}, every entry of the verified list is valid again: if you revoked an image or a key, run \`countersign sync --cluster ${name} --refresh-only\` first`,
    )
    return writes
  }
  plan.warnings.push(
    `ClusterRoleBinding ${VERIFIED_BINDING} was deleted or changed, and is not restored, because deleting it is how the verified list is revoked: to restore it, run \`${formatSetupCommand(name)}\``,
  )
  return writes.filter(({ object }) => object !== binding)
}

/** Plans the deletion of the list's objects after `replacements` was removed from the config. */
async function planRemoval(
  client: KubeClient,
  { name, webhooks }: ClusterConfig,
): Promise<Write[]> {
  const own = await listOwnObjects(client, { cluster: name })
  const list = own.filter(({ metadata }) => metadata.name === VERIFIED_ROLE)
  const second = own.filter(({ metadata }) => metadata.name.startsWith(SECOND_ROLE))
  const last = lastConfigurationName(webhooks?.baseName ?? DEFAULT_BASE_NAME)
  // The controller keeps its extra role while that webhook configuration exists, because its sync
  // needs the role to delete the configuration.
  const isNeeded = second.length > 0 && (await client.get(getWebhookCollection(MUTATING), last))
  return [...list, ...(isNeeded ? [] : second)].map((object) => ({ action: 'delete', object }))
}

/**
 * Dry-runs the role that has a wildcard before anything is changed, because admission policies
 * often deny such roles.
 */
export async function tryWildcardRole(client: KubeClient, writes: readonly Write[]): Promise<void> {
  const role = writes.find(
    ({ object }) => object.kind === 'ClusterRole' && object.metadata.name === SECOND_ROLE,
  )?.object
  if (role === undefined) return
  try {
    await client.apply(getCollection(role.kind), role, { force: true, dryRun: true })
  } catch (thrown) {
    if (!(thrown instanceof KubeStatusError && thrown.message.includes(WILDCARD_POLICY)))
      throw thrown
    throw badInput(
      `the cluster has GP-11 of an earlier release, which refuses the wildcard in ClusterRole ${SECOND_ROLE}: apply the output of \`countersign library good-practices\` again, with the options that you used before, and run this again`,
    )
  }
}
