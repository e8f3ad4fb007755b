import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { findClusters, loadDeployment, onStderr } from '#cli/common/deployment.ts'
import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import { parseTimeout } from '#cli/common/flags.ts'
import type { Cli, ExitCode, Format, Io } from '#cli/common/io.ts'
import { KUBECONFIG_OPTION } from '#cli/common/kubeconfig.ts'
import { chooseWaitForLag } from '#cli/common/lag.ts'
import { formatOption, print } from '#cli/common/output/print.ts'
import { readFleetStatus, STATUS_TIMEOUT_MS } from '#cli/common/status/fleet.ts'
import { LAG_MS } from '#shared/tools/fleet/inspect/functions/ask-again.ts'
import { renderText } from './text.ts'

/** Longer than anybody waits, and short enough for a timer. Milliseconds. */
const MAX_TIMEOUT_MS = 3_600_000

interface Flags {
  config: string
  cluster?: string[]
  kubeconfig?: string
  timeout?: string
  output: Format
}

export function statusCommand(cli: Cli): Command {
  return new Command('status')
    .description('Tell whether the clusters are protected and up to date.')
    .option('--cluster <names...>', 'only these clusters (default: all)')
    .addOption(configOption('required'))
    .option(...KUBECONFIG_OPTION)
    .option(
      '--timeout <duration>',
      `how long to wait for each cluster (default: ${STATUS_TIMEOUT_MS / 1000}s, and ${(STATUS_TIMEOUT_MS + LAG_MS) / 1000}s with a Worker)`,
    )
    .addOption(formatOption())
    .addHelpText('after', HELP)
    .action(cli.action('status', (flags: Flags) => run(cli.io, flags)))
}

function readTimeout(text: string): number {
  const ms = parseTimeout(text)
  if (ms !== undefined && ms <= MAX_TIMEOUT_MS) return ms
  throw badInput(`--timeout ${text}: expected a duration such as 10s, of at most 1h`)
}

async function run(io: Io, flags: Flags): Promise<ExitCode> {
  const givenMs = flags.timeout === undefined ? undefined : readTimeout(flags.timeout)
  const { deployment, rootWarnings, skipped } = await loadDeployment(
    flags.config,
    onStderr(io, 'status'),
  )
  const clusters = findClusters(deployment.config, flags.cluster, flags.config)
  if (clusters.length === 0) throw badInput(`${flags.config} has no cluster`)
  io.status?.(`asking ${clusters.length === 1 ? 'the cluster' : `${clusters.length} clusters`}`)
  // The rest of a given timeout is left for examining the cluster.
  const waitForLag = chooseWaitForLag(io, deployment.config, flags.config, givenMs && givenMs / 3)
  const report = await readFleetStatus(io, deployment, clusters, {
    ...flags,
    timeoutMs: givenMs ?? STATUS_TIMEOUT_MS + (waitForLag ? LAG_MS : 0),
    rootWarnings,
    skipped,
    waitForLag,
  })
  io.status?.('')
  refuseInterrupted(io.signal)
  print(io, flags.output, report, () => renderText(report, io))
  return report.exitCode
}

const HELP = `
For all clusters at once, status compares the webhooks with your config and policies, looks for
break-glass namespaces, and creates a Pod as a dry run. The functions answer that Pod through the
cluster's API server, and say which version, policies and mode they run. Static webhooks are tested
only by that Pod. In further dry runs, the functions try their keys and verify a sample of the
running Pods, with the current MutatingPolicies applied. Status writes nothing and needs no token.

The table says how many of the running images need a signature to pass a denying policy, and how
many are on trial. A cluster that matches your files but denies no unsigned image has the status
"audit-only" or "covers-nothing". A cluster that denies unsigned images but does not match your
files has the status "differs". One that denies what cannot be verified during an outage has the
status "fails-closed".

For a cluster with a verified list, status also says how many workloads would come back during an
outage, as of the last refresh, when the list expires, and which policies would block listed Pods.

A cluster is reached by the kubeconfig context in clusters[].context, or else by its name.

Exit codes: 0 every cluster is "protected", "audit-only" or "covers-nothing", 1 a cluster has
the status "differs", "fails-closed" or "not-protected", 2 a cluster is "unknown", or bad input.
If both 1 and 2 apply, the exit code is 1. A cluster that denies nothing can give 0: in JSON, check
that its enforcement is "denies". webhooks.forceIgnore and upcoming expiries are only notes.

Examples:
  $ countersign status
  $ countersign status --cluster prod-eu prod-us -o json
`
