import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { readToken } from '#cli/common/webhooks/token.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { ClusterConfig } from '#functions/deployment/config.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import { chooseToken } from '#functions/fleet/sync-wanted.ts'

/** The tokens that the flags give. All are checked here, so that a wrong one stops no rollout half-way. */
export async function readTokens(
  io: Io,
  { tokenFile, tokenDir }: { tokenFile?: string; tokenDir?: string },
  deployment: Deployment,
  clusters: readonly ClusterConfig[],
): Promise<Map<ClusterConfig, string | undefined>> {
  if (tokenFile !== undefined && clusters.length > 1)
    throw new CommandError(
      '--token-file is for one cluster: name it with --cluster, or use --token-dir',
    )
  const files = tokenDir === undefined ? [] : await listFolder(tokenDir)
  const tokens = new Map<ClusterConfig, string | undefined>()
  for (const cluster of clusters) {
    const name = [`${cluster.name}.token`, cluster.name].find((each) => files.includes(each))
    const file = tokenFile ?? (name && path.join(tokenDir ?? '', name))
    if (file === undefined) continue
    const given = await readToken(io, file)
    tokens.set(cluster, chooseToken({ deployment, cluster, hash: nodeHash }, given, [])?.token)
  }
  return tokens
}

async function listFolder(folder: string): Promise<string[]> {
  try {
    return await readdir(folder)
  } catch (cause) {
    throw new CommandError(`--token-dir ${folder} ${fileReason(cause)}`, { cause })
  }
}
