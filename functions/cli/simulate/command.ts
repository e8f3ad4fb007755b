import { Command, Option } from 'commander'
import type { Cli } from '../common/io.ts'
import { formatOption } from '../common/output.ts'
import type { SimulateOptions } from './options.ts'

const repeated = (value: string, earlier: string[] = []) => [...earlier, value]

/** `countersign simulate`: the API server's admission chain, without an API server. */
export function simulateCommand(cli: Cli): Command {
  const command = new Command('simulate')
    .description('Show what the API server would do with a manifest, step by step.')
    .argument('[paths...]', 'files or folders with what the cluster holds, - for standard input')
    .requiredOption(
      '-f, --filename <path>',
      'what is submitted: a file, a folder or -; repeatable',
      repeated,
    )
    .option('--with <path>', 'the same as a path argument; repeatable', repeated)
    .option('--complete', 'the cluster holds nothing else, so assume nothing')
    .option(
      '--kubernetes <version>',
      'version of the API server (default: that of the config, or 1.34)',
    )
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
      return runSimulation(cli.io, { ...options, with: [...paths, ...(options.with ?? [])] })
    }),
  )
}

function addRequestOptions(command: Command): void {
  command
    .optionsGroup('The request:')
    .option('-n, --namespace <name>', 'for objects that name none')
    .option('--user <name>', 'who sends it (default: kubernetes-admin)')
    .option('--group <name>', 'a group of that user; repeatable', repeated)
    .option(
      '--operation <name>',
      'CREATE, UPDATE, DELETE or CONNECT (default: UPDATE if the object is stored, else CREATE)',
    )
    .option('--old <path>', 'the stored version, updated as by kubectl apply; repeatable', repeated)
    .option('--subresource <name>', 'of the object in -f, such as status, scale, eviction or exec')
    .option('--patch <patch>', 'patch the object in -f: JSON, YAML or the name of a file')
    .addOption(
      new Option(
        '--patch-type <type>',
        'by default json for a list, else strategic; apply alone sends -f by server-side apply',
      ).choices(['strategic', 'merge', 'json', 'apply']),
    )
    .option('--body <fields>', 'the options of a DELETE or CONNECT, or the fields of an Eviction')
    .option('--all', 'DELETE the whole collection of the object in -f')
    .option('--dry-run', 'as kubectl --dry-run=server')
    .addOption(
      new Option('--validate <mode>', 'what unknown fields lead to')
        .choices(['strict', 'warn', 'ignore'])
        .default('strict'),
    )
    .option('--timeout <duration>', "the client's limit for each object of -f, such as 10s")
    .option('--no-controllers', 'do not follow a workload down to its Pod')
}

function addAnswerOptions(command: Command): void {
  command
    .optionsGroup("Countersign's webhooks:")
    .option('--config <file>', "the config (default: the project's, if there is one)")
    .option('--cluster <name>', 'as the config names it (default: the first)')
    .addOption(
      new Option('--no-project', 'use the given files alone').conflicts([
        'config',
        'cluster',
        'bundles',
      ]),
    )
    .addOption(
      new Option(
        '--bundles <folder>',
        'run the functions that countersign build wrote there',
      ).conflicts(['config', 'offline']),
    )
    .option(
      '--registry <folder>',
      'OCI layouts in place of registries: <folder>/<host>/<repository>',
    )
    .optionsGroup('Other webhooks:')
    .option(
      '--answer <name=answer>',
      'allow, deny[:message], timeout, down, garbage, delay:3s or http:503; the name * stands for all the others; repeatable',
      repeated,
    )
    .option('--answers <file>', 'scripted or recorded answers, by webhook name')
    .option(
      '--service <ns/name=url>',
      'call this Service at a URL, such as a port-forward; repeatable',
      repeated,
    )
    .option('--ca <file>', "PEM CA certificates for --service (default: the webhook's caBundle)")
    .addOption(
      new Option('--offline', 'call no webhook, registry or key service').conflicts('service'),
    )
    .option('--record <file>', 'write the answers that were given, for --answers')
}

const HELP = `
Give the cluster's webhook configurations, admission policies, bindings, params, Namespaces and CRDs
as manifests or as kubectl get prints them. In a project, its own webhooks are added and answered in
this process. Any other webhook with a url is really called, and gets the object; unless it declares
sideEffects None, it is told that this is a dry run. See docs/simulate.md.

Exit codes: 0 admitted, 1 refused, 2 bad input, or undecided because a webhook could not be asked.

Examples:
  $ countersign simulate -f pod.yaml
  $ countersign simulate -f deployment.yaml cluster.yaml
  $ countersign simulate -f deployment.yaml cluster.yaml --answer '*=timeout' --html trace.html
  $ countersign simulate -f pod.yaml cluster.yaml --service mesh/injector=https://localhost:8443
  $ countersign simulate -f new.yaml --old stored.yaml policies/ --user alice --group developers
  $ countersign simulate -f pod.yaml policies/ --subresource exec --body '{command: [sh]}'
`
