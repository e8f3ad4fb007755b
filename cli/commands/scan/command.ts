import { Command, Option } from 'commander'
import { createChainFlags, repeatable } from '#cli/common/flags.ts'
import type { Cli } from '#cli/common/io.ts'
import { outputFileOption } from '#cli/common/output/file.ts'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import type { ScanFlags } from './options.ts'

/** `countersign scan`: the admission chain for many files. */
export function scanCommand(cli: Cli): Command {
  const command = new Command('scan')
    .description('Check manifests against admission policies, as the API server would.')
    .argument('[paths...]', 'files, folders or globs, - for standard input (default: .)')
    .addOption(repeatable('--exclude <pattern>', 'leave out files, in the syntax of .gitignore'))
    .addOption(repeatable('--skip-kind <kind>', 'do not check this Kind or Kind.group'))
    .option('--render', 'build kustomizations and charts with your kustomize, kubectl or helm')
    .addOption(repeatable('--values <[chart=]file>', 'with --render: a values file for a chart'))
    .addOption(
      repeatable('--release <[chart=]name>', "with --render: the name of a chart's release"),
    )
    .addOption(repeatable('--chart-host <host>', 'with --render: a host to fetch charts from'))
    .option('--fix', 'edit the files where a fix is certain')
    .option('--dry-run', 'with --fix: print a diff instead')
    .addOption(
      new Option('--watch', 'scan again whenever a file changes').conflicts([
        'fix',
        'writeBaseline',
      ]),
    )
    .helpOption('-h, --help', 'display help for command')
  addPolicyOptions(command)
  addRequestOptions(command)
  addResultOptions(command)
  return command.addHelpText('after', HELP).action(
    cli.action('scan', async (paths: string[], flags: ScanFlags) => {
      // The chain is large, and `--help` should not wait for it.
      const { runScan } = await import('./run.ts')
      return runScan(cli.io, paths, flags)
    }),
  )
}

function addPolicyOptions(command: Command): void {
  const flags = createChainFlags()
  command
    .optionsGroup('The cluster:')
    .addOption(
      repeatable('-p, --policies <path>', 'policies, bindings, params, Namespaces and CRDs'),
    )
    .addOption(
      repeatable('--library <reference>', 'a library: builtin:NAME, a file or an OCI artifact'),
    )
    .addOption(repeatable('--only <policy>', 'apply only this policy, by name or control id'))
    .addOption(repeatable('--skip <policy>', 'do not apply this policy, by name or control id'))
    .addOption(flags.complete)
    .addOption(flags.kubernetes)
    .optionsGroup('Images:')
    .option('--verify-images', 'resolve digests and verify signatures in registries')
    .addOption(flags.registry)
    .addOption(flags.config)
    .addOption(flags.cluster)
    .addOption(flags.project)
}

function addRequestOptions(command: Command): void {
  const flags = createChainFlags()
  command
    .optionsGroup('The request:')
    .addOption(flags.namespace)
    .option(
      '--user <name>',
      'the user who applies the manifests; without one, a check that reads the user is unknown',
    )
    .addOption(flags.group)
    .option(
      '--operation <name>',
      'CREATE, UPDATE or DELETE (default: UPDATE if the object is in --old, else CREATE)',
    )
    .addOption(flags.old)
    .addOption(flags.controllers)
}

function addResultOptions(command: Command): void {
  const output = repeatable('-o, --output <format[=file]>', 'output format')
  // For help and completion. `choices()` would refuse a file after the format.
  output.argChoices = [...REPORT_FORMATS]
  command
    .optionsGroup('The result:')
    .addOption(output)
    .addOption(outputFileOption())
    .option('--strict', 'also fail on unused policies, uncovered files and stale exceptions')
    .option('--fail-on-warn', 'also fail on findings under the actions Warn and Audit')
    .option(
      '--baseline <file>',
      'a file of known findings and gaps in coverage; only new ones fail',
    )
    .addOption(
      new Option(
        '--write-baseline <file>',
        'write the findings and the gaps in coverage to a baseline file',
      ).conflicts('dryRun'),
    )
    .addOption(
      new Option('-q, --quiet', 'print one line per finding, and no progress').conflicts('verbose'),
    )
    .option('-v, --verbose', 'print lists in full, and also print what passed and what was skipped')
}

const HELP = `
Policies are found among the files, given with --policies or --library, or taken from the project.
The text report goes to standard output unless another format is printed. See docs/guides/scan.md.

Exit codes: 0 passed, 1 findings, 2 bad input, or nothing failed but something is unknown.

Examples:
  $ countersign scan deploy/ --library builtin:restricted --library builtin:good-practices
  $ countersign scan . --render --policies policies/
  $ helm template shop ./chart | countersign scan - -p policies/ -n shop
  $ countersign scan 'apps/**/prod/*.yaml' -p policies/ -o sarif=scan.sarif -o html=scan.html
  $ countersign scan --fix --dry-run
`
