import { findClusters, loadDeployment, onStderr } from '#cli/common/deployment.ts'
import { badInput } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { PLACEHOLDER_CLUSTER } from '#cli/common/placeholder.ts'
import { readFleetStatus } from '#cli/common/status/fleet.ts'
import { PLACEHOLDER_HASH } from '#cli/config/schema/cluster.ts'
import { readYaml } from '#cli/files/yaml.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { counted } from '#shared/numbers.ts'
import { readApplied } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { findGitOpsTool } from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { describeObject } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { describeLibraries, findLeftovers, removeLeftovers } from '#shared/tools/fleet/leftovers.ts'
import { describeManifest } from '#shared/tools/fleet/rbac/apply.ts'
import { removeWebhooks } from '#shared/tools/fleet/sync/sync.ts'
import { type CommonFlags, carryOut, noteFailure, type Plan } from '../carry-out.ts'
import { preview } from '../entries.ts'
import { listRemovals, removeEntry } from './entry.ts'

export interface RemoveFlags extends CommonFlags {
  configOnly?: true
}

interface Job {
  io: Io
  flags: RemoveFlags
  deployment: Deployment
  cluster: ClusterConfig
}

export async function removeClusters(
  io: Io,
  names: readonly string[],
  flags: RemoveFlags,
): Promise<ExitCode> {
  const { deployment } = await loadDeployment(flags.config, onStderr(io, 'clusters remove'))
  const clusters = findClusters(deployment.config, names, flags.config)
  const yaml = await readYaml(flags.config)
  const plans: Plan[] = []
  for (const cluster of clusters) {
    const { name, context = name } = cluster
    io.status?.(`${name} (${plans.length + 1} of ${clusters.length})`)
    const plan: Plan = { cluster: name, context, facts: [], changes: [], warnings: [] }
    await noteFailure(plan, async () => {
      // An entry that cannot be edited is found before anything is deleted.
      preview(yaml, listRemovals(yaml, name, PLACEHOLDER_HASH))
      const clean = flags.configOnly
        ? undefined
        : await planCleaning(plan, { io, flags, deployment, cluster })
      if (clean === undefined)
        plan.warnings.push(
          'if the cluster still has its webhooks, they block its Pods after the next deployment',
        )
      plan.changes.push(`remove it from ${flags.config}, and delete its saved tokens`)
      plan.apply = async () => {
        await clean?.()
        await removeEntry(io, plan, flags.config, cluster)
      }
    })
    plans.push(plan)
  }
  io.status?.('')
  if (plans.filter(({ error }) => error === undefined).length === deployment.config.clusters.length)
    plans
      .at(-1)
      ?.changes.push(`add the placeholder ${PLACEHOLDER_CLUSTER}, because a config needs a cluster`)
  return carryOut(io, plans, flags, {
    done: 'removed',
    ask: (count) => `Stop verifying images in ${count}, and delete all this?`,
    next: () =>
      'Next: deploy, so that the functions forget the removed clusters, or delete the deployment if none is left.',
  })
}

/** Adds to the plan what is ours in the cluster, and returns the step that deletes it. */
async function planCleaning(plan: Plan, job: Job): Promise<() => Promise<void>> {
  const { io, deployment, cluster } = job
  if (cluster.imageReview !== undefined)
    throw badInput(
      "its API server asks for image reviews, and would block Pods once the cluster is no longer in the deployed config: remove ImagePolicyWebhook from its AdmissionConfiguration, then imageReview from the cluster's entry",
    )
  const { client, applied } = await readCluster(job)
  const [managed] = applied.own.flatMap((each) => {
    const owner = findGitOpsTool(each)?.name
    return owner === undefined ? [] : [`${owner} manages ${describeObject(each)}`]
  })
  if (managed !== undefined)
    throw badInput(
      `${managed}, and would put it back: remove the webhooks from Git, wait until they are gone, and run this again`,
    )
  if (applied.own.length === 0) await refuseStatic(job)
  else if (isStaticCluster(cluster))
    throw badInput(
      'its config says that it has static webhooks, and its stored ones hide whether it does: delete the static files, the validating webhooks first, remove webhooks.flavour from the config, and run this again',
    )
  const others = listUrls(applied.all.filter((each) => !applied.own.includes(each))).map(
    (url) => url.cluster,
  )
  const leftovers = await findLeftovers(client, cluster, others, applied.all)
  plan.changes.push(
    ...applied.own.map((each) => `delete ${describeObject(each)}`),
    ...leftovers.objects.map((each) => `delete ${describeManifest(each)}`),
    ...(leftovers.reports === 0 ? [] : [`delete ${counted(leftovers.reports, 'report')}`]),
  )
  plan.warnings.push(...leftovers.kept, ...(await describeLibraries(client, formatKubectl(job))))

  const deleteWebhooks = async () => {
    const options = { hash: nodeHash, signal: io.signal }
    const { error } = await removeWebhooks(deployment, cluster, client, options)
    if (error !== undefined) throw badInput(error)
  }
  return async () => {
    await deleteWebhooks()
    await removeLeftovers(client, leftovers)
    // Until it lost its rights, a controller could restore them.
    if (cluster.controller?.sync) await deleteWebhooks()
  }
}

/** Names the cluster, because the current context may be another one. */
function formatKubectl({ flags: { kubeconfig }, cluster: { name, context = name } }: Job): string {
  const file = kubeconfig === undefined ? '' : ` --kubeconfig ${quoteForShell(kubeconfig)}`
  return `kubectl${file} --context ${quoteForShell(context)}`
}

async function readCluster({ io, flags, deployment, cluster }: Job) {
  try {
    const client = await connectCluster(cluster, io, flags)
    return { client, applied: await readApplied({ deployment, cluster, hash: nodeHash }, client) }
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    throw badInput(`${thrown.message}; if the cluster no longer exists, add --config-only`)
  }
}

/** Static webhooks are in no object, so only a dry-run Pod shows them. */
async function refuseStatic({ io, flags, deployment, cluster }: Job): Promise<void> {
  const { clusters } = await readFleetStatus(io, deployment, [cluster], flags)
  if (clusters[0]?.webhooks === 'static')
    throw badInput(
      'its API server has static webhooks, which would block Pods once the cluster is no longer in the deployed config: delete their files, the validating webhooks first, and run this again',
    )
  if (isStaticCluster(cluster) && clusters[0]?.webhooks !== 'missing')
    throw badInput(
      'its config says that it has static webhooks, and a dry-run Pod did not show whether they are gone: delete their files, the validating webhooks first, remove webhooks.flavour from the config, and run this again',
    )
}
