import { type KubeClient, KubeStatusError } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import type { Deployment } from '../../../deployment/deployment.ts'
import { AdmissionError } from '../../../errors.ts'
import { getName, objectAt, stringAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { readApplied } from '../inspect/cluster/applied.ts'
import { findGitOpsTool, findGitOpsToolOfAny } from '../inspect/cluster/gitops-tool.ts'
import { readLastApplied } from '../inspect/cluster/last-applied.ts'
import { giveFields, isOwnedBySync, listHolders } from '../inspect/cluster/managed-fields.ts'
import {
  describeObject,
  getCollection,
  getContent,
  getKind,
  getWebhooks,
  isSameContent,
} from '../inspect/cluster/objects.ts'
import { isStaticCluster } from '../inspect/static-webhooks.ts'
import { describeTransfer, getPreconditions, patchMetadata } from './ownership.ts'
import { describeApplied, runSteps } from './run.ts'
import type { ClusterRun, RemovalOptions, SyncResult } from './types.ts'
import { ifChanged } from './writer.ts'

const GUIDE = 'docs/guides/gitops.md#webhooks-from-git'

/** What stands in the way of handing one object over, or else the write that does it, if one is needed. */
type Step = { obstacle: string } | { write?: () => Promise<unknown> }

/**
 * Gives up the ownership of one cluster's objects, so that the GitOps tool that applies them can
 * also remove their webhooks. It changes nothing that admission reads, and writes nothing unless all
 * objects pass. It reports failures and never throws.
 */
export function handOver(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: RemovalOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (mask, progress) => {
    const run = { ...options, mask, deployment, cluster, client }
    refuseByConfig(cluster)
    const applied = await readApplied(run, client, mask)
    progress.add({ ...describeApplied(applied), ownership: [] })
    const { own } = applied
    if (own.length === 0)
      throw refusal('the cluster has no webhooks: let Argo CD or Flux apply them, and do not sync')
    const steps = await Promise.all(
      own.map(async (stored) => ({ stored, ...(await planStep(run, stored)) })),
    )
    const obstacles = steps.flatMap((step) => ('obstacle' in step ? step.obstacle : []))
    if (obstacles.length > 0) throw refusal(`${obstacles.join('; ')}. ${adviseApplying(run, own)}`)
    const isDryRun = (options.mode ?? 'apply') !== 'apply'
    for (const step of steps) {
      if (!('write' in step)) continue
      if (!isDryRun) await step.write?.()
      const { ownership = [] } = progress.result
      progress.add({ ownership: [...ownership, describeTransfer('hand-over', step.stored)] })
    }
    if (progress.result.ownership?.length === 0) return 'unchanged'
    return isDryRun ? 'drift' : 'synced'
  })
}

function refuseByConfig(cluster: ClusterConfig): void {
  if (isStaticCluster(cluster))
    throw refusal('the config says that the cluster has static webhooks, which no tool applies')
  if (cluster.controller?.sync)
    throw refusal(
      "the cluster's controller syncs the webhooks too: remove clusters[].controller.sync from the config, deploy, and run this again",
    )
}

async function planStep({ client, cluster }: ClusterRun, stored: JsonObject): Promise<Step> {
  const object = describeObject(stored)
  const tool = findGitOpsTool(stored)
  const applies = tool?.entries.find((entry) => entry.operation === 'Apply')
  const entry = applies ?? tool?.entries[0]
  if (tool === undefined || entry === undefined)
    return { obstacle: `neither Argo CD nor Flux has applied ${object}` }
  const lacking = (before: JsonObject, left: JsonObject): Step | undefined => {
    const parts = listLostParts(before, left)
    if (parts.length === 0) return undefined
    return { obstacle: `${tool.name} has not applied ${parts.join(', ')} of ${object}` }
  }

  if (applies === undefined) {
    // A client-side apply owns only what it changes, and removes what its last-applied annotation
    // lists. So that annotation tells what Git has, and the fields are moved instead of given up.
    if (tool.kind === 'HelmRelease')
      return {
        obstacle: `Helm's client-side apply does not record what it has applied to ${object}, so the HelmRelease needs serverSideApply`,
      }
    const last = readLastApplied(stored)
    if (getName(last) !== getName(stored))
      return { obstacle: `${tool.name} has left no record of what it has applied to ${object}` }
    const expected = { platform: cluster.platform }
    const unapplied = lacking(getContent(stored, expected), getContent(last, expected))
    if (unapplied) return unapplied
    if (!isOwnedBySync(stored)) return {}
    const managedFields = giveFields(stored, entry)
    const move = (dryRun: boolean) =>
      patchMetadata(client, stored, { managedFields }, dryRun).catch(ifChanged(stored))
    // A missing right must show before the first object is written.
    await move(true)
    return { write: () => move(false) }
  }

  // The dry run also passes if a third field manager keeps a webhook, which the tool could not remove.
  const holders = listHolders(stored, applies)
  if (holders.length > 0)
    return { obstacle: `${holders.join(', ')} has also written webhooks of ${object}` }
  const left = await applyName(client, stored, true).catch((thrown: unknown) => {
    if (thrown instanceof KubeStatusError && thrown.status === 422) return undefined
    throw thrown
  })
  if (left === undefined) return { obstacle: `${tool.name} has not applied all of ${object}` }
  const write = () => applyName(client, stored, false)
  return lacking(stored, left) ?? (isOwnedBySync(stored) ? { write } : {})
}

/**
 * An apply with nothing but the name deletes every field that only a sync owns. With the same
 * preconditions, the write has the result of the dry run, or fails.
 */
function applyName(client: KubeClient, stored: JsonObject, dryRun: boolean): Promise<JsonObject> {
  const kind = getKind(stored)
  const collection = getCollection(kind)
  const metadata = { name: getName(stored), ...getPreconditions(stored) }
  const object = { apiVersion: collection.apiVersion, kind, metadata }
  return client.apply(collection, object, { dryRun }).catch(ifChanged(stored))
}

/** Names the parts of an object that `left` lacks, or has with other values. */
function listLostParts(object: JsonObject, left: JsonObject): string[] {
  const kept = getWebhooks(left)
  const webhooks = getWebhooks(object)
    .filter((webhook) => !kept.some((each) => isJsonEqual(each, webhook)))
    .map((webhook) => `the webhook ${stringAt(webhook, 'name')}`)
  const getMetadata = (each: JsonObject) => ({
    metadata: objectAt(getContent(each, {}), 'metadata'),
  })
  return [
    ...webhooks,
    ...(isJsonEqual(objectAt(object, 'spec'), objectAt(left, 'spec')) ? [] : ['the spec']),
    ...(isSameContent(getMetadata(object), getMetadata(left)) ? [] : ['the labels or annotations']),
  ]
}

/**
 * A tool that sees no difference does not apply. Taking the objects back removes its marks, so that
 * it does, and deletes the entries that Git has dropped.
 */
function adviseApplying({ cluster: { name } }: ClusterRun, own: readonly JsonObject[]): string {
  const tool = findGitOpsToolOfAny(own)?.name
  const commit = `Commit the webhooks with a placeholder for the token (${GUIDE}), let ${tool ?? 'your tool'} apply them, and run this again`
  if (tool === undefined) return commit
  return `${commit}. If Git has those files already, run \`countersign sync --cluster ${name} --take-back\`, let ${tool} apply them once more, and run this again`
}

function refusal(reason: string): AdmissionError {
  return new AdmissionError('CLUSTER_REFUSED', `nothing was handed over, because ${reason}`)
}
