import path from 'node:path'
import { Command, Option } from 'commander'
import { checkCompiled } from '#cli/common/build/compiled.ts'
import { DEPLOYING_VARIABLE } from '#cli/common/build/deploying.ts'
import {
  type BundleReport,
  bundleFunctions,
  explainMissingControllerWorker,
  explainMissingWorker,
} from '#cli/common/build/functions.ts'
import { TooLargeError } from '#cli/common/build/size.ts'
import { checkTarget, TARGETS, type TargetName } from '#cli/common/build/targets/check.ts'
import { configOption } from '#cli/common/config-option.ts'
import { checkDefaultDeny } from '#cli/common/default-deny/check.ts'
import { readDeployment } from '#cli/common/deployment.ts'
import { CommandError } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { openCloudKeys } from '#cli/common/logins/cloud-keys.ts'
import { formatOption, listErrors, listWarnings, print } from '#cli/common/output/print.ts'
import { pinKeys } from '#cli/common/pin-keys.ts'
import { findPlaceholders } from '#cli/common/placeholder.ts'
import { describeRolloutOrder } from '#cli/common/rollout-order.ts'
import { knownFileReason } from '#cli/files/file-reason.ts'
import { makeFolder, missingFolders, removeAll } from '#cli/files/folders.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createKms } from '#functions/adapters/ports.ts'
import { hashDeployment } from '#shared/deployment/create.ts'
import { type Deployment, getClusterPolicies } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { joinPolicies } from '#shared/listing.ts'
import { counted } from '#shared/numbers.ts'
import { type CompiledPolicy, policyKey, policyKeys } from '#shared/policy/types.ts'
import { BUDGETS, compare, countStartBytes, kilobytes, type Measured } from './budgets.ts'
import { CEL_BUDGETS, type CelBundle, measureCelBundles } from './cel-sizes.ts'
import { coldStartMs } from './cold-start.ts'

interface BuildCommandOptions {
  config: string
  out: string
  target?: TargetName
  cluster?: readonly string[]
  budgets?: true
  pinKeys?: true
  output: Format
}

/**
 * `countersign build`: validates config and policies, and builds self-contained function bundles.
 */
export function buildCommand(cli: Cli): Command {
  return new Command('build')
    .description(
      'Check the config and the policies, and build them into the Lambda and Worker bundles.',
    )
    .addOption(configOption('required'))
    .option('--out <folder>', 'output folder for the bundles', 'dist')
    .addOption(
      new Option(
        '--target <name>',
        'build only for this target, and fail if it does not support the config',
      ).choices(Object.keys(TARGETS)),
    )
    .option(
      '--cluster <name...>',
      'build for these clusters and their policies only (default: all)',
    )
    .option('--pin-keys', 'fetch public keys from AWS, Azure and Google Cloud now and embed them')
    .option('--budgets', 'also measure cold starts, and fail if a budget is exceeded')
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(cli.action('build', (options: BuildCommandOptions) => run(cli.io, options)))
}

async function run(io: Io, options: BuildCommandOptions): Promise<ExitCode> {
  const { cluster, config, target } = options
  const {
    deployment: read,
    policies,
    warnings: ofFiles,
  } = await readDeployment(config, { checksMaxDays: true })
  const selected = cluster === undefined ? read : await selectClusters(read, cluster, config)
  const deployment = options.pinKeys ? await withKeys(io, selected) : selected
  const notes = target ? await checkTarget(target, { deployment, whole: read.config }, config) : []
  const warnings = [...ofFiles, ...(await checkDefaultDeny(deployment))]
  if (warnings.length > 0) io.err(`notes on ${policies}:\n${listWarnings(warnings)}`)
  notes.push(...findPlaceholders(deployment.config))
  if (notes.length > 0) io.err(`notes on ${config}:\n${listErrors(notes)}`)
  if (target === undefined) for (const gap of listGaps(deployment)) io.err(`${gap}\n`)
  const reports = await writeBundles(io, deployment, options)
  const bundles = options.budgets ? await timed(reports) : reports.map(compare)
  const cel = options.budgets ? await measureCelBundles() : []
  const data = {
    deployment: deployment.hash,
    policies: policyKeys(deployment.policies),
    clusters: deployment.config.clusters.map(({ name }) => name),
    policySets: Object.fromEntries(
      deployment.config.clusters.map((cluster) => [
        cluster.name,
        getClusterPolicies(deployment, cluster, nodeHash).policySet,
      ]),
    ),
    bundles: bundles.map((bundle) => ({ ...bundle, entry: path.relative('', bundle.entry) })),
    ...(options.budgets ? { cel } : {}),
  }
  // `deploy` with `deployCheck: stop` reads the applied webhooks and says itself whether to sync
  // first, so the build leaves out its general advice.
  const isChecked = io.env[DEPLOYING_VARIABLE] && deployment.config.deployCheck !== 'warn'
  const order = isChecked ? '' : describeRolloutOrder(deployment)
  print(io, options.output, data, () => text(io, data) + order)
  return options.budgets && [...bundles, ...cel].some(({ over }) => over.length > 0) ? 1 : 0
}

