import { readClusterBriefly } from '#cli/common/brief-read.ts'
import type { Io } from '#cli/common/io.ts'
import { type Diagnosis, fail, skip } from '#cli/common/webhooks/diagnosis.ts'
import { AdmissionError } from '#shared/errors.ts'
import { checkMapSupport } from '#shared/tools/fleet/inspect/cluster/digest-map.ts'
import type { ProbeTarget } from './types.ts'

const CHECK = 'digest map'

/**
 * Fails for a cluster that is too old for `replacements.tags`. It calls the cluster only if the
 * token was read from there.
 */
export async function checkDigestMap(
  io: Io,
  options: { kubeconfig?: string },
  { cluster, stored }: Pick<ProbeTarget, 'cluster' | 'stored'>,
): Promise<Diagnosis[]> {
  if (!cluster.replacements?.tags) return []
  const untested = (why: string) => [
    skip(
      CHECK,
      `whether the cluster can use replacements.tags is unknown, because ${why}`,
      `run \`countersign status --cluster ${cluster.name}\``,
    ),
  ]
  if (stored === undefined) return untested('doctor has not read its webhooks from there')
  try {
    const problem = await readClusterBriefly(io, cluster, options, (client) =>
      checkMapSupport(client, cluster),
    )
    return problem ? [fail(CHECK, problem.message, problem.fix ?? '')] : []
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    return untested(`the request failed (${thrown.message})`)
  }
}
