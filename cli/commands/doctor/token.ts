import { readClusterBriefly } from '#cli/common/brief-read.ts'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { readSavedTokens } from '#cli/common/logins/token-files.ts'
import { warnOnStderr } from '#cli/common/output/print.ts'
import { listCommands } from '#cli/common/status/commands.ts'
import { TOKEN_VARIABLE } from '#cli/common/webhooks/token.ts'
import type { KubeClient } from '#shared/cluster/kube-client.ts'
import { AdmissionError } from '#shared/errors.ts'
import { readApplied } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { findGitOpsToolOfAny } from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { adviseToken } from '#shared/tools/fleet/inspect/gitops-problems.ts'
import { adviseRemoval, isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { chooseToken, type DeployedCluster, rankToken } from '#shared/tools/fleet/inspect/wanted.ts'
import { describeOutdatedFile } from '#shared/tools/fleet/sync/token.ts'
import type { ProbeTarget } from './types.ts'

type FoundToken = Pick<ProbeTarget, 'token' | 'stored'>

interface Options {
  config: string
  kubeconfig?: string
  endpoint?: string
}

/**
 * The token of the cluster's webhooks, since that is what the cluster calls with, or else its saved
 * one. Throws `CommandError`, with how to give one instead.
 */
export async function findToken(
  io: Io,
  options: Options,
  subject: DeployedCluster,
): Promise<FoundToken> {
  const { cluster } = subject
  const warn = warnOnStderr(io, 'doctor')
  const files = await readSavedTokens(options.config, cluster.name, warn)
  const tokens = files.map(({ token }) => token)
  const saved = chooseToken(subject, tokens)?.token
  const file = files.find(({ token }) => token === saved)?.file
  const refusal = (why: string) =>
    new CommandError(
      `give the token of ${cluster.name} with --token-file ${file ?? 'FILE'} (- for standard input) or in ${TOKEN_VARIABLE}: ${why}`,
    )
  if (options.endpoint !== undefined)
    throw refusal('doctor sends a token that it finds by itself only to the endpoint in the config')
  const applied = await readAppliedToken(io, options, subject, saved !== undefined)
  if ('token' in applied) {
    const isOutdated =
      saved === undefined || rankToken(subject, saved) < rankToken(subject, applied.token)
    if (files[0] && isOutdated) warn(describeOutdatedFile(subject, files[0]))
    return applied
  }
  if (saved === undefined) {
    if (files[0]) warn(describeOutdatedFile(subject, files[0]))
    throw refusal(applied.why)
  }
  if (applied.isUnread) warn(`using ${file}, which may not be the cluster's token: ${applied.why}`)
  return { token: saved }
}

async function readAppliedToken(
  io: Io,
  options: Options,
  subject: DeployedCluster,
  isOptional: boolean,
): Promise<FoundToken | { why: string; isUnread?: true }> {
  const { cluster } = subject
  const read = (client: KubeClient) => readApplied(subject, client)
  const found = await (isOptional
    ? readClusterBriefly(io, cluster, options, read)
    : connectCluster(cluster, io, options).then(read)
  ).catch((thrown: unknown) => {
    refuseInterrupted(io.signal)
    if (thrown instanceof AdmissionError) return thrown
    throw thrown
  })
  if (found instanceof AdmissionError)
    return { why: `its webhooks could not be read: ${found.message}`, isUnread: true }
  const isStatic = isStaticCluster(cluster)
  if (listUrls(found.own).length === 0)
    return { why: isStatic ? 'its webhooks are static, and cannot be read' : 'it has no webhooks' }
  if (found.listed !== undefined) return { token: found.listed.token, stored: found }
  const { sync, update } = listCommands(cluster, options)
  const tool = findGitOpsToolOfAny(found.own)
  const ofStored = tool ? adviseToken(tool) : update
  // A saved token would pass every check, while the cluster is locked out.
  throw new CommandError(
    `the token of the webhooks of ${cluster.name} is revoked: its hash is not in the config, so functions with this config refuse the cluster. Update these files if they are outdated, or else ${isStatic ? adviseRemoval(sync) : ofStored}`,
  )
}
