import path from 'node:path'
import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { onStderr, readDeployment } from '#cli/common/deployment.ts'
import { CommandError } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { findPlaceholders } from '#cli/common/placeholder.ts'
import { selectPolicyFiles } from '#cli/common/policy-folder/load.ts'
import { saveConfig } from '#cli/config/edit.ts'
import { readConfig } from '#cli/config/files.ts'
import { redoIfChanged } from '#cli/files/edit.ts'
import { statIfThere } from '#cli/files/paths.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import { readYaml } from '#cli/files/yaml.ts'
import type { Config } from '#shared/deployment/config.ts'
import { isStaticCluster, listStaticSteps } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { deployAws } from './aws.ts'
import { CheckFailed } from './check.ts'
import { deployCloudflare } from './cloudflare.ts'
import { isOfOtherDeployment, planEndpoint } from './endpoint.ts'
import { checkEventBuses } from './event-buses.ts'
import type { Deployed, Job } from './job.ts'
import { deployServer } from './server.ts'
import { deployTerraform } from './terraform.ts'
import { Tools } from './tools.ts'

const TARGETS = {
  aws: deployAws,
  terraform: deployTerraform,
  cloudflare: deployCloudflare,
  server: deployServer,
}

interface Flags {
  config: string
  target: keyof typeof TARGETS
  force?: boolean
}

/** `countersign deploy` is what `npm run deploy` runs in a project of `init --target`. */
export function deployCommand(cli: Cli): Command {
  return new Command('deploy')
    .description('Build and deploy a project that init --target created, and record its endpoint.')
    .argument('[arguments...]', "arguments after -- are passed to the target's tool")
    .addOption(
      new Option('--target <target>', 'the target that the project was created for')
        .choices(Object.keys(TARGETS))
        .makeOptionMandatory(),
    )
    .addOption(configOption('required'))
    .option(
      '--force',
      'deploy even if the check finds denied workloads, locked-out clusters or unreadable clusters',
    )
    .addHelpText('after', HELP)
    .action(cli.action('deploy', (args: string[], flags: Flags) => run(cli.io, args, flags)))
}

async function run(io: Io, args: readonly string[], flags: Flags): Promise<ExitCode> {
  try {
    return await deploy(io, args, flags)
  } catch (thrown) {
    if (thrown instanceof CheckFailed) return thrown.exitCode
    throw thrown
  }
}

/**
 * Takes `--force` out of the tool's arguments, where `npm run deploy -- --force` puts it. Under
 * `deployCheck: warn` there is no check to override, so it is left for osls and Helm, which have a
 * `--force` of their own.
 */
function takeForce(
  args: readonly string[],
  { deployCheck }: Config,
  { force = false, target }: Flags,
) {
  const isForTool = deployCheck === 'warn' && (target === 'aws' || target === 'server')
  const rest = isForTool ? args : args.filter((each) => each !== '--force')
  return { args: rest, isForced: force || rest.length < args.length }
}

