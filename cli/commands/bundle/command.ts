import path from 'node:path'
import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { checkDefaultDeny } from '#cli/common/default-deny/check.ts'
import { readDeployment } from '#cli/common/deployment.ts'
import { CommandError } from '#cli/common/errors.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { openCloudKeys, withUserLogins } from '#cli/common/logins/cloud-keys.ts'
import { formatOption, listWarnings, print } from '#cli/common/output/print.ts'
import { describeRolloutOrder } from '#cli/common/rollout-order.ts'
import { readConfig } from '#cli/config/files.ts'
import { writeWhole } from '#cli/files/write.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createKms, type Platform } from '#functions/adapters/ports.ts'
import { utf8 } from '#shared/bytes.ts'
import type { Config, PolicyBundleConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { joinPolicies } from '#shared/listing.ts'
import {
  type BundleSummary,
  type PolicyBundleVerdict,
  readBundleFile,
  verifyBundle,
} from './check.ts'
import { type BundleTimes, createPayload, createSigner, signBundle } from './write.ts'

interface BundleOptions {
  config: string
  out: string
  key?: string
  sequence?: string
  expiresIn?: string
  pinKeys?: true
  inspect?: string
  output: Format
}

export function bundleCommand(cli: Cli): Command {
  return new Command('bundle')
    .description(
      'Sign the policies as a bundle that running functions load, or check such a bundle.',
    )
    .addOption(configOption('required', 'the config; policyBundle.key names the signing key'))
    .option('--out <file>', 'output file', 'dist/policies.json')
    .option('--key <file>', 'PEM private key, if policyBundle.key is a file')
    .option(
      '--sequence <number>',
      'must increase with every bundle (default: the seconds since 1970)',
    )
    .option(
      '--expires-in <time>',
      'time until the bundle expires, such as 36h or 30d (default: no expiry)',
    )
    .option('--pin-keys', 'fetch public keys from AWS, Azure and Google Cloud now and embed them')
    .option('--inspect <file>', 'verify this bundle and show its contents; writes nothing')
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(
      cli.action('bundle', (options: BundleOptions) =>
        options.inspect === undefined
          ? make(cli.io, options, Date.now())
          : inspect(cli.io, { ...options, inspect: options.inspect }, Date.now()),
      ),
    )
}

async function make(io: Io, options: BundleOptions, now: number): Promise<ExitCode> {
  const { out, pinKeys } = options
  const {
    deployment: read,
    policies,
    leftOut,
    warnings: ofFiles,
  } = await readDeployment(options.config, { checksMaxDays: true })
  const settings = getSettings(read.config, options.config)
  const times = getTimes(options, now)
  const signer = await createSigner(settings, read.config, { keyFile: options.key, env: io.env })
  const deployment = pinKeys ? await withKeys(io, read, now) : read
  const warnings = [...ofFiles, ...(await checkDefaultDeny(deployment))]
  if (warnings.length > 0) io.err(`notes on ${policies}:\n${listWarnings(warnings)}`)
  const text = await signBundle(createPayload(deployment, times, leftOut), signer)
  const context = { config: read.config, platform: createPlatform(io, read.config), now }
  const verdict = await verifyBundle(out, utf8(text), context)
  // Never write a policy bundle that the functions would refuse.
  if (verdict.verdict === 'refused') throw new CommandError(verdict.reason)
  await writeWhole([{ file: out, content: text }])
  report(io, options.output, verdict)
  if (options.output === 'text') io.out(describeRolloutOrder(deployment) + adviseChecks(policies))
  return 0
}

function adviseChecks(policyFolder: string): string {
  return `Nothing checks these policies before they get traffic: run \`countersign audit --policies ${policyFolder}\` before you upload the bundle, and \`countersign status\` after.\n`
}

async function inspect(
  io: Io,
  options: BundleOptions & { inspect: string },
  now: number,
): Promise<ExitCode> {
  const { config } = await readConfig(options.config)
  getSettings(config, options.config)
  // Files that do not load must not keep anybody from inspecting a bundle.
  const files = await readDeployment(options.config).catch((thrown: unknown) => {
    if (!(thrown instanceof AdmissionError)) throw thrown
  })
  const verdict = await getVerdict(options.inspect, {
    config,
    ...(files && { built: files.deployment }),
    platform: createPlatform(io, config),
    now,
  })
  report(io, options.output, verdict)
  return verdict.verdict === 'accepted' ? 0 : 1
}

async function getVerdict(
  file: string,
  context: Parameters<typeof verifyBundle>[2],
): Promise<PolicyBundleVerdict> {
  try {
    return await verifyBundle(file, await readBundleFile(file), context)
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError) || thrown.code !== 'POLICY_BUNDLE_REFUSED') throw thrown
    return { verdict: 'refused', reason: thrown.message, summary: undefined }
  }
}

