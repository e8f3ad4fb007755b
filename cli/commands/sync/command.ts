import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { findClusters, loadDeployment, onStderr } from '#cli/common/deployment.ts'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { connectCluster, KUBECONFIG_OPTION } from '#cli/common/kubeconfig.ts'
import { chooseWaitForLag } from '#cli/common/lag.ts'
import { confirm } from '#cli/common/output/confirm.ts'
import { formatOption, print } from '#cli/common/output/print.ts'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { findPlaceholders } from '#cli/common/placeholder.ts'
import { getCaFile, readCaBundle } from '#cli/common/webhooks/ca.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeFetch, trustingFetch } from '#functions/adapters/network-node.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { Lagging } from '#shared/tools/fleet/inspect/functions/ask-again.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { handOver } from '#shared/tools/fleet/sync/hand-over.ts'
import { createResult } from '#shared/tools/fleet/sync/run.ts'
import { refreshCluster, removeWebhooks, syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { SyncResult } from '#shared/tools/fleet/sync/types.ts'
import { shuffle } from '#shared/tools/shuffle.ts'
import { createRefresher, selectWithList } from './refresh.ts'
import { formatResult, formatSkipped, toData } from './report.ts'
import { readTokens, saveChosenToken, type Tokens } from './tokens.ts'

interface Flags {
  config: string
  cluster?: string[]
  kubeconfig?: string
  tokenFile?: string
  tokenDir?: string
  dryRun?: true
  check?: true
  refreshOnly?: true
  remove?: true
  handOver?: true
  takeBack?: true
  yes?: true
  output: Format
}

const OTHER_JOBS = ['check', 'refreshOnly', 'remove']

export function syncCommand(cli: Cli): Command {
  return new Command('sync')
    .description('Apply and test the webhook configurations of the clusters.')
    .option('--cluster <names...>', 'only these clusters, in this order (default: all)')
    .addOption(configOption('required'))
    .option(...KUBECONFIG_OPTION)
    .option('--token-file <file>', 'the token of a single cluster, - for standard input')
    .addOption(
      new Option(
        '--token-dir <folder>',
        'folder with a file NAME.token for each cluster',
      ).conflicts('tokenFile'),
    )
    .option('--dry-run', 'write nothing: print a diff, without tokens')
    .addOption(new Option('--check', 'write nothing: exit with 1 on drift').conflicts('dryRun'))
    .addOption(
      new Option(
        '--refresh-only',
        'only refresh the verified lists, and leave the webhooks alone',
      ).conflicts(['check', 'remove']),
    )
    .addOption(
      new Option(
        '--hand-over',
        'leave the webhooks to Argo CD or Flux, which has applied them',
      ).conflicts([...OTHER_JOBS, 'takeBack', 'tokenFile', 'tokenDir']),
    )
    .addOption(
      new Option('--take-back', 'sync, and take the webhooks back from Argo CD or Flux').conflicts(
        OTHER_JOBS,
      ),
    )
    .option('--remove', 'delete the webhooks, their companion policies and the verified list')
    .option('-y, --yes', 'do not ask before --remove')
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(cli.action('sync', (flags: Flags) => run(cli.io, flags)))
}

async function run(io: Io, flags: Flags): Promise<ExitCode> {
  const { deployment } = await loadDeployment(flags.config, onStderr(io, 'sync'))
  const { config } = deployment
  const named = findClusters(config, flags.cluster, flags.config)
  const clusters = flags.refreshOnly ? selectWithList(named, flags) : named
  const direct = clusters.filter(({ webhooks }) => !webhooks?.service)
  const [placeholder] = flags.remove ? [] : findPlaceholders(config, direct)
  if (placeholder !== undefined)
    throw new CommandError(`${placeholder.path}: ${placeholder.message}`)
  const tokens = await readTokens(io, flags, deployment, clusters)
  if (flags.remove && !(flags.yes || flags.dryRun || flags.check))
    await confirmRemoval(io, clusters)

  // A preview is often run before the deployment, so it expects outdated functions.
  const isPreview = flags.dryRun || flags.check
  const waitForLag = isPreview ? undefined : chooseWaitForLag(io, config, flags.config)
  const done = new Map<ClusterConfig, SyncResult>()
  const view = { showsDiff: flags.dryRun === true }
  const show = (result: SyncResult) => {
    if (flags.output === 'text') print(io, 'text', result, () => formatResult(io, result, view))
  }
  // Clusters may share a registry's quota or a job's time, so none is always refreshed last.
  const isShuffled = flags.refreshOnly && flags.cluster === undefined
  for (const cluster of isShuffled ? shuffle(clusters) : clusters) {
    io.status?.(`${cluster.name} (${done.size + 1} of ${clusters.length})`)
    const job = { deployment, cluster, tokens: tokens.get(cluster), waitForLag }
    const result = await syncOne(io, flags, job)
    io.status?.('')
    done.set(cluster, result)
    if (!isShuffled) show(result)
    if (result.rollback !== undefined || io.signal.aborted) break
  }
  const results = clusters.flatMap((cluster) => done.get(cluster) ?? [])
  if (isShuffled) results.forEach(show)
  const skipped = clusters.filter((cluster) => !done.has(cluster)).map(({ name }) => name)
  const data = { clusters: results.map((result) => toData(result, view)), skipped }
  print(io, flags.output, data, () => formatSkipped(skipped))
  refuseInterrupted(io.signal)
  return getExitCode(results, flags)
}

function getExitCode(results: readonly SyncResult[], flags: Flags): ExitCode {
  const statuses = results.flatMap(({ status, replacements }) => [status, replacements?.status])
  if (statuses.includes('failed')) return 2
  if (flags.refreshOnly) return statuses.includes('partial') ? 1 : 0
  return !flags.dryRun && statuses.includes('drift') ? 1 : 0
}

/** A script is not asked. Throws `CommandError` if the answer is no. */
async function confirmRemoval(io: Io, clusters: readonly ClusterConfig[]): Promise<void> {
  const names = clusters.map(({ name }) => name).join(', ')
  const question = clusters.some(isStaticCluster)
    ? `Delete the stored webhooks of ${names}? Afterwards, policies are enforced only by API servers that have loaded static webhooks.`
    : `Delete the webhooks of ${names}? No policy is enforced there afterwards.`
  if ((await confirm(io, question)) === false) throw new CommandError('nothing was deleted')
}

interface Job extends Lagging {
  deployment: Deployment
  cluster: ClusterConfig
  tokens: Tokens | undefined
}

async function syncOne(io: Io, flags: Flags, job: Job): Promise<SyncResult> {
  const { deployment, cluster, tokens, waitForLag } = job
  try {
    const mode = (flags.check && 'check') ?? (flags.dryRun && 'dry-run') ?? 'apply'
    const options = { mode, hash: nodeHash, signal: io.signal } as const
    const connect = () => connectCluster(cluster, io, flags)
    if (flags.remove) return await removeWebhooks(deployment, cluster, await connect(), options)
    if (flags.handOver) return await handOver(deployment, cluster, await connect(), options)
    const caFile = getCaFile(flags, cluster)
    const ca = caFile === undefined ? undefined : await readCaBundle(caFile, Date.now())
    const client = await connect()
    const result = await (flags.refreshOnly ? refreshCluster : syncCluster)(
      deployment,
      cluster,
      client,
      {
        ...options,
        ...tokens,
        waitForLag,
        code: { version: packageVersion(), build: packageBuild() },
        takesBack: flags.takeBack,
        caBundle: ca?.base64,
        fetch: nodeFetch,
        trustingFetch,
        refresher: createRefresher(
          io,
          { deployment, file: flags.config, cluster, client },
          !flags.refreshOnly,
        ),
      },
    )
    if (!flags.refreshOnly && result.status === 'synced' && tokens?.token !== undefined) {
      await saveChosenToken(flags.config, cluster, tokens.token).catch(({ message }: Error) =>
        result.warnings.push(`the next sync may write the saved token again: ${message}`),
      )
    }
    return result
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    const details = thrown.errors.map(({ path, message }) => `${path} ${message}`)
    return { ...createResult(cluster), error: [thrown.message, ...details].join(': ') }
  }
}

const HELP = `
A cluster is reached by the kubeconfig context in clusters[].context, or else of its name. A token
that a flag gives is written. Otherwise sync keeps the applied one, or writes the one in
tokens/NAME.token beside the config if that is newer and deployed.

One cluster after the other, sync checks that the deployment answers and has the policies, writes
what differs, and creates a Pod as a dry run. If the functions do not answer that Pod, the cluster
is rolled back and the rollout stops. A cluster that fails before any write does not stop the
others.

The flags of \`countersign webhooks\` have keys under clusters[].webhooks in the config. If the
applied webhooks were made with such a flag and its key is not set, sync stops and names the key.

With clusters[].replacements, sync also verifies the cluster's images with your access to registries
and keys, and refreshes its verified list. --refresh-only does nothing else, and needs no
access to webhooks. With --dry-run, it shows what a refresh would change. If a variable of a
registry's login is not set, it is taken from secrets.env beside the config.

With clusters[].webhooks.flavour: static, sync writes nothing, and only creates the Pod. It is drift
if no static webhooks answer, or if the cluster still stores webhooks.

--hand-over changes no webhook. It refuses unless the tool has applied all of them, and no
controller syncs the cluster. Sync then needs --take-back to write them.

On a terminal, --remove asks first.

Exit codes: 0 done, 1 drift (--check, the older token of a rotation, or webhooks that are static or
come from Git) or, with --refresh-only, workloads missing from the verified list or a full sync
needed, 2 a cluster or a refresh failed, or bad input. With --dry-run, drift gives 0.

Examples:
  $ countersign sync
  $ countersign sync --dry-run
  $ countersign sync --check -o json
  $ countersign sync --refresh-only
  $ countersign sync --cluster prod-eu --token-file -
  $ countersign sync --cluster prod-eu --hand-over
  $ countersign sync --cluster prod-eu --remove
`
