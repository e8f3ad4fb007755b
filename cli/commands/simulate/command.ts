import { Command, Option } from 'commander'
import { createChainFlags, repeatable } from '#cli/common/flags.ts'
import type { Cli } from '#cli/common/io.ts'
import { formatOption } from '#cli/common/output/print.ts'
import type { SimulateOptions } from './options.ts'

/** `countersign simulate`: the API server's admission chain, without an API server. */
export function simulateCommand(cli: Cli): Command {
  const flags = createChainFlags()
  const command = new Command('simulate')
    .description('Show what the API server would do with a manifest, step by step.')
    .argument('[paths...]', 'files or folders with cluster objects, - for standard input')
    .addOption(
      repeatable(
        '-f, --filename <path>',
        'the manifests to submit: a file, a folder or -',
      ).makeOptionMandatory(),
    )
    .addOption(repeatable('--existing <path>', 'the same as a path argument'))
    .addOption(flags.complete)
    .addOption(flags.kubernetes)
    .addOption(formatOption())
    .option('--html <file>', 'also write the trace as one self-contained page')
    .option('-v, --verbose', 'print every request, step, expression and audit annotation')
    .helpOption('-h, --help', 'display help for command')
  addRequestOptions(command)
  addAnswerOptions(command)
  return command.addHelpText('after', HELP).action(
    cli.action('simulate', async (paths: string[], options: SimulateOptions) => {
      // The chain is large, and other commands should not wait for it.
      const { runSimulation } = await import('./run.ts')
      return runSimulation(cli.io, { ...options, paths })
    }),
  )
}

function addRequestOptions(command: Command): void {
  const flags = createChainFlags()
  command
    .optionsGroup('The request:')
    .addOption(flags.namespace)
    .option('--user <name>', 'the user who sends the request (default: kubernetes-admin)')
    .addOption(flags.group)
    .option(
      '--operation <name>',
      'CREATE, UPDATE, DELETE or CONNECT (default: UPDATE if the object is stored, else CREATE)',
    )
    .addOption(flags.old)
    .option(
      '--subresource <name>',
      'a subresource of the object in -f, such as status, scale, eviction or exec',
    )
    .option('--patch <patch>', 'patch the object in -f: JSON, YAML or the name of a file')
    .addOption(
      new Option(
        '--patch-type <type>',
        'the type of --patch (default: json for a list, else strategic); apply without --patch sends -f by server-side apply',
      ).choices(['strategic', 'merge', 'json', 'apply']),
    )
    .option('--body <fields>', 'the options of a DELETE or CONNECT, or the fields of an Eviction')
    .option('--all', 'DELETE the whole collection of the object in -f')
    .option('--dry-run', 'as kubectl --dry-run=server')
    // An optional value would swallow a path that follows the bare flag.
    .addOption(new Option('--dry-run=server').implies({ dryRun: true }).hideHelp())
    .addOption(new Option('--dry-run=none').hideHelp())
    .addOption(
      new Option('--validate <mode>', 'how to treat unknown fields')
        .choices(['strict', 'warn', 'ignore', 'true', 'false'])
        .default('strict'),
    )
    .option('--timeout <duration>', "the client's time limit for each object of -f, such as 10s")
    .addOption(flags.controllers)
}

function addAnswerOptions(command: Command): void {
  const flags = createChainFlags()
  command
    .optionsGroup("Countersign's webhooks:")
    .addOption(flags.config)
    .addOption(flags.cluster)
    .addOption(flags.project.conflicts('bundles'))
    .addOption(
      new Option(
        '--bundles <folder>',
        'run the functions that countersign build wrote to this folder',
      ).conflicts(['config', 'offline']),
    )
    .addOption(flags.registry)
    .optionsGroup('Other webhooks:')
    .addOption(
      repeatable(
        '--answer <name=answer>',
        'allow, deny[:message], timeout, down, garbage, delay:3s or http:503; the name * stands for all the others',
      ),
    )
    .option('--answers <file>', 'scripted or recorded answers, by webhook name')
    .addOption(
      repeatable(
        '--call-host <host>',
        'call the webhooks whose url has this host; they get the whole object',
      ).conflicts('offline'),
    )
    .addOption(
      repeatable('--forward <ns/name=url>', 'call this Service at a URL, such as a port-forward'),
    )
    .option('--ca <file>', "PEM CA certificates for --forward (default: the webhook's caBundle)")
    .option('--offline', 'call no registry, key service or webhook, except through --forward')
    .option('--record <file>', 'record webhook responses, for --answers')
}

const HELP = `
Give the cluster's webhook configurations, admission policies, bindings, params, Namespaces and CRDs
as manifests or as kubectl get prints them. In a project, its own webhooks are added and answered in
this process. Any other webhook is called only with --call-host or --forward; unless it declares
sideEffects None, the request is marked as a dry run. See docs/guides/simulate.md.

Exit codes: 0 admitted, 1 denied, 2 bad input or undecided (a webhook could not be called, say).

Examples:
  $ countersign simulate -f pod.yaml
  $ countersign simulate -f deployment.yaml applied.yaml
  $ countersign simulate -f deployment.yaml applied.yaml --answer '*=timeout' --html trace.html
  $ countersign simulate -f pod.yaml applied.yaml --forward mesh/injector=https://localhost:8443
  $ countersign simulate -f new.yaml --old stored.yaml policies/ --user alice --group developers
  $ countersign simulate -f pod.yaml policies/ --subresource exec --body '{command: [sh]}'
`
