import { readClusterBriefly } from '#cli/common/brief-read.ts'
import { findCluster } from '#cli/common/deployment.ts'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { hashToken, newToken } from '#cli/common/logins/token.ts'
import { getTokenFile, readSavedTokens, saveToken } from '#cli/common/logins/token-files.ts'
import { confirm } from '#cli/common/output/confirm.ts'
import { print, warnOnStderr } from '#cli/common/output/print.ts'
import { editConfig, saveConfig } from '#cli/config/edit.ts'
import { checkConfig } from '#cli/config/files.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { parseYaml, readYaml } from '#cli/files/yaml.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { counted } from '#shared/numbers.ts'
import {
  findGitOpsToolOfAny,
  type GitOpsTool,
} from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { listAdmissionObjects, listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { adviseToken } from '#shared/tools/fleet/inspect/gitops-problems.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import {
  formatCommand,
  invalid,
  MAX_TOKENS,
  requireEntry,
  type TokenOptions,
  toHashesChange,
} from './entry.ts'
import { formatSteps, listNewTokenSteps } from './steps.ts'

const ONLY_NEWER = 'Deploy: from then on only the newer token is accepted.\n'

interface Job {
  io: Io
  options: TokenOptions
  cluster: ClusterConfig
  /** The cluster's hashes before the change, the oldest first. */
  hashes: readonly string[]
}

/** The hashes that stay, and what the user does next. */
interface Outcome {
  kept: readonly string[]
  next: string
}

/** `tokens revoke`. */
export async function revoke(io: Io, options: TokenOptions): Promise<void> {
  const yaml = await readYaml(options.config)
  const name = options.cluster
  const entry = requireEntry(yaml, name)
  const { hashes } = entry
  if (!options.all && hashes.length < MAX_TOKENS)
    throw invalid(
      yaml,
      `cluster ${name} has only one token. Add another with \`tokens rotate\` first, or use \`--all\` to lock the cluster out`,
    )
  // The config requires at least one hash, so `--all` leaves that of a token that is discarded.
  const discarded = [await hashToken(newToken())]
  // The old hashes may be what is wrong with the config, so it is checked without them.
  const text = editConfig(yaml, [toHashesChange(entry, discarded)])
  const cluster = findCluster(checkConfig(parseYaml({ file: yaml.file, text })), name, yaml.file)
  const job = { io, options, cluster, hashes }
  const drop = options.all ? dropAll : options.unused ? dropUnused : dropOlder
  const { kept, next } = await drop(job)
  // A question may have stood for long. An edit of something else must not hold up a revocation.
  await redoIfChanged(async () => {
    const current = await readYaml(options.config)
    const found = requireEntry(current, name)
    if (found.hashes.join() !== hashes.join())
      throw invalid(
        yaml,
        `the tokens of ${name} have changed meanwhile, so nothing was revoked: run this again`,
      )
    await saveConfig(current, [toHashesChange(found, kept.length > 0 ? kept : discarded)])
  })
  await restoreSaved(job, kept)
  const revoked = hashes.length - kept.length
  const data = { cluster: name, revoked, config: yaml.file }
  print(
    io,
    options.output,
    data,
    () => `${yaml.file}: ${counted(revoked, 'token')} of ${name} revoked.\n${next}`,
  )
}

/** Scripts read `tokens/NAME.token`, so it gets back the token that stays, if that was saved before. */
async function restoreSaved({ options, cluster }: Job, kept: readonly string[]): Promise<void> {
  const [latest, ...earlier] = await readSavedTokens(options.config, cluster.name, () => undefined)
  const stays = earlier.find(({ hash }) => kept.includes(hash))
  if (stays !== undefined && stays.hash !== latest?.hash)
    await saveToken(options.config, cluster.name, stays.token)
}

/** Scripts use this after a leak, so only a person is asked, and only then is the cluster read. */
async function dropAll(job: Job): Promise<Outcome> {
  const { io, options, cluster, hashes } = job
  if (!options.yes && io.ask !== undefined) {
    const { used } = await readUsedHashes(job)
    const question = `The webhooks of ${cluster.name} have one of these tokens, so the next deployment locks the cluster out. Revoke all?`
    if (hashes.some((hash) => used.includes(hash)) && !(await confirm(io, question)))
      throw new CommandError('nothing was revoked')
  }
  const next = `Deploy to lock the cluster out, with --force if the check stops the deployment. ${formatCommand(options, 'tokens rotate')} restores access.\n`
  return { kept: [], next }
}

async function dropOlder(job: Job): Promise<Outcome> {
  const { io, options, cluster, hashes } = job
  const kept = hashes.slice(-1)
  const { used, unknown, tool } = await readUsedHashes(job)
  if (hashes.some((hash) => used.includes(hash) && !kept.includes(hash)))
    return dropApplied(job, tool)
  if (unknown === undefined && kept.some((hash) => used.includes(hash)))
    return { kept, next: ONLY_NEWER }
  const found = `cannot tell which token ${cluster.name} uses, because ${unknown ?? 'its webhooks have neither token'}`
  // Webhooks that have neither token lose nothing.
  if (options.yes || unknown === undefined) warnOnStderr(io, 'tokens revoke')(found)
  else if (!(await confirm(io, `Warning: ${found}. Revoke the older one?`))) {
    throw new CommandError(
      `nothing was revoked: ${found}. If it still uses the older one, the next deployment would lock it out. Once you know that it has the newer one, pass --yes`,
    )
  }
  const intro = 'If the cluster does not have the newer token yet, deploying now locks it out.'
  return { kept, next: `${intro} ${await formatLateSteps(job)}` }
}