function getSettings({ policyBundle }: Config, file: string): PolicyBundleConfig {
  if (policyBundle !== undefined) return policyBundle
  const message = `${file} has no policyBundle: add one with the location of the bundle and its signing key`
  throw new CommandError(message)
}

function getTimes({ sequence, expiresIn }: BundleOptions, now: number): BundleTimes {
  const number = sequence === undefined ? Math.floor(now / 1000) : Number(sequence)
  if (!Number.isSafeInteger(number) || number < 1) {
    throw new CommandError('--sequence: expected a positive integer')
  }
  const lifetimeMs = expiresIn === undefined ? undefined : getLifetime(expiresIn)
  return {
    sequence: number,
    issuedAt: now,
    ...(lifetimeMs !== undefined && { expiresAt: now + lifetimeMs }),
  }
}

function getLifetime(text: string): number {
  const [, count, unit] = /^([1-9]\d{0,4})(m|h|d)$/.exec(text) ?? []
  const ms = { m: 60_000, h: 3_600_000, d: 86_400_000 }[unit ?? '']
  if (ms !== undefined) return Number(count) * ms
  throw new CommandError('--expires-in: expected minutes, hours or days, such as 30d')
}

/** Pins the deployment's KMS public keys, using the credentials of the user. */
async function withKeys(io: Io, read: Deployment, now: number): Promise<Deployment> {
  const { pinKeys } = await import('#cli/common/pin-keys.ts')
  return pinKeys(read, {
    kms: createKms({ env: io.env }),
    cloud: openCloudKeys(read.config.kms, { env: io.env }),
    now: () => now,
  })
}

function createPlatform({ env }: Io, { kms }: Config): Platform {
  return withUserLogins(kms, {
    env,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
  })
}

function report(io: Io, format: Format, verdict: PolicyBundleVerdict): void {
  const { summary, ...rest } = verdict
  const data = summary && { ...summary, file: path.relative('', summary.file) || summary.file }
  print(io, format, { ...rest, ...data }, () =>
    formatBundle(io, data === undefined ? verdict : { ...verdict, summary: data }),
  )
}

const HELP = `
Policies are checked and compiled as for \`build\`, and a bundle that the functions would refuse is
not written. Upload the file to the location in policyBundle. Functions poll it every
refreshSeconds. They load a bundle that is signed by policyBundle.key, names their endpoint and
clusters, and has a higher sequence than their current one; otherwise they keep the last good one. A
bundle does not change what clusters send: after new rules or selectors, apply the output of
\`webhooks\` as well.

Exit codes: 0 written or accepted, 1 refused, 2 bad input.

Examples:
  $ countersign bundle && aws s3 cp dist/policies.json s3://countersign-policies/bundles/prod.json
  $ countersign bundle --key policies.key --expires-in 30d --out prod.json
  $ countersign bundle --inspect prod.json --output json
`

function formatBundle(io: Io, result: PolicyBundleVerdict): string {
  const { bold, green, red } = io.colors
  const { verdict, summary } = result
  const lines = summary === undefined ? [] : formatSummary(summary)
  if (verdict === 'refused') return [red(result.reason), ...lines, ''].join('\n')
  const sets = Object.entries(result.policySets).map(([name, set]) => `${name} ${set}`)
  return [
    `${green('valid bundle:')} ${bold(summary?.file ?? '')}`,
    ...lines,
    row('deployment', result.deployment.slice(0, 12)),
    row('policy sets', sets.join(', ')),
    '',
  ].join('\n')
}

function formatSummary(summary: BundleSummary): string[] {
  const { bytes, bundle, sequence, issuedAt, ageSeconds, expiresAt, pinnedKeys } = summary
  return [
    row('policies', joinPolicies(summary.policies)),
    row('signed', `${issuedAt}, ${age(ageSeconds)} ago`),
    row('expires', expiresAt ?? 'never'),
    row('sequence', String(sequence)),
    row('SHA-256', bundle),
    row('size', `${bytes} bytes`),
    row('for', `${summary.endpoints.join(', ')}; clusters ${summary.clusters.join(', ')}`),
    ...(pinnedKeys === undefined ? [] : [row('pinned keys', String(pinnedKeys))]),
  ]
}

function row(name: string, value: string): string {
  return `  ${name.padEnd(12)} ${value}`
}

/** Formats an age in the largest unit that gives a count of at least two. */
function age(seconds: number): string {
  const units = [
    [86_400, 'days'],
    [3600, 'hours'],
    [60, 'minutes'],
  ] as const
  const [size, name] = units.find(([each]) => seconds >= 2 * each) ?? [1, 'seconds']
  return `${Math.floor(seconds / size)} ${name}`
}
