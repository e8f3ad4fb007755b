import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { findCluster } from '#cli/common/deployment.ts'
import { badInput } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { kubernetesYaml } from '#cli/common/kubernetes-yaml.ts'
import { checkConfig } from '#cli/config/files.ts'
import { readYaml } from '#cli/files/yaml.ts'
import { createRbac, RBAC_TASKS, type RbacOptions, type RbacTask } from '#shared/fleet/rbac.ts'

interface RbacCommandOptions {
  config: string
  cluster: string
  for?: RbacTask[]
  serviceAccount?: string
  group?: string
  testNamespace: string
}

export function rbacCommand(cli: Cli): Command {
  return new Command('rbac')
    .description('Print minimal RBAC for the controller or the event sink in a cluster.')
    .addOption(configOption('required'))
    .requiredOption('--cluster <name>', 'the cluster of the config')
    .addOption(
      new Option('--for <task...>', 'tasks to allow (default: those of the controller)').choices(
        RBAC_TASKS,
      ),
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
  const { controller, webhooks = {} } = findCluster(config, options.cluster, options.config)
  const tasks = options.for ?? RBAC_TASKS.filter((task) => task !== 'events' && controller?.[task])
  if (tasks.length === 0)
    throw badInput(`cluster ${options.cluster} has no controller: name the tasks with --for`)
  const isSink = tasks.includes('events')
  if (isSink && tasks.some((task) => task !== 'events'))
    throw badInput('--for events must stand alone, because the admission functions hold that login')
  const name = isSink ? 'countersign-events' : 'countersign-controller'
  const isEks = !isSink && controller?.eks !== undefined
  const manifests = createRbac({
    name,
    subject: chooseSubject(options, name, isEks),
    tasks,
    webhooks,
    testNamespace: options.testNamespace,
    sinkReports: !config.events?.sinks.some((sink) => 'reports' in sink && sink.reports === 'none'),
  })
  io.out(manifests.map(kubernetesYaml).join('---\n'))
  return 0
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

Examples:
  $ countersign rbac --cluster prod-eu | kubectl apply -f -
  $ countersign rbac --cluster prod-eu --for events | kubectl apply -f -
`
