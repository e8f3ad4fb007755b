import { Command, Option } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { CommandError } from '#cli/common/errors.ts'
import { type Cli, type ExitCode, FORMATS, type Format, type Io } from '#cli/common/io.ts'
import type { SetupFlags } from '#cli/common/webhooks/options.ts'
import { type ClusterSetup, FLAVOURS, setUpCluster } from '#cli/common/webhooks/setup.ts'
import { TOKEN_VARIABLE } from '#cli/common/webhooks/token.ts'
import { unreachable } from '#shared/errors.ts'
import { DEFAULT_BASE_NAME, KYVERNO_BASE_NAME } from '#shared/tools/webhook/names.ts'
import {
  findChangedFiles,
  findStaleFiles,
  type OutputFile,
  renderFiles,
  toYaml,
  writeFiles,
} from './files.ts'
import { formatSetup, listNotes } from './text.ts'

interface WebhooksOptions extends SetupFlags {
  output?: Format
  out?: string
  check?: true
}

export function webhooksCommand(cli: Cli): Command {
  return new Command('webhooks')
    .description('Generate the webhook configurations for the policies of one cluster.')
    .requiredOption('--cluster <name>', 'name of the cluster in the config')
    .addOption(configOption('required'))
    .option(
      '--token-file <file>',
      'the token of the cluster, - for standard input (default: $COUNTERSIGN_TOKEN, or tokens/NAME.token)',
    )
    .option(
      '--token-placeholder [text]',
      `write this instead of the token, \${${TOKEN_VARIABLE}} when absent`,
    )
    .addOption(
      new Option(
        '--flavour <flavour>',
        'url: objects for kubectl. static: files of manifest-based admission. kustomize: a base. image-policy: files of ImagePolicyWebhook (default: that of the config, or url)',
      ).choices(FLAVOURS),
    )
    .option(
      '--base-name <name>',
      `suffix of the generated names; ${KYVERNO_BASE_NAME} gives the names that Kyverno uses (default: that of the config, or ${DEFAULT_BASE_NAME})`,
    )
    .option(
      '--ca-bundle <file>',
      'PEM CA certificates of the endpoint (default: those of the config)',
    )
    .option(
      '--service <namespace/name>',
      'reach the endpoint through this Service; append :port if needed',
    )
    .option(
      '--kubernetes <version>',
      'version of the API server, such as 1.36 (default: that of the config)',
    )
    .option('--companion', 'also write native admission policies for the two annotations')
    .option(
      '--image-policy',
      'also write the ImagePolicyWebhook files, for clusters with imageReview',
    )
    .option('--force-ignore', 'fail open everywhere, whatever policies say')
    .option(
      '--no-safe-selectors',
      'do not exclude kube-system, kube-node-lease and break-glass namespaces',
    )
    .option(
      '--server-folder <folder>',
      'folder for the generated files on the host of the API server',
      '/etc/kubernetes/countersign',
    )
    .option('--out <folder>', 'write files')
    .option('--check', 'write nothing: exit with 1 when the files in --out differ')
    .addOption(
      new Option('-o, --output <format>', 'output format (default: yaml, with --out text)').choices(
        FORMATS,
      ),
    )
    .addHelpText('after', HELP)
    .action(cli.action('webhooks', (options: WebhooksOptions) => run(cli.io, options)))
}

async function run(io: Io, options: WebhooksOptions): Promise<ExitCode> {
  const { out, check, serverFolder } = options
  if (out?.trim() === '') {
    throw new CommandError('--out: expected a folder name')
  }
  if (check && out === undefined) {
    throw new CommandError('--check requires --out, the folder to compare with')
  }
  if (!/^\/[^\s\p{C}]*[^\s\p{C}/]$/u.test(serverFolder)) {
    throw new CommandError(`--server-folder ${serverFolder}: expected an absolute path`)
  }
  const setup = await setUpCluster(io, options, Date.now())
  const files = renderFiles(setup, serverFolder)
  if (out !== undefined && check) return compare(io, files, out)
  if (out !== undefined) {
    await writeFiles(out, files)
    for (const name of await findStaleFiles(out, files)) {
      io.err(`${out}/${name} is left over from an earlier run: remove it\n`)
    }
  }
  const format = options.output ?? (out === undefined ? 'yaml' : 'text')
  print(io, format, { setup, files, out })
  return 0
}