async function deploy(io: Io, args: readonly string[], flags: Flags): Promise<ExitCode> {
  const { config: configFile, target } = flags
  const folder = path.dirname(configFile)
  const read = await readConfig(configFile)
  // Not every target runs a build, and no tool should start for policies that will be refused.
  if (read.exceptionLimit.maxExceptionDays !== undefined)
    await readDeployment(configFile, { checksMaxDays: true })
  // A tool may hide what its build prints. The chart's values are made in this process.
  const policies = resolveFrom(read.folder, read.config.policies)
  if (target !== 'server' && statIfThere(policies))
    await selectPolicyFiles(policies, read.policyOptions, onStderr(io, 'deploy'))
  let { config } = read
  const { written } = read
  const tools = new Tools(io, folder)
  const job: Job = {
    io,
    tools,
    configFile,
    folder,
    config,
    written,
    ...takeForce(args, config, flags),
  }
  if (target !== 'server' && findPlaceholders(config).some((each) => each.path === 'endpoint')) {
    io.err(
      'The build will note that the endpoint is a placeholder. Leave it: the URL that the platform assigns is recorded for you.\n',
    )
  }
  /**
   * Replaces the placeholder endpoint in the config with the assigned URLs, and prints the next
   * step. Returns false if there was no placeholder to replace.
   */
  const record = async (assigned: Deployed['endpoint'], next: string) => {
    const changes = assigned === undefined ? [] : planEndpoint(config.endpoint, assigned)
    if (changes.length === 0) return false
    config = await redoIfChanged(async () => saveConfig(await readYaml(configFile), changes))
    io.out(
      `Recorded the endpoint in ${configFile}; commit that. The functions hold a copy of the config, so ${next}.\n`,
    )
    return true
  }
  const first = await TARGETS[target]({
    ...job,
    recordEndpoint: async (assigned) =>
      void (await record(assigned, 'deploy again before you sync')),
  })
  const { endpoint } = first
  let { isUnconfirmed } = first
  if (first.isDryRun) return 0
  // On Lambda, the target has done this in the account of its functions.
  if (target === 'cloudflare' || target === 'server') await checkEventBuses(job)
  if (await record(endpoint, 'they are deployed once more')) {
    isUnconfirmed = (await TARGETS[target]({ ...job, config, isRepeat: true })).isUnconfirmed
    if (!isUnconfirmed)
      io.out('Serving now: a copy of the new version that has the recorded endpoint.\n')
  }
  const [placeholder] = findPlaceholders(config)
  if (placeholder !== undefined)
    throw new CommandError(`deployed, but ${placeholder.path}: ${placeholder.message}`)
  if (endpoint !== undefined && isOfOtherDeployment(config.endpoint, endpoint)) {
    io.err(
      `countersign deploy: ${configFile} has the endpoint of another deployment, and was not changed. If the clusters should call this deployment, set \`endpoint: ${JSON.stringify(endpoint, null, 1).replaceAll(/\n */g, ' ')}\` and deploy again\n`,
    )
    return 0
  }
  // The warning has said not to sync yet.
  if (isUnconfirmed) return 0
  const next = config.clusters.every(isStaticCluster) ? '' : 'countersign sync, then '
  io.out(`Deployed. Next: ${next}countersign status.\n`)
  for (const step of listStaticSteps(config.clusters)) io.out(`${step}\n`)
  return 0
}

const HELP = `
It runs the project's \`npm run build\`, and then these tools in the folder of the config:

  terraform    tofu or terraform: init, and apply with the arguments
  aws          cdk deploy, and osls deploy with the arguments; --stage, --region and
               --aws-profile apply to both
  cloudflare   wrangler deploy with the arguments and secrets.env, and for a controller's Worker
               with controller.env; under \`deployCheck: stop\`, wrangler versions upload first
  server       no build; kubectl for the Secrets from secrets.env, controller.env, tls.crt and
               tls.key, and helm upgrade --install with values.yaml and the arguments

Exit 0 means that every cluster can still call the functions, and that every workload which could
get a Pod still can. To check that, deploy reads the clusters of your kubeconfig, and compares the
new version with the one that is serving now. With \`deployCheck: warn\`, the check only warns.

If the config's endpoint is still a placeholder, deploy replaces it with the URLs that the platform
assigned, and deploys once more. It never changes another endpoint. It changes no webhooks: run
\`countersign sync\` afterwards.

Exit codes: 0 deployed, 1 the new version failed its check, 2 bad input, a tool failed, a version
could not be called, a cluster could not be read, or the endpoint is still a placeholder. With
deployCheck: warn, a version that fails its check is deployed, and gives 0.

Examples:
  $ countersign deploy --target aws
  $ countersign deploy --target terraform -- -auto-approve
  $ countersign deploy --target server -- --kube-context management
`
