import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { SERVER_VERSION } from '#test/cluster/parts/version.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { createWorld } from '#test/fakes/world.ts'
import { measureCommand } from '../command.ts'
import { writeKubectl } from '../fleet.ts'
import { startApiServers } from '../status.ts'
import { STATUS } from './cluster.ts'
import { createDocuments } from './documents.ts'
import { getCommandEnv, writeProject } from './project.ts'
import { EQUAL_CLUSTERS, type FleetFigures } from './report.ts'

/**
 * Measures `status` for one cluster and for a fleet with the same policies. The clusters have no
 * Pods, since reading those is work that no cluster can do for another.
 */
export async function measureEqualClusters(
  scale: number,
  library: string | undefined,
): Promise<FleetFigures> {
  const [world, workspace] = [await createWorld(), new Workspace()]
  try {
    const [registry, publicKey] = [world.registry.host, world.keys.release]
    const { documents } = createDocuments({ scale, library, registry, publicKey })
    const clusters = Array.from({ length: EQUAL_CLUSTERS }, (_, at) => `prod-${at}`)
    const [port, cluster] = [await closedPort(), { kubernetes: SERVER_VERSION }]
    const config = writeProject(workspace, { documents, registry, port, clusters, cluster })
    writeKubectl(workspace, await startApiServers(workspace, config, [], 0), clusters)
    const one = await measureStatus(workspace, ['--cluster=prod-0'])
    return { one, all: await measureStatus(workspace, []) }
  } finally {
    await Promise.all([world.close(), workspace.close()])
  }
}

async function measureStatus(workspace: Workspace, args: readonly string[]): Promise<number> {
  const env = getCommandEnv(workspace)
  const { code, stdout, stderr, cpu } = await measureCommand(workspace, [...STATUS, ...args], env)
  const isCurrent = ({ webhooks }: StatusReport['clusters'][number]) => webhooks === 'current'
  if (code !== 0 || !JSON.parse(stdout).clusters.every(isCurrent))
    throw new Error(`status ended with ${code}: ${stderr.slice(-2000)}${stdout.slice(0, 4000)}`)
  return cpu
}
