import { readdir } from 'node:fs/promises'
import path from 'node:path'
import { CommandError } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { hashToken } from '#cli/common/logins/token.ts'
import { readSavedTokens, saveToken } from '#cli/common/logins/token-files.ts'
import { warnOnStderr } from '#cli/common/output/print.ts'
import { readToken } from '#cli/common/webhooks/token.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { checkToken } from '#shared/tools/fleet/sync/token.ts'
import type { SyncOptions } from '#shared/tools/fleet/sync/types.ts'

export type Tokens = Pick<SyncOptions, 'token' | 'savedTokens'>

/**
 * The token that the flags give for each cluster, or else its saved ones. All that are given are
 * checked here, so that a wrong one stops no rollout half-way.
 */
export async function readTokens(
  io: Io,
  { config, tokenFile, tokenDir }: { config: string; tokenFile?: string; tokenDir?: string },
  deployment: Deployment,
  clusters: readonly ClusterConfig[],
): Promise<Map<ClusterConfig, Tokens>> {
  if (tokenFile !== undefined && clusters.length > 1)
    throw new CommandError(
      '--token-file is for one cluster: name it with --cluster, or use --token-dir',
    )
  const files = tokenDir === undefined ? [] : await listFolder(tokenDir)
  const tokens = new Map<ClusterConfig, Tokens>()
  for (const cluster of clusters) {
    const name = [`${cluster.name}.token`, cluster.name].find((each) => files.includes(each))
    const file = tokenFile ?? (name && path.join(tokenDir ?? '', name))
    const token = file === undefined ? undefined : await readToken(io, file)
    if (token === undefined) {
      const warn = warnOnStderr(io, 'sync')
      tokens.set(cluster, { savedTokens: await readSavedTokens(config, cluster.name, warn) })
      continue
    }
    const source = file === '-' ? 'the token' : `the token in ${file}`
    checkToken({ deployment, cluster, hash: nodeHash }, token, source)
    tokens.set(cluster, { token })
  }
  return tokens
}

/**
 * Saves a given token that has replaced the one that the config lists last, if that one is saved.
 * The next sync would otherwise move the cluster back to it.
 */
export async function saveChosenToken(
  config: string,
  { name, tokens }: ClusterConfig,
  token: string,
): Promise<void> {
  if ((await hashToken(token)) === tokens.at(-1)) return
  const saved = await readSavedTokens(config, name, () => undefined)
  if (saved.some(({ hash }) => hash === tokens.at(-1))) await saveToken(config, name, token)
}

async function listFolder(folder: string): Promise<string[]> {
  try {
    return await readdir(folder)
  } catch (cause) {
    throw new CommandError(`--token-dir ${folder} ${fileReason(cause)}`, { cause })
  }
}
