import pLimit from 'p-limit'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { isInRange, parseRange } from '#functions/middleware/address.ts'
import type { KubeClient } from '#shared/cluster/kube-client.ts'
import { findCluster } from '#shared/deployment/changes.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { DescribedCluster } from '#shared/deployment/description.ts'
import { findGitOpsToolOfAny } from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { listAdmissionObjects, listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { adviseToken } from '#shared/tools/fleet/inspect/gitops-problems.ts'
import { adviseRemoval, isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { toTokenHash } from '#shared/tools/fleet/inspect/wanted.ts'
import type { Job } from '../job.ts'
import { CLUSTERS_READ_AT_ONCE, isPlaceholder, type ReadCluster, tryCluster } from './clusters.ts'
import { listClusterNames } from './description.ts'
import type { Fault } from './faults.ts'
import { acceptsToken, listAppliedTokens, type Serving } from './serving.ts'
import { hasStaticWebhooks, usesImagePolicyWebhook } from './static-callers.ts'

type Found = Omit<Fault, 'cluster'>

/** Finds the clusters that can call the serving version, and that the new one would refuse. */
export async function compareCallers(
  job: Job,
  deployment: Deployment,
  clusters: readonly ReadCluster[],
  serving: Serving,
): Promise<Fault[]> {
  const limit = pLimit(CLUSTERS_READ_AT_ONCE)
  const inCluster = async (cluster: string, find: () => Promise<Found[]>) =>
    (await limit(find)).map((found) => ({ ...found, cluster }))
  const kept = clusters.map(({ subject }) => subject.cluster.name)
  const known = listClusterNames(serving)
  const dropped = known?.filter((name) => !kept.includes(name)) ?? []
  const found = await Promise.all([
    ...clusters
      .filter((read) => !read.isPlaceholder && (known?.includes(read.subject.cluster.name) ?? true))
      .map((read) =>
        inCluster(read.subject.cluster.name, () => checkKeptCluster(job, read, serving)),
      ),
    ...dropped.map((name) =>
      inCluster(name, () => checkRemovedCluster(job, deployment, name, serving)),
    ),
  ])
  const message =
    'the serving version does not report its clusters, so the check cannot notice if you have removed a cluster from the config'
  return [...found.flat(), ...(known === undefined ? [{ kind: 'note' as const, message }] : [])]
}

const ROTATE = 'docs/guides/rotating.md#cluster-tokens'

async function checkKeptCluster(job: Job, read: ReadCluster, serving: Serving): Promise<Found[]> {
  const { cluster } = read.subject
  const old = findCluster(serving.description, cluster.name)
  const isReviewed =
    (old === undefined || old.imageReview !== undefined) && cluster.imageReview !== undefined
  const hasWebhooks = (read.applied ?? []).flatMap(getWebhooks).length > 0
  const conditions = old ? listNewConditions(old, cluster) : []
  const { isAnyRemoved, isAnyKept } = compareTokens(read, serving)
  const byConfig = isAnyKept
    ? conditions
    : ["removes all of this cluster's current tokens", ...conditions]
  const found = findRefusedToken(read, serving)
  if (old?.imageReview && cluster.imageReview === undefined)
    found.push(
      ...(await checkImageReviews(job, cluster, 'no longer has `imageReview` for this cluster')),
    )
  if (
    cluster.bearer &&
    conditions.length === 0 &&
    old?.bearer?.some((each) => !cluster.bearer?.includes(each))
  ) {
    const message =
      "the config removes one of this cluster's bearer tokens. Make sure that every API server has the remaining one"
    found.push({ kind: 'note', message })
  }
  if (!isAnyRemoved && conditions.length === 0) return found
  if (read.applied === undefined) {
    const what =
      byConfig[0] ?? `${serving.trusted ? 'removes' : 'may remove'} one of this cluster's tokens`
    const message = `the config ${what}, and the cluster's webhooks could not be read: ${read.unreadWebhooks}`
    return [...found, { kind: byConfig.length > 0 ? 'caller' : 'unknown', message }]
  }
  const isStatic =
    isStaticCluster(cluster) || (!hasWebhooks && (await mayHaveStaticWebhooks(job, read)))
  if (!isStatic && !isReviewed)
    return [...found, ...(hasWebhooks ? conditions.map(describeCondition) : [])]
  const files = isStatic ? 'static webhooks' : 'the kubeconfig of ImagePolicyWebhook'
  if (byConfig.length > 0) return [...found, ...byConfig.map(describeCondition)]
  const message = `the config removes one of this cluster's tokens, and the check cannot read ${files}. Make sure that every API server has the remaining one`
  return [...found, { kind: 'note', message }]
}

async function mayHaveStaticWebhooks(job: Job, { subject, client }: ReadCluster) {
  if (client === undefined) return true
  return hasStaticWebhooks(subject, client).catch(() => !job.io.signal.aborted)
}

function describeCondition(what: string): Found {
  return {
    kind: 'caller',
    message: `the config ${what}, so the new version may lock the cluster out. The check cannot read how the cluster's API servers are configured. To replace a token or a certificate, list the old one beside the new one until every API server has changed (${ROTATE})`,
  }
}

/**
 * Finds tokens in the applied webhooks that the new config does not list. If the serving version
 * refuses them too, the fault is not caused by this deployment.
 */
function findRefusedToken(read: ReadCluster, serving: Serving): Found[] {
  const { name, tokens } = read.subject.cluster
  const refused = listAppliedTokens(read).filter((token) => !tokens.includes(token))
  if (refused.length === 0) return []
  if (refused.every((token) => acceptsToken(serving, name, token) === false)) {
    const sync = `countersign sync --cluster ${name}`
    const tool = findGitOpsToolOfAny(read.applied ?? [])
    const ofStored = tool ? adviseToken(tool) : `run \`${sync}\``
    const fix = isStaticCluster(read.subject.cluster) ? adviseRemoval(sync) : ofStored
    const message = `its webhooks have a token that neither version accepts: ${fix}`
    return [{ kind: 'earlier', message }]
  }
  const message = `its webhooks call with a token that the config no longer lists, so the new version would lock the cluster out. Put the hash ${refused.join(' and ')} back into clusters[].tokens, or rotate the token (${ROTATE})`
  return [{ kind: 'caller', message }]
}

function compareTokens({ subject }: ReadCluster, serving: Serving) {
  const { name, tokens } = subject.cluster
  // The serving version does not report its tokens, so the new config may be removing one. That
  // does not matter if the version is down, because it then accepts none.
  if (serving.descriptions === undefined)
    return { isAnyRemoved: serving.reply.state !== 'down', isAnyKept: true }
  const isAnyRemoved = serving.descriptions
    .flatMap((each) => findCluster(each, name)?.tokens ?? [])
    .some((token) => !tokens.includes(token))
  return { isAnyRemoved, isAnyKept: tokens.some((token) => acceptsToken(serving, name, token)) }
}

/**
 * Lists what the new config requires of callers that the old one did not, such as a new client
 * certificate. The check cannot read an API server's own setup to see whether it complies.
 */
function listNewConditions(old: DescribedCluster, next: ClusterConfig): string[] {
  const isReplaced = (before?: readonly string[], after?: readonly string[]) =>
    after !== undefined && !before?.some((each) => after.includes(each))
  const hasEnded = ({ notAfter }: { notAfter?: string }) =>
    notAfter !== undefined && Date.parse(notAfter) <= Date.now()
  return [
    isReplaced(old.bearer, next.bearer) && 'requires a new bearer token',
    (isReplaced(old.mtls?.fingerprints, next.mtls?.fingerprints) ||
      isReplaced(old.mtls?.subjects, next.mtls?.subjects)) &&
      'requires a new client certificate',
    next.cidrs !== undefined &&
      !covers(next.cidrs, old.cidrs) &&
      'allows fewer addresses in `cidrs`',
    hasEnded(next) && !hasEnded(old) && 'has a `notAfter` that has passed',
  ].filter((each) => typeof each === 'string')
}

function covers(after: readonly string[], before: readonly string[] | undefined): boolean {
  const parse = (texts: readonly string[]) => texts.flatMap((text) => parseRange(text) ?? [])
  return parse(before ?? ['0.0.0.0/0']).every(({ network, bits }) =>
    parse(after).some((range) => range.bits <= bits && isInRange(network, range)),
  )
}

/** A cluster that the config has dropped or renamed must have stopped calling. */
async function checkRemovedCluster(
  job: Job,
  deployment: Deployment,
  name: string,
  serving: Serving,
): Promise<Found[]> {
  const old = findCluster(serving.description, name)
  const cluster = { name, tokens: [], timeouts: {}, ...(old?.context && { context: old.context }) }
  if (await isPlaceholder(job, cluster)) return []
  const findCaller = async (client: KubeClient) => {
    const hasWebhooks = listUrls(await listAdmissionObjects(client)).some(
      (url) =>
        url.cluster === name && acceptsToken(serving, name, toTokenHash(url.token, nodeHash)),
    )
    if (hasWebhooks) return 'its webhooks still call'
    const isStatic = await hasStaticWebhooks({ deployment, cluster, hash: nodeHash }, client)
    return isStatic ? 'its static webhooks still call' : undefined
  }
  const read = await tryCluster(job, cluster, findCaller)
  const lacking = 'the config no longer has this cluster'
  if ('reason' in read) {
    const message = `${lacking}, and the check could not find out whether the cluster still calls the functions: ${read.reason}. If you removed it by mistake, put its entry back`
    return [{ kind: 'unknown', message }]
  }
  if (read.result === undefined)
    return old?.imageReview ? checkImageReviews(job, cluster, 'no longer has this cluster') : []
  const message = `${lacking}, but ${read.result} the functions, and those calls would fail. Put its entry back, and then remove the cluster with \`countersign clusters remove ${name}\` (docs/guides/leaving.md)`
  return [{ kind: 'caller', message }]
}

async function checkImageReviews(
  job: Job,
  cluster: Pick<ClusterConfig, 'name' | 'context'>,
  what: string,
): Promise<Found[]> {
  const read = await usesImagePolicyWebhook(job, cluster)
  if ('reason' in read) {
    const message = `the config ${what}, and its API server may still ask for image reviews: ${read.reason}`
    return [{ kind: 'unknown', message }]
  }
  const message = `the config ${what}, but its API server still has the plugin ImagePolicyWebhook, which would deny every Pod. Turn the plugin off first`
  return read.result ? [{ kind: 'caller', message }] : []
}
