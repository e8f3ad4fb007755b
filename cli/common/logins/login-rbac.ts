import { badInput } from '#cli/common/errors.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import type { LoginName } from '#shared/deployment/logins.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import {
  type Account,
  createAccount,
  type Manifest,
  OWN_NAMESPACE,
  type Rights,
} from '#shared/tools/fleet/rbac/account.ts'
import { getApiRights } from '#shared/tools/fleet/rbac/api.ts'
import { getPullSecretRights } from '#shared/tools/fleet/rbac/pull-secrets.ts'
import {
  CONTROLLER_TASKS,
  type ControllerTask,
  getTaskRights,
} from '#shared/tools/fleet/rbac/tasks.ts'
import { explainForbiddenNamespace } from '#shared/tools/webhook/platforms.ts'

/** The logins of a cluster, by the word that flags and objects use for them. */
export const LOGINS = {
  controller: 'controller',
  events: 'events',
  api: 'api',
  'pull-secrets': 'pullSecrets',
} as const satisfies Record<string, LoginName>

export type LoginWord = keyof typeof LOGINS

export interface LoginRbacOptions {
  /** All of the deployment. */
  policies: readonly CompiledPolicy[]
  /** Of the controller. Defaults to those in the config. */
  tasks?: readonly ControllerTask[] | undefined
  /** Of the roles and the account. Defaults to `getAccountName`. */
  name?: string | undefined
  subject?: Account['subject'] | undefined
  testNamespace: string
}

export function getAccountName(login: LoginWord): string {
  return `countersign-${login}`
}

/** The objects of one login at a cluster, and notes on its rights. Throws `AdmissionError`. */
export function createLoginRbac(
  config: Config,
  cluster: ClusterConfig,
  login: LoginWord,
  options: LoginRbacOptions,
): { objects: Manifest[]; notes: string[] } {
  const { name = getAccountName(login) } = options
  // Roles of another name are for somebody else, such as a CI job.
  const own = name === getAccountName(login) ? cluster[LOGINS[login]] : undefined
  const subject: Account['subject'] =
    options.subject ??
    (own && 'eks' in own && own.eks
      ? { kind: 'Group', name }
      : { kind: 'ServiceAccount', namespace: OWN_NAMESPACE, name })
  const hasToken = own === undefined || own.tokenEnv !== undefined
  const { grants, notes } = getRights(config, cluster, login, options)
  const objects = createAccount({ name, cluster: cluster.name, subject, hasToken }, grants)
  for (const { kind, metadata } of objects) {
    const why =
      metadata.namespace && explainForbiddenNamespace(cluster.platform, metadata.namespace)
    if (why)
      throw badInput(`${kind} ${metadata.namespace}/${metadata.name} cannot be created: ${why}`)
  }
  return { objects, notes }
}

function getRights(
  config: Config,
  cluster: ClusterConfig,
  login: LoginWord,
  options: LoginRbacOptions,
): Rights {
  const { name, controller, pullSecrets, webhooks = {}, policies: keys } = cluster
  const policies = options.policies.filter((each) => keys?.includes(policyKey(each)) ?? true)
  if (login === 'api') return getApiRights(policies)
  if (login === 'pull-secrets') {
    if (pullSecrets !== undefined) return getPullSecretRights(pullSecrets)
    throw badInput(`cluster ${name} has no pullSecrets: list its namespaces there first`)
  }
  const tasks =
    login === 'events'
      ? [login]
      : (options.tasks ?? CONTROLLER_TASKS.filter((task) => controller?.[task]))
  if (tasks.length === 0)
    throw badInput(`cluster ${name} has no controller: name the tasks with --for`)
  if (tasks.some((task) => task === 'replacements') && cluster.replacements === undefined)
    throw badInput(
      `cluster ${name} has no verified list to refresh: set replacements in its entry first`,
    )
  return getTaskRights({
    tasks,
    policies,
    webhooks,
    hasList: cluster.replacements !== undefined,
    hasMap: cluster.replacements?.tags === true,
    testNamespace: options.testNamespace,
    sinkReports: !config.events?.sinks.some((sink) => 'reports' in sink && sink.reports === 'none'),
  })
}
