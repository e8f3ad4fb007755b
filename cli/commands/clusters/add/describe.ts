import { getCaFileName } from '#cli/common/kubeconfig/cluster-ca.ts'
import { getTokenFile } from '#cli/common/logins/token-files.ts'
import { lacksToken } from '#cli/config/schema/cluster.ts'
import { API_SERVER, getRejection } from '#cli/config/schema/values.ts'
import type { KubeClient } from '#shared/cluster/kube-client.ts'
import { matchesLabels, NAMESPACE_NAME_LABEL } from '#shared/policy/selector.ts'
import { findControllerNamespaces } from '#shared/tools/fleet/admission-controllers.ts'
import { findPluginNamespaces } from '#shared/tools/fleet/recognize.ts'
import { grouped } from '#shared/tools/grouped.ts'
import { PLATFORMS, type PlatformName } from '#shared/tools/webhook/platforms.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'
import type { Plan } from '../carry-out.ts'
import type { Entry } from '../entries.ts'
import { excludeNamespaces } from './entry.ts'
import { ifForbidden } from './inspect.ts'
import { getContext, type Selected } from './select.ts'
import type { AddFlags } from './types.ts'

// Turns what a cluster shows into keys of its entry, and says each in the plan.

/** From this version on, match conditions can have all list functions, such as `sort` and `flatten`. */
const LIST_FUNCTIONS_MINOR = 35

/** The keys that say which cluster this is. A value that the user has set stays, with a warning. */
export function describeCluster(
  plan: Plan,
  { name, found, others, needsContext }: Selected,
  entry: Entry | undefined,
  flags: AddFlags,
): Partial<Entry> {
  const { context, server, ca, platform, kubernetes, eks } = found
  plan.facts.push(...(platform ? [PLATFORMS[platform].title] : []), `Kubernetes ${kubernetes}`)
  if (kubernetes !== entry?.kubernetes) plan.warnings.push(...warnOfOldVersion(kubernetes))
  if (others.length > 0) plan.facts.push(`the same cluster as ${others.join(', ')}`)
  const hasAddress = entry?.server === undefined && getRejection(API_SERVER, server) === undefined
  const keys = {
    ...(needsContext && context !== (entry ? getContext(entry) : name) && { context }),
    ...(platform && entry?.platform === undefined && { platform }),
    ...(kubernetes !== entry?.kubernetes && { kubernetes }),
    ...(hasAddress && { server, ...(ca && { caFile: getCaFileName(name) }) }),
    ...(eks && entry?.eks === undefined && { eks }),
  }
  const saving = `save its token to ${getTokenFile(flags.config, name)}`
  if (entry === undefined)
    plan.changes.push(`add it to ${flags.config}, with server ${server}`, saving)
  else {
    if (lacksToken(entry.tokens)) plan.changes.push('give it a token, since it has none', saving)
    for (const [key, value] of Object.entries(keys))
      plan.changes.push(
        `set ${key} to ${typeof value === 'string' ? value : JSON.stringify(value)}`,
      )
    if (
      keys.platform &&
      PLATFORMS[keys.platform].exclusion &&
      entry.webhooks?.safeSelectors !== false
    )
      plan.changes.push(
        `stop covering the namespaces of ${PLATFORMS[keys.platform].title} itself, from the next sync on`,
      )
    if (platform && entry.platform && entry.platform !== platform)
      plan.warnings.push(
        `the config has platform ${entry.platform}, but the cluster looks like ${platform}`,
      )
    if (entry.server !== undefined && entry.server !== server)
      plan.warnings.push(
        `the config has server ${entry.server}, but the context has ${server}: to use the context's server, delete server and caFile from the cluster's entry`,
      )
    if (!needsContext && context !== getContext(entry))
      plan.warnings.push(
        `the config names context ${getContext(entry)}, which the other commands will use: rename your context, or name it with --context`,
      )
  }
  if (!found.mayWriteWebhooks && entry?.webhooks?.flavour !== 'static')
    plan.warnings.push(
      `context ${context} may not create webhook configurations, so sync cannot use it`,
    )
  return keys
}