async function timed(reports: readonly BundleReport[]): Promise<Measured[]> {
  const { measureFirstAnswers } = await import('./first-answer.ts')
  const firstAnswers = await measureFirstAnswers(reports.map(({ name }) => name))
  const bundles: Measured[] = []
  // Sequential, because concurrent cold starts would skew each other's timings.
  for (const report of reports) {
    const firstAnswerMs = firstAnswers[report.name]
    const timings =
      firstAnswerMs === undefined
        ? {}
        : { loadMs: await coldStartMs({ entry: report.entry }), firstAnswerMs }
    bundles.push(compare({ ...report, ...timings }))
  }
  return bundles
}

/** What one platform cannot serve in a build for both. */
function listGaps(deployment: Deployment): string[] {
  return [
    explainMissingWorker(deployment),
    explainMissingControllerWorker(deployment),
    deployment.config.policyBundle?.source.kind === 'r2' ? R2_NOTE : undefined,
  ].filter((gap) => gap !== undefined)
}

const R2_NOTE =
  'policyBundle.r2 is for the Worker: the Lambda functions cannot read it, and behave as if no policy bundle were available'

/** Pins the deployment's KMS public keys, using the credentials of the user. */
async function withKeys(io: Io, read: Deployment): Promise<Deployment> {
  const deployment = await pinKeys(read, {
    kms: createKms({ env: io.env }),
    cloud: openCloudKeys(read.config.kms, { env: io.env }),
    now: Date.now,
  })
  const { fetchedAt = '', keys = [], cloud = [] } = deployment.config.kms.pinned ?? {}
  const pinned = countAndList(
    [
      ...keys.map(({ keyId }) => keyId),
      ...cloud.map(({ key, version }) => `${key} (version ${version})`),
    ],
    'key',
  )
  io.err(
    `pinned ${pinned} as of ${fetchedAt}: a key that is disabled later stays trusted until the next build\n`,
  )
  return deployment
}

/** Throws `CommandError` where nothing can be written to the folder. */
async function writeBundles(
  io: Io,
  deployment: Deployment,
  { out: outDir, target }: BuildCommandOptions,
): Promise<BundleReport[]> {
  if (outDir.trim() === '') {
    throw new CommandError('--out: expected the name of a folder')
  }
  // This comes first, so that its error is not taken for one of the folder.
  checkCompiled()
  const begun = await missingFolders(outDir)
  try {
    await makeFolder(outDir)
    const warn = (message: string) => io.err(`${message}\n`)
    return await bundleFunctions({ deployment, outDir, platform: target && TARGETS[target], warn })
  } catch (thrown) {
    await removeAll(begun)
    if (thrown instanceof TooLargeError) throw thrown
    const reason = thrown instanceof AdmissionError ? thrown.message : knownFileReason(thrown)
    if (reason === undefined) throw thrown
    const message = `--out ${JSON.stringify(outDir)}: ${reason}`
    throw new CommandError(message, { cause: thrown })
  }
}

interface BuildData {
  deployment: string
  policies: readonly string[]
  clusters: readonly string[]
  /** Per cluster, the value of the `image-policy-set` audit annotation in its responses. */
  policySets: Readonly<Record<string, string>>
  bundles: readonly Measured[]
  cel?: readonly CelBundle[]
}