async function dropApplied(job: Job, tool: GitOpsTool | undefined): Promise<Outcome> {
  const { io, options, cluster, hashes } = job
  const found = `the webhooks of ${cluster.name} have the token that the config lists first, so revoking it locks the cluster out at the next deployment`
  if (!options.yes && !(await confirm(io, `Warning: ${found}. Revoke it?`))) {
    throw new CommandError(
      `nothing was revoked: ${found}. To finish the rotation, deploy, ${adviseReplacingToken(job, tool)}, and revoke again. If the other token is lost, or is the older one, run ${formatCommand(options, 'tokens revoke', '--unused')}. If the token has leaked, pass --yes to revoke it anyway`,
    )
  }
  const intro = 'The webhooks still have the revoked token, so deploying now locks the cluster out.'
  return { kept: hashes.slice(-1), next: `${intro} ${await formatLateSteps(job)}` }
}

/** Says how to get the older token out of the stored webhooks. Beside static ones, no sync updates them. */
function adviseReplacingToken({ options, cluster }: Job, tool: GitOpsTool | undefined): string {
  if (!isStaticCluster(cluster))
    return tool ? adviseToken(tool) : `run ${formatCommand(options, 'sync')}`
  const files = formatCommand(options, 'webhooks', '--out', `out/${cluster.name}`)
  return `install the files of ${files} on every API server, then delete the stored webhooks with ${formatCommand(options, 'sync', '--remove')}`
}

/** The steps for a cluster that may still need the newer token when the older one is revoked. */
async function formatLateSteps({ options, cluster, hashes }: Job): Promise<string> {
  const saved = await readSavedTokens(options.config, cluster.name, () => undefined)
  const file = saved.find(({ hash }) => hash === hashes.at(-1))?.file
  // Sync takes no saved token by itself while the deployed config differs from this one.
  const flags = ['--token-file', file ?? getTokenFile(options.config, cluster.name)]
  const steps = formatSteps([
    ...(file ? [] : [`Save the newer token as ${flags[1]}.`]),
    ...listNewTokenSteps(options, cluster, flags),
    'Deploy.',
  ])
  return `${steps}If the newer token was never deployed, undo this change of the config and deploy that first.\n`
}

async function dropUnused(job: Job): Promise<Outcome> {
  const { options, cluster, hashes } = job
  const { used, unknown, tool } = await readUsedHashes(job)
  const refusal = (why: string) => new CommandError(`nothing was revoked: ${why}`)
  if (unknown !== undefined) {
    throw refusal(
      `cannot tell which token ${cluster.name} uses, because ${unknown}. If you know it, delete the other hash from its tokens in ${options.config}. The newer hash is listed last`,
    )
  }
  const inUse = hashes.filter((hash) => used.includes(hash))
  if (inUse.length === hashes.length)
    throw refusal(
      `the webhooks of ${cluster.name} have both tokens: ${adviseReplacingToken(job, tool)} first`,
    )
  if (inUse.length === 0)
    return {
      kept: hashes.slice(-1),
      next: `The older token was removed, because the cluster's webhooks have neither token.\n`,
    }
  const next = inUse.includes(hashes.at(-1) ?? '')
    ? ONLY_NEWER
    : `The cluster keeps the token that the config listed first, so that one is still accepted. To replace it, run ${formatCommand(options, 'tokens rotate')}; otherwise deploy.\n`
  return { kept: inUse, next }
}

/** The hashes of the tokens in the cluster's webhooks, and why it may use others too. */
async function readUsedHashes(
  job: Job,
): Promise<{ used: string[]; unknown?: string; tool?: GitOpsTool | undefined }> {
  const { io, options, cluster } = job
  try {
    const objects = await readClusterBriefly(io, cluster, options, listAdmissionObjects)
    const isOwn = (url: { cluster: string }) => url.cluster === cluster.name
    const own = listUrls(objects).filter(isOwn)
    const tool = findGitOpsToolOfAny(objects.filter((each) => listUrls([each]).some(isOwn)))
    const used = await Promise.all(own.map(({ token }) => hashToken(token)))
    if (cluster.imageReview)
      return {
        used,
        tool,
        unknown: 'the token of its image reviews is in a file of the API server',
      }
    if (isStaticCluster(cluster))
      return { used, unknown: 'the token of its static webhooks is in a file of the API server' }
    return used.length > 0
      ? { used, tool }
      : { used, unknown: 'it has no Countersign webhook configurations' }
  } catch (thrown) {
    refuseInterrupted(io.signal)
    const { message } = toAdmissionError(thrown, 'reading the cluster')
    return { used: [], unknown: `its webhooks could not be read: ${message}` }
  }
}
