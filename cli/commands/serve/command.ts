import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import type { Cli } from '#cli/common/io.ts'
import { DEFAULT_SHUTDOWN_TIMEOUT_SECONDS } from '#shared/limits/server.ts'
import type { ServeOptions } from './settings.ts'

/**
 * How long the server keeps serving after SIGTERM, seconds, so that load balancers can remove it.
 */
const DEFAULT_SHUTDOWN_DELAY_SECONDS = 5

export function serveCommand(cli: Cli): Command {
  return new Command('serve')
    .description('Run the webhooks as a server, for production.')
    .addOption(configOption('required'))
    .option('--tls-cert <file>', 'PEM certificate, followed by its intermediates')
    .option('--tls-key <file>', 'its PEM private key')
    .option('--client-ca <file>', 'PEM CAs of client certificates, for clusters with mtls')
    .option('--behind-proxy', 'serve plain HTTP, behind a proxy that terminates TLS')
    .option(
      '--listen <address>',
      'address to listen on (default: every interface; 127.0.0.1 with --behind-proxy)',
    )
    .option('--port <number>', 'port to listen on', '8443')
    .option('--workers <number>', 'processes that handle reviews, or auto for one per core', '1')
    .option(
      '--metrics-port <number>',
      'serve /metrics for Prometheus on this port, over plain HTTP',
    )
    .option('--metrics-host <address>', 'address for the metrics (default: same as --listen)')
    .option(
      '--shutdown-delay <seconds>',
      'after SIGTERM, keep serving for this long while /readyz fails',
      String(DEFAULT_SHUTDOWN_DELAY_SECONDS),
    )
    .option(
      '--shutdown-timeout <seconds>',
      'then wait at most this long for reviews and events',
      String(DEFAULT_SHUTDOWN_TIMEOUT_SECONDS),
    )
    .option(
      '--answer-checks',
      'used by `deploy`: open no port, and answer its checks from standard input',
    )
    .addHelpText('after', HELP)
    .action(
      cli.action('serve', async (options: ServeOptions) =>
        options.answerChecks
          ? (await import('./check.ts')).answerQuestions(cli.io, options)
          : (await import('./run.ts')).serve(cli.io, options),
      ),
    )
}

const HELP = `
Secrets come from the variables that the config names. The TLS files are read again when they
change; the config and its policies only at the start. The log is JSON lines on standard output.

Examples:
  $ countersign serve --config countersign.yaml --tls-cert tls.crt --tls-key tls.key
  $ countersign serve --tls-cert tls.crt --tls-key tls.key --workers auto --metrics-port 9464

Exit codes: 0 clean shutdown, 1 shutdown interrupted requests or events, 2 failed to start,
or the log could not be written.
`