/** A namespace whose Pods should not wait for the functions. */
interface Needed {
  namespace: string
  /** False if other workloads may run there, so that the user has to decide. */
  isCertain: boolean
  /** What the plan says if the namespace is excluded, and if it is not. */
  change: string
  warning: string
}

/**
 * Leaves the namespaces of plugins and of other admission controllers out of a new cluster's
 * webhooks. An existing cluster keeps its coverage.
 */
export async function describeExclusions(
  plan: Plan,
  { found }: Selected,
  settings: Partial<Entry>,
  excludes: boolean,
): Promise<Partial<Entry>> {
  const { webhooks, platform = found.platform } = settings
  const all = [
    ...(await listPlugins(plan, found.client, platform)),
    ...(await listControllers(plan, found.client, platform)),
  ]
  const byName = {
    matchExpressions:
      webhooks?.namespaceSelector?.matchExpressions.filter(
        ({ key }) => key === NAMESPACE_NAME_LABEL,
      ) ?? [],
  }
  const covered = all.filter(({ namespace }) =>
    matchesLabels(byName, { [NAMESPACE_NAME_LABEL]: namespace }),
  )
  const excluded: string[] = []
  for (const [namespace, same] of grouped(covered, (each) => each.namespace)) {
    const certain = same.find(({ isCertain }) => excludes && isCertain)
    if (certain === undefined) plan.warnings.push(...same.map(({ warning }) => warning))
    else {
      plan.changes.push(certain.change)
      excluded.push(namespace)
    }
  }
  return excluded.length === 0 ? {} : { webhooks: excludeNamespaces(webhooks, excluded) }
}

async function listPlugins(plan: Plan, client: KubeClient, platform?: PlatformName) {
  const all = await findPluginNamespaces(client, platform).catch(ifForbidden)
  if (all === undefined)
    plan.warnings.push(
      'the login may not list workloads, so network, DNS and storage plugins could not be detected',
    )
  return (all ?? []).map(({ namespace, plugin, isWellKnown }): Needed => {
    const what = `namespace ${namespace} (${plugin})`
    return {
      namespace,
      isCertain: isWellKnown,
      change: `exclude ${what}, which the cluster needs in order to start`,
      warning: `the webhooks cover ${what}: if the cluster needs it in order to start, exclude it in webhooks.namespaceSelector`,
    }
  })
}

async function listControllers(plan: Plan, client: KubeClient, platform?: PlatformName) {
  const all = await findControllerNamespaces(client, platform).catch(ifForbidden)
  if (all === undefined)
    plan.warnings.push(
      'the login may not list webhook configurations, so other admission controllers could not be detected',
    )
  return (all ?? []).map(({ namespace, webhook, isOwn }): Needed => {
    const what = `namespace ${namespace}, whose webhook ${webhook} fails closed`
    const why = "that controller and Countersign can block each other's Pods"
    return {
      namespace,
      isCertain: isOwn,
      change: `exclude ${what}, since ${why}`,
      warning: `the webhooks cover ${what}, so ${why}: if nothing else runs there, exclude it in webhooks.namespaceSelector`,
    }
  })
}

/** Says what Countersign cannot do on an older Kubernetes. Throws for a version that it does not support at all. */
export function warnOfOldVersion(kubernetes: string): string[] {
  if ((parseMinor(kubernetes) ?? LIST_FUNCTIONS_MINOR) >= LIST_FUNCTIONS_MINOR) return []
  return [
    `Kubernetes ${kubernetes} cannot load static webhooks, and lacks newer CEL functions: a match condition or a validation that uses one needs the functions, also during an outage (docs/reference/limits.md#kubernetes-versions)`,
  ]
}
