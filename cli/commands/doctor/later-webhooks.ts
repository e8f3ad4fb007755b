import { readClusterBriefly } from '#cli/common/brief-read.ts'
import type { Io } from '#cli/common/io.ts'
import { type Diagnosis, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { AdmissionError } from '#shared/errors.ts'
import {
  describeUntested,
  listLaterWebhooks,
  noteLaterWebhooks,
  noteListBlockedByLaterWebhooks,
} from '#shared/tools/fleet/inspect/dry-run/later-webhooks.ts'
import { listNamespaces } from '#shared/tools/fleet/inspect/dry-run/namespaces.ts'
import { lastConfigurationName } from '#shared/tools/webhook/names.ts'
import { findNotListed } from '#shared/tools/webhook/verified-list/conditions.ts'
import type { ProbeTarget } from './types.ts'

const CHECK = 'other webhooks'

/**
 * Reports third-party webhooks that run after ours has pinned the images. It calls the cluster only
 * if the token was read from there.
 */
export async function checkLaterWebhooks(
  io: Io,
  options: { kubeconfig?: string },
  target: ProbeTarget,
  image: string | undefined,
): Promise<Diagnosis[]> {
  return [...checkIsLast(target), ...(await checkRewrites(io, options, target, image))]
}

/** Warns of Pod webhooks that run after pinning, if Pods on the verified list skip mutate. */
export function checkIsLast({
  cluster,
  stored,
  applied,
}: Pick<ProbeTarget, 'cluster' | 'stored' | 'applied'>): Diagnosis[] {
  const skips = applied?.needed.some(
    ({ phase, webhook }) => phase === 'mutate' && findNotListed(webhook),
  )
  const name = lastConfigurationName(cluster.webhooks?.baseName)
  const problem =
    skips && noteListBlockedByLaterWebhooks(stored?.all ?? applied?.configurations ?? [], name)
  return problem ? [warn(CHECK, problem.message, problem.fix ?? '')] : []
}

async function checkRewrites(
  io: Io,
  options: { kubeconfig?: string },
  { cluster, stored, applied }: ProbeTarget,
  image: string | undefined,
): Promise<Diagnosis[]> {
  const { name, platform } = cluster
  const later = listLaterWebhooks(
    stored?.all ?? applied?.configurations ?? [],
    name,
    stored?.others,
  )
  if (later.length === 0) return []
  const untested = (why: string) => [
    skip(CHECK, describeUntested(later, why), `run \`countersign status --cluster ${name}\``),
  ]
  if (stored === undefined) return untested('doctor cannot send a dry-run Pod with --applied')
  try {
    const problems = await readClusterBriefly(io, cluster, options, async (client) =>
      noteLaterWebhooks(stored.all, {
        others: stored.others,
        client,
        namespaces: await listNamespaces(client),
        cluster: name,
        platform,
        image,
        hash: nodeHash,
        signal: io.signal,
      }),
    )
    return problems.map(({ type, message, fix = '' }) =>
      type === 'later-webhook' ? warn(CHECK, message, fix) : skip(CHECK, message),
    )
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    return untested(`the test failed (${thrown.message})`)
  }
}
