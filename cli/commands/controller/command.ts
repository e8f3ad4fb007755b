import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import type { Cli } from '#cli/common/io.ts'
import type { ControllerOptions } from './run.ts'

export function controllerCommand(cli: Cli): Command {
  return new Command('controller')
    .description('Sync and audit the clusters that have a controller, on a schedule.')
    .addOption(configOption('required'))
    .option('--cluster <name...>', 'only these clusters (default: all with a controller)')
    .addOption(new Option('--once', 'run once for each cluster, and exit').conflicts('metricsPort'))
    .option(
      '--metrics-port <number>',
      'serve /metrics for Prometheus on this port, over plain HTTP',
    )
    .option('--metrics-host <address>', 'address for the metrics', '127.0.0.1')
    .addHelpText('after', HELP)
    .action(
      cli.action('controller', async (options: ControllerOptions) =>
        (await import('./run.ts')).control(cli.io, options),
      ),
    )
}

const HELP = `
It logs in as clusters[].controller says, never by a kubeconfig, and logs a JSON line for each run.
The config and its policies are read at the start; a policy bundle is read for each run.

Examples:
  $ countersign controller --config countersign.yaml --metrics-port 9465
  $ countersign controller --once --cluster prod-eu

Exit codes: 0 success, 1 with --once: findings, or webhooks that still differ, 2 failed to start or
to write the log, or with --once: a run failed or could not check a workload.
`
