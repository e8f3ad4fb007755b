import pLimit from 'p-limit'
import { CommandError } from '#cli/common/errors.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { getTokenId } from '#shared/deployment/trusted.ts'
import type { Sample } from '#shared/tools/fleet/inspect/check/sample.ts'
import { listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { listDenyingWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { selectForPods } from '#shared/tools/fleet/inspect/dry-run/namespaces.ts'
import { isTooOld } from '#shared/tools/fleet/inspect/functions/version.ts'
import { toTokenHash } from '#shared/tools/fleet/inspect/wanted.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { Job } from '../job.ts'
import type { Rollout, Version } from '../rollout.ts'
import { askAboutPod, PODS_AT_ONCE } from './ask-pod.ts'
import type { ReadCluster } from './clusters.ts'
import { type Described, listClusterNames } from './description.ts'
import { askVersion, countFailures, type Reply } from './sample.ts'

/** What the serving version has said before anything was changed. */
export interface Serving extends Described {
  version: Version
  reply: Reply
  /** Its verdicts may not mean what those of this release mean. */
  isTooOld: boolean
  /** By cluster: why this machine cannot ask the version about it. */
  obstacles: ReadonlyMap<string, string>
  /** The registries that the serving version cannot reach. */
  unreachableRegistries: ReadonlySet<string>
  /**
   * The clusters that the version can be asked about. Their samples still include the Pods of
   * unreachable registries.
   */
  asked: readonly ReadCluster[]
}

/** These errors mean that a registry did not answer, so each further Pod would wait for it too. */
const NO_ANSWER = ['DEADLINE_EXCEEDED', 'REGISTRY_UNREACHABLE']

/** How many Pods must get no answer from a registry before it counts as down. */
const TRIES_OF_A_REGISTRY = 2

/** Asks the serving version. It also returns the clusters, with the samples that it was asked about. */
export async function askServing(
  { io }: Job,
  rollout: Rollout,
  version: Version,
  read: readonly ReadCluster[],
): Promise<{ serving: Serving; clusters: ReadCluster[] }> {
  const obstacles = new Map<string, string>()
  await pLimit(PODS_AT_ONCE).map(read, async ({ subject: { cluster } }) => {
    const obstacle = await rollout.findObstacle?.(cluster)
    if (obstacle === undefined) return
    obstacles.set(cluster.name, obstacle)
    io.err(
      `note: the check cannot call the serving version for cluster ${cluster.name}: ${obstacle}\n`,
    )
  })
  const canAsk = ({ subject }: ReadCluster) => !obstacles.has(subject.cluster.name)
  const unreachableRegistries = await findUnreachableRegistries(version, read.filter(canAsk))
  const clusters = read.map((each) => ({
    ...each,
    sample: without(each.sample, unreachableRegistries),
  }))
  let reply = await askVersion(version, clusters.filter(canAsk))
  if (countFailures(reply) > 0) {
    // Any failure of the serving version excuses the same failure in the new version. So it is
    // asked again, to keep a transient failure from hiding a real fault.
    const again = await askVersion(version, clusters.filter(canAsk))
    if (countFailures(again) < countFailures(reply)) reply = again
  }
  const { trusted, descriptions, description, snapshot } = reply.state === 'answered' ? reply : {}
  const hasOldCode = descriptions?.some(isTooOld) ?? false
  if (hasOldCode)
    io.err(
      'note: the serving version is too old to be compared, so the check assumes that it admits every workload\n',
    )
  if (reply.state === 'down') io.err(`warning: the serving version fails: ${reply.reason}\n`)
  for (const registry of unreachableRegistries)
    io.err(
      `warning, not caused by this deployment: registry ${registry} does not answer the functions, so its images are not checked\n`,
    )
  const described = {
    ...(trusted && { trusted }),
    ...(descriptions && { descriptions }),
    ...(description && { description }),
    ...(snapshot && { snapshot }),
  }
  return {
    serving: {
      version,
      reply,
      isTooOld: hasOldCode,
      obstacles,
      unreachableRegistries,
      asked: read.filter(canAsk),
      ...described,
    },
    clusters,
  }
}

/**
 * Throws if the serving version or a registry was down when the check began and is up again,
 * because part of the check was skipped for it. `isLenient` means that the deployment cannot deny
 * more than before, and then registries are ignored.
 */
export async function confirmOutages(serving: Serving, isLenient: boolean): Promise<void> {
  const { version, reply, asked, unreachableRegistries } = serving
  const refuse = (what: string) =>
    new CommandError(
      `${what} was down when the check began, so part of the comparison was skipped. It answers again now, so deploy again for a full check`,
    )
  if (reply.state === 'down' && (await askVersion(version, asked)).state !== 'down')
    throw refuse('the serving version')
  if (isLenient || unreachableRegistries.size === 0) return
  const still = await findUnreachableRegistries(version, asked)
  const [back] = [...unreachableRegistries].filter((registry) => !still.has(registry))
  if (back !== undefined) throw refuse(`registry ${back}`)
}

/**
 * Finds the registries that do not answer the version, so that the check can skip their Pods.
 * Otherwise an urgent deployment would wait for one timeout for each Pod.
 */
async function findUnreachableRegistries(version: Version, clusters: readonly ReadCluster[]) {
  const pods = clusters.flatMap(({ subject, sample }) =>
    sample.groups.flatMap(({ registry, pods }) =>
      pods.map((pod) => ({ registry, pod, cluster: subject.cluster })),
    ),
  )
  const byRegistry = grouped(pods, ({ registry }) => registry)
  byRegistry.delete('')
  const found = await pLimit(PODS_AT_ONCE).map(byRegistry, async ([registry, same]) => {
    for (let tries = 0; tries < TRIES_OF_A_REGISTRY; tries++) {
      const { cluster, pod } = same[tries] ?? same[0]
      const { denying } = await askAboutPod(version, cluster, pod)
      if (!denying.some(({ code = '', host }) => NO_ANSWER.includes(code) && host === registry))
        return []
    }
    return registry
  })
  return new Set(found.flat())
}

function without(sample: Sample, registries: ReadonlySet<string>): Sample {
  return { ...sample, groups: sample.groups.filter(({ registry }) => !registries.has(registry)) }
}

/** Whether the serving version accepts a token, given as its SHA-256 hex. Undefined if it cannot say. */
export function acceptsToken({ trusted }: Described, cluster: string, token: string) {
  const id = getTokenId(cluster, token, nodeHash)
  return trusted?.some((each) => each.id === id)
}

export function listAppliedTokens({ applied = [] }: Pick<ReadCluster, 'applied'>): string[] {
  const tokens = new Set(listUrls(applied).map(({ token }) => token))
  return [...tokens].map((token) => toTokenHash(token, nodeHash))
}

/**
 * Returns how a cluster's Pods are admitted today:
 * - `answered`: the serving version decides.
 * - `ignored`: the call to the functions fails, and the webhooks fail open.
 * - `none`: the cluster does not call, or its calls fail and it already denies the Pods.
 */
export function getAdmission(
  serving: Serving | undefined,
  read: ReadCluster,
): 'answered' | 'ignored' | 'none' {
  if (read.isPlaceholder) return 'none'
  const { name } = read.subject.cluster
  const tokens = listAppliedTokens(read)
  const isAnswered =
    serving !== undefined &&
    serving.reply.state !== 'down' &&
    (listClusterNames(serving)?.includes(name) ?? true) &&
    (tokens.length === 0 || tokens.some((each) => acceptsToken(serving, name, each) !== false))
  if (isAnswered) return 'answered'
  const webhooks = selectForPods(listDenyingWebhooks(read.applied ?? []))
  const failsOpen = webhooks.every(({ failurePolicy }) => failurePolicy === 'Ignore')
  return webhooks.length > 0 && failsOpen ? 'ignored' : 'none'
}
