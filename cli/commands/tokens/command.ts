import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import type { Cli } from '#cli/common/io.ts'
import { KUBECONFIG_OPTION } from '#cli/common/kubeconfig.ts'
import { formatOption } from '#cli/common/output/print.ts'
import { CLUSTER_NAME } from '#cli/config/schema/cluster.ts'
import { getRejection } from '#cli/config/schema/values.ts'
import { AdmissionError } from '#shared/errors.ts'
import { quote } from '#shared/truncate.ts'
import type { TokenOptions } from './entry.ts'
import { createFirst, rotate } from './issue.ts'
import { revoke } from './revoke.ts'

/** `countersign tokens`: the caller tokens of a cluster. The config holds only their hashes. */
export function tokensCommand(cli: Cli): Command {
  const tokens = new Command('tokens')
    .description('Create, rotate and revoke the caller token of a cluster.')
    .addHelpText('after', HELP)
  const verbs = [
    ['new', 'Create the first token of a cluster.', createFirst],
    ['rotate', 'Add a new token and keep the old one working.', rotate],
    ['revoke', 'Remove the older of two tokens.', revoke],
  ] as const
  for (const [name, description, work] of verbs) {
    const command = new Command(name)
      .description(description)
      .requiredOption('--cluster <name>', 'the cluster, as it is named in the URL')
      .addOption(configOption('required', 'the config that holds the hashes'))
      .addOption(formatOption())
      .addHelpText('after', `\n${NOTES[name]}\n\nExamples:\n${EXAMPLES[name].join('\n')}\n`)
    if (name === 'revoke') {
      command
        .option('--all', 'remove all tokens, which locks the cluster out')
        .addOption(
          command
            .createOption('--unused', "remove the token that the cluster's webhooks do not have")
            .conflicts('all'),
        )
        .option('-y, --yes', 'do not ask before removing a token that the cluster may use')
        .option(...KUBECONFIG_OPTION)
    }
    command.action(
      cli.action(`tokens ${name}`, async (options: TokenOptions) => {
        checkClusterName(options.cluster)
        await work(cli.io, options)
        return 0
      }),
    )
    tokens.addCommand(command)
  }
  return tokens
}

/** Rejects an invalid name up front, so that the error names the option and not the file. */
function checkClusterName(name: string): void {
  const rejection = getRejection(CLUSTER_NAME, name)
  if (rejection === undefined) return
  const message = `--cluster ${quote(name)}: ${rejection}`
  throw new AdmissionError('CONFIG_INVALID', message)
}

const SAVED = `The token is printed, and saved as tokens/NAME.token beside the config, where Git ignores it and
sync, doctor and webhooks find it.`

const NOTES = {
  new: `${SAVED} If all other clusters have the same webhooks.caFile, a new\ncluster gets it too.`,
  rotate: `${SAVED} The token that was saved there is kept beside it.`,
  revoke: `The older token is the one that the config lists first. If the cluster's webhooks still use that
token, revoke asks for confirmation, or needs --yes without a terminal. It does the same if it cannot
see which token the cluster uses. --all asks for confirmation only on a terminal.`,
} as const

const EXAMPLES = {
  new: ['  $ countersign tokens new --cluster prod-eu'],
  rotate: ['  $ countersign tokens rotate --cluster prod-eu --config infra/countersign.yaml'],
  revoke: [
    '  $ countersign tokens revoke --cluster prod-eu',
    '  $ countersign tokens revoke --cluster prod-eu --unused',
    '  $ countersign tokens revoke --cluster prod-eu --all',
  ],
} as const

const HELP = `
Examples:
${Object.values(EXAMPLES).flat().join('\n')}
`
