import { Command, InvalidArgumentError, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import type { Cli } from '#cli/common/io.ts'
import { KUBECONFIG_OPTION } from '#cli/common/kubeconfig.ts'
import { formatOption } from '#cli/common/output/print.ts'
import { addClusters } from './add/run.ts'
import { type AddFlags, WITH_WORDS, type WithWord } from './add/types.ts'
import { STORES } from './credentials.ts'
import { type RemoveFlags, removeClusters } from './remove/run.ts'

export function clustersCommand(cli: Cli): Command {
  const add = new Command('add')
    .description('Add clusters of the kubeconfig to the config, or bring their entries up to date.')
    .argument('[names...]', 'kubeconfig contexts, or the names of their clusters')
    .option('--all', 'every context of the kubeconfig')
    .addOption(
      new Option(
        '--context <name>',
        'the kubeconfig context of a single cluster, if its name differs',
      ).conflicts('all'),
    )
    .option(
      '--with <logins>',
      `create these accounts, or the verified list: ${WITH_WORDS.join(',')}`,
      readLogins,
    )
    .option('--pull-secret-namespaces <names>', 'for pull-secrets, separated by commas', splitList)
    .option('--test-namespace <name>', 'where the controller may create its dry-run Pod')
    .addOption(new Option('--store <place>', "where to save the accounts' tokens").choices(STORES))
    .option(
      '--no-exclusions',
      'cover the namespaces of plugins and of other admission controllers too',
    )
    .action(
      cli.action('clusters add', (names: string[], flags: AddFlags) =>
        addClusters(cli.io, names, flags),
      ),
    )
  const remove = new Command('remove')
    .description("Delete Countersign's objects in clusters, and their entries in the config.")
    .argument('<names...>', 'clusters of the config')
    .option('--config-only', 'leave the cluster as it is, because it no longer exists')
    .action(
      cli.action('clusters remove', (names: string[], flags: RemoveFlags) =>
        removeClusters(cli.io, names, flags),
      ),
    )
  const clusters = new Command('clusters')
    .description('Add clusters from the kubeconfig, and remove them.')
    .addHelpText('after', `\nExamples:\n${ADD_EXAMPLES}${REMOVE_EXAMPLES}`)
  for (const command of [add, remove]) {
    command
      .addOption(configOption('required'))
      .option(...KUBECONFIG_OPTION)
      .option('-y, --yes', 'do not ask')
      .addOption(new Option('--dry-run', 'only show what would change').conflicts('yes'))
      .addOption(formatOption())
      .addHelpText('after', command === add ? ADD_HELP : REMOVE_HELP)
    clusters.addCommand(command)
  }
  return clusters
}

function splitList(text: string, earlier: readonly string[] = []): string[] {
  return [...new Set([...earlier, ...text.split(',').map((each) => each.trim())])].filter(Boolean)
}

function readLogins(text: string, earlier: readonly WithWord[] = []): WithWord[] {
  const words = splitList(text, earlier)
  if (words.length === 0 || words.some((word) => !WITH_WORDS.some((each) => each === word)))
    throw new InvalidArgumentError(`Allowed choices are ${WITH_WORDS.join(', ')}.`)
  return WITH_WORDS.filter((each) => words.includes(each))
}

const EXIT_CODES =
  'Exit codes: 0 done, 2 a cluster failed, the changes were not confirmed, or bad input.'

const ADD_EXAMPLES = `  $ countersign clusters add --all
  $ countersign clusters add prod-eu --context admin@eu-1
  $ countersign clusters add prod-eu prod-us --with controller,events --yes
`

const ADD_HELP = `
It shows what it will change, and asks. A new cluster gets an entry with its platform, version and
address, and a token in tokens/NAME.token. An entry that has no token gets one too. The webhooks
come with the next \`countersign sync\`, after you have deployed.

It also creates or repairs the ValidatingAdmissionPolicies countersign-break-glass* and their
bindings, which limit who may add the break-glass label to a namespace, and write its use into the
audit log. Only --with writes more to a cluster.

The tokens of --with go to Secrets Manager if the sealing key is in KMS, and otherwise to
secrets.env and controller.env beside the config.

--with replacements sets that key, and creates the list's role and binding. It also restores a
binding that was deleted. Together with controller, it lets the controller refresh the list.
From Kubernetes 1.36 on, a new list also gets replacements.tags. With that key, the command
creates or repairs the digest map's role, policy and binding. The cluster's pinning stays as it is.

${EXIT_CODES}

Examples:
${ADD_EXAMPLES}`

const REMOVE_EXAMPLES = '  $ countersign clusters remove prod-eu\n'

const REMOVE_HELP = `
It shows what it will delete, and asks. It deletes the webhooks first, then the break-glass
policies, the accounts, roles and reports, and last the cluster's entry and saved tokens. Deploy
afterwards.

${EXIT_CODES}

Examples:
${REMOVE_EXAMPLES}`
