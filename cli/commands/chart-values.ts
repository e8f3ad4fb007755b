import { Command } from 'commander'
import { renderChartValues } from '#cli/common/chart-values.ts'
import { configOption } from '#cli/common/config-option.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'

export function chartValuesCommand(cli: Cli): Command {
  return new Command('chart-values')
    .description(
      "Print the config, the policies and the files they need as the Helm chart's values.",
    )
    .addOption(configOption('required'))
    .addHelpText('after', HELP)
    .action(cli.action('chart-values', ({ config }: { config: string }) => run(cli.io, config)))
}

async function run(io: Io, configFile: string): Promise<ExitCode> {
  const { values, policies } = await renderChartValues(io, 'chart-values', configFile)
  io.out(`# Written by \`countersign chart-values\`.\n${values}`)
  // The note stays out of the values, which a pipeline compares with the committed ones.
  io.err(
    `Helm, Argo CD and Flux do not check a new version before it gets traffic: run \`countersign audit --policies ${quoteForShell(policies)}\` before you apply these values, and \`countersign status\` after.\n`,
  )
  return 0
}

const HELP = `
It loads the project as the server does, and prints nothing if that fails. The values have no
secrets, so they can be committed for Argo CD or Flux. Only \`countersign deploy\` checks a new
version before it gets traffic.

Examples:
  $ countersign chart-values | helm upgrade --install countersign CHART -n countersign -f values.yaml -f -
  $ countersign chart-values > deploy/project-values.yaml

Exit codes: 0 printed, 2 bad input.
`