function text(io: Io, { deployment, policies, clusters, bundles, cel = [] }: BuildData): string {
  const { bold, dim } = io.colors
  const head = `deployment ${deployment.slice(0, 12)}: ${counted(policies.length, 'policy', 'policies')} (${joinPolicies(policies)}), ${countAndList(clusters, 'cluster')}`
  if (io.env[DEPLOYING_VARIABLE] && cel.length === 0) return `${bold(head)}\n`
  const rows = bundles.map((bundle) => row(io, bundle))
  const size = kilobytes(bundles[0]?.deploymentBytes ?? 0)
  const legend = `The total includes code that is loaded only when needed.\nYour config and policies add ${size} to each bundle.`
  const celRows = cel.map((bundle) => celRow(io, bundle))
  return `${bold(head)}\n${rows.join('')}${dim(legend)}\n${celRows.join('')}`
}

function celRow(io: Io, { name, bytes, loadMs, over }: CelBundle): string {
  const budget = CEL_BUDGETS[name]
  const size = budget.bytes === undefined ? '' : ` of ${kilobytes(budget.bytes)}`
  const load = `load ${loadMs.toFixed(1)} ms of ${budget.loadMs} ms`
  return `  ${name.padEnd(16)} ${kilobytes(bytes)}${size}, ${load}\n${overText(io, over)}`
}

function overText(io: Io, over: readonly string[]): string {
  return over.map((what) => `    ${io.colors.red(`over budget: ${what}`)}\n`).join('')
}

function row(io: Io, bundle: Measured): string {
  const { name, entry, totalBytes, loadMs, firstAnswerMs, over } = bundle
  const budget = BUDGETS[name]
  const sizes = [
    `${kilobytes(countStartBytes(bundle))} at cold start${formatBudget(budget.startBytes)}`,
    `${kilobytes(totalBytes)} in total${formatBudget(budget.totalBytes)}`,
    ...(loadMs === undefined ? [] : [`load ${loadMs.toFixed(1)} ms`]),
    ...(firstAnswerMs === undefined
      ? []
      : [`first answer ${firstAnswerMs.toFixed(1)} ms of ${budget.firstAnswerMs} ms`]),
  ]
  return `  ${name.padEnd(16)} ${sizes.join(', ')}\n    ${io.colors.dim(entry)}\n${overText(io, over)}`
}

function formatBudget(bytes: number | undefined): string {
  return bytes === undefined ? '' : ` (budget ${kilobytes(bytes)})`
}

function countAndList(items: readonly string[], one: string, many?: string): string {
  return `${counted(items.length, one, many)} (${items.join(', ')})`
}

const HELP = `
Every error in the config and the policies is reported with its file, line and path, and nothing is
built. The bundles hold names of secrets, never secrets: Lambda and Node find them in the
environment and Workers in their bindings, unless the config lists them under \`secrets\`.
requirements.json lists what each Lambda function needs.

Exit codes: 0 built, 1 a budget is exceeded (--budgets), 2 bad input.

Examples:
  $ countersign build
  $ countersign build --target aws
  $ countersign build --config prod/countersign.yaml --out build/prod
  $ countersign build --cluster prod-eu --out build/prod-eu   # separate functions for one cluster
  $ countersign build --budgets --output json
  $ countersign build --pin-keys --out build/edge     # functions need no credentials for these keys
`

/**
 * Restricts a deployment to these clusters, dropping the tokens, policies and settings of all
 * others. Throws `CommandError` listing every unknown name.
 */
async function selectClusters(
  { config, policies, background = [] }: Deployment,
  names: readonly string[],
  configFile: string,
): Promise<Deployment> {
  const known = config.clusters.map(({ name }) => name)
  const unknown = names.filter((name) => !known.includes(name))
  if (unknown.length > 0) {
    const message = `${configFile} has no cluster ${unknown.join(', ')}; it has ${known.join(', ')}`
    throw new CommandError(message)
  }
  const clusters = config.clusters.filter(({ name }) => names.includes(name))
  const isOwn = (policy: CompiledPolicy) =>
    clusters.some((cluster) => cluster.policies?.includes(policyKey(policy)) ?? true)
  return hashDeployment({ ...config, clusters }, policies.filter(isOwn), background.filter(isOwn))
}