async function compare(io: Io, files: readonly OutputFile[], out: string): Promise<ExitCode> {
  const differing = await findChangedFiles(out, files)
  const stale = await findStaleFiles(out, files)
  for (const name of differing) io.out(`${out}/${name} is out of date\n`)
  for (const name of stale) io.out(`${out}/${name} is no longer generated\n`)
  if (differing.length + stale.length > 0) return 1
  io.out(`${out}: all ${files.length} files are up to date\n`)
  return 0
}

function print(
  io: Io,
  format: Format,
  {
    setup,
    files,
    out,
  }: { setup: ClusterSetup; files: readonly OutputFile[]; out: string | undefined },
): void {
  // Output meant for kubectl must omit the files that are not API objects.
  const printed =
    setup.flavour === 'static' || setup.flavour === 'image-policy'
      ? files
      : files.filter(({ name, isForServer }) => !isForServer && name !== 'kustomization.yaml')
  switch (format) {
    case 'text':
      io.out(formatSetup(io, setup, files, out))
      return
    case 'yaml':
      io.err(notesText(setup, files, printed, out))
      io.out(printed.map(toYaml).join('---\n'))
      return
    case 'json': {
      io.err(notesText(setup, files, printed, out))
      const items = printed.flatMap(({ objects }) => objects)
      io.out(`${JSON.stringify({ apiVersion: 'v1', kind: 'List', items }, null, 2)}\n`)
      return
    }
    default:
      unreachable(format)
  }
}

function notesText(
  { notes }: ClusterSetup,
  files: readonly OutputFile[],
  printed: readonly OutputFile[],
  out: string | undefined,
): string {
  const rest = files.filter((file) => !printed.includes(file)).map(({ name }) => name)
  const hidden =
    rest.length === 0 || out !== undefined
      ? ''
      : `not printed: ${rest.join(', ')}; --out writes them\n`
  return `${listNotes(notes)}${hidden}`
}

const HELP = `
Webhook URLs contain the cluster's token, and the config has only its hash: pass the token, or a
placeholder to fill in at deployment. Only the cluster's own policies are included. If the API
server would refuse the result, every error is listed and nothing is generated.

Excluded by default: kube-system, kube-node-lease, and namespaces with the label
countersign.dev/break-glass, so that a cluster can start and be repaired while the functions are
down. Add selectors of your own under clusters[].webhooks in the config. --flavour static,
--base-name, --service, --companion, --force-ignore and --no-safe-selectors have keys there too.

A cluster with mtls or bearer also gets an AdmissionConfiguration and a kubeconfig; to use them you
must control the API server's flags. The same goes for ImagePolicyWebhook, in clusters with
imageReview: --flavour image-policy writes only its files, and --image-policy adds them to another
flavour, with all plugins in one AdmissionConfiguration. That plugin fails closed and reviews Pods
only, in every namespace.

Apply this again when the policies change, before or after you deploy. A plain kubectl apply leaves
outdated companion policies behind, which \`countersign sync\` removes.

Exit codes: 0 written, 1 the files differ (--check), 2 bad input (nothing is written).

Examples:
  $ countersign webhooks --cluster prod-eu | kubectl apply -f -
  $ countersign webhooks --cluster prod-eu --token-placeholder --flavour kustomize --out deploy/prod-eu
  $ countersign webhooks --cluster prod-eu --token-placeholder --flavour kustomize --out deploy/prod-eu --check
  $ countersign webhooks --cluster edge --token-file - --flavour static --kubernetes 1.37 --out out/edge
  $ countersign webhooks --cluster edge --flavour image-policy --out out/edge
  $ countersign webhooks --cluster prod-eu --token-placeholder --companion -o text
`
