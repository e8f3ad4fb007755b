import { existsSync } from 'node:fs'
import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { findCluster, onStderr } from '#cli/common/deployment.ts'
import { badInput } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { kubernetesYaml } from '#cli/common/kubernetes-yaml.ts'
import { checkConfig, readPolicySettings } from '#cli/config/files.ts'
import { loadPolicyFolder } from '#cli/config/policy-files.ts'
import { readYaml } from '#cli/files/yaml.ts'
import type { ClusterConfig } from '#functions/deployment/config.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import {
  createPullSecretsRbac,
  createRbac,
  describeNotGranted,
  RBAC_TASKS,
  type RbacOptions,
  type RbacTask,
} from '#shared/tools/fleet/rbac.ts'

interface RbacCommandOptions {
  config: string
  cluster: string
  for?: (RbacTask | 'pull-secrets')[]
  serviceAccount?: string
  group?: string
  testNamespace: string
}

export function rbacCommand(cli: Cli): Command {
  return new Command('rbac')
    .description('Print minimal RBAC for the controller, the event sink or pull secrets.')
    .addOption(configOption('required'))
    .requiredOption('--cluster <name>', 'the cluster of the config')
    .addOption(
      new Option('--for <task...>', 'tasks to allow (default: those of the controller)').choices([
        ...RBAC_TASKS,
        'pull-secrets',
      ]),
    )
    .option('--service-account <namespace/name>', 'create and bind this service account')
    .addOption(new Option('--group <name>', 'bind this group instead').conflicts('serviceAccount'))
    .option('--test-namespace <name>', 'where sync may create its dry-run Pod', 'default')
    .addHelpText('after', HELP)
    .action(cli.action('rbac', (options: RbacCommandOptions) => run(cli.io, options)))
}

async function run(io: Io, options: RbacCommandOptions): Promise<ExitCode> {
  // The CA files are not read, since a user may fetch them only after this step.
  const config = checkConfig(await readYaml(options.config))
  const cluster = findCluster(config, options.cluster, options.config)
  if (options.for?.includes('pull-secrets')) return printForPullSecrets(io, cluster, options)
  const { controller, webhooks = {}, policies: keys } = cluster
  const tasks =
    options.for?.filter((task) => task !== 'pull-secrets') ??
    RBAC_TASKS.filter((task) => task !== 'events' && controller?.[task])
  if (tasks.length === 0)
    throw badInput(`cluster ${options.cluster} has no controller: name the tasks with --for`)
  const isSink = tasks.includes('events')
  if (isSink && tasks.some((task) => task !== 'events'))
    throw badInput('--for events must stand alone, because the admission functions hold that login')
  const name = isSink ? 'countersign-events' : 'countersign-controller'
  const isEks = !isSink && controller?.eks !== undefined
  const policies = tasks.some((task) => task !== 'sync') ? await readPolicies(io, options) : []
  const rbac: RbacOptions = {
    policies: policies.filter((each) => keys?.includes(policyKey(each)) ?? true),
    name,
    subject: chooseSubject(options, name, isEks),
    tasks,
    webhooks,
    testNamespace: options.testNamespace,
    sinkReports: !config.events?.sinks.some((sink) => 'reports' in sink && sink.reports === 'none'),
  }
  for (const line of describeNotGranted(rbac)) io.err(`countersign rbac: ${line}\n`)
  io.out(createRbac(rbac).map(kubernetesYaml).join('---\n'))
  return 0
}

function printForPullSecrets(
  io: Io,
  { pullSecrets }: ClusterConfig,
  options: RbacCommandOptions,
): ExitCode {
  if (options.for?.some((task) => task !== 'pull-secrets'))
    throw badInput('--for pull-secrets must stand alone, because that login may do nothing else')
  if (pullSecrets === undefined)
    throw badInput(`cluster ${options.cluster} has no pullSecrets: list its namespaces there first`)
  if (pullSecrets.names === undefined) {
    io.err(
      'countersign rbac: this grants every Secret of these namespaces; set pullSecrets.names to grant fewer\n',
    )
  }
  const name = 'countersign-pull-secrets'
  const subject = chooseSubject(options, name, false)
  io.out(createPullSecretsRbac({ name, subject }, pullSecrets).map(kubernetesYaml).join('---\n'))
  return 0
}

/** A user may write the policies only after this step, so a missing folder is a warning. */
async function readPolicies(
  io: Io,
  { config }: RbacCommandOptions,
): Promise<readonly CompiledPolicy[]> {
  const settings = await readPolicySettings(config)
  if (settings !== undefined && existsSync(settings.policies))
    return (await loadPolicyFolder(settings.policies, settings.options, onStderr(io, 'rbac')))
      .policies
  io.err('countersign rbac: no policies found, so what ValidatingPolicies match is not granted\n')
  return []
}

function chooseSubject(
  { group, serviceAccount }: RbacCommandOptions,
  usual: string,
  isEks: boolean,
): RbacOptions['subject'] {
  if (group !== undefined || (isEks && serviceAccount === undefined))
    return { kind: 'Group', name: group ?? usual }
  const given = serviceAccount ?? `kube-system/${usual}`
  const [, namespace, name] = /^([a-z0-9-]+)\/([a-z0-9.-]+)$/.exec(given) ?? []
  if (namespace && name) return { kind: 'ServiceAccount', namespace, name }
  throw badInput(`--service-account ${given}: expected namespace/name`)
}

const HELP = `
The roles are named countersign-controller, or countersign-events for the event sink. They are bound
to a service account of that name in kube-system, or for a controller with eks, to a group of it.
They cover what ValidatingPolicies match, but never Secrets. Apply them again when that changes.
With --for pull-secrets, countersign-pull-secrets may get Secrets in pullSecrets.namespaces.

Examples:
  $ countersign rbac --cluster prod-eu | kubectl apply -f -
  $ countersign rbac --cluster prod-eu --for events | kubectl apply -f -
`
