import { setImmediate } from 'node:timers/promises'
import { Command } from 'commander'
import { configOption } from '#cli/common/config-option.ts'
import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import { repeatable } from '#cli/common/flags.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { KUBECONFIG_OPTION } from '#cli/common/kubeconfig.ts'
import { renderLetsIn } from '#cli/common/lets-in/render.ts'
import { outputFileOption, writeOutput } from '#cli/common/output/file.ts'
import { formatOption } from '#cli/common/output/print.ts'
import { escapePlain, withoutColors } from '#cli/common/output/terminal.ts'
import { readFleetStatus } from '#cli/common/status/fleet.ts'
import { refuseOverwrite } from '#cli/files/overwrite.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { ReportApi } from '#shared/events/policy-report.ts'
import { counted, numberText } from '#shared/numbers.ts'
import {
  describeNative,
  describeUnforeseen,
  describeUnlisted,
  describeWebhooks,
  listSkipped,
  summarizeUnforeseen,
} from '#shared/tools/fleet/audit/blind-spots.ts'
import { writeAuditCsv } from '#shared/tools/fleet/audit/csv.ts'
import type { AuditOptions } from '#shared/tools/fleet/audit/fleet.ts'
import { describeCoverage } from '#shared/tools/fleet/audit/image-states.ts'
import { describeUnused } from '#shared/tools/fleet/audit/policy-coverage.ts'
import type { AuditReport, ClusterAudit } from '#shared/tools/fleet/audit/report.ts'
import { DUMP_COMMAND } from '#shared/tools/fleet/audit/resources.ts'
import { describeWarnings } from '#shared/tools/fleet/audit/warnings.ts'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { forecastOutage } from '#shared/tools/fleet/verified-list/forecast/count.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { expiresOption, printExceptionsOption } from './exceptions/flags.ts'
import { printExceptions } from './exceptions/run.ts'
import { renderPage } from './html/page.ts'
import { auditImage, imageOption, printBlockOption } from './image/run.ts'
import { type InputOptions, loadInputs } from './inputs.ts'
import { collectInventories, type Inventories, renderInventory } from './inventory.ts'
import { compareWithProject } from './lets-in.ts'
import { createLossFinder } from './lost-protection.ts'
import { renderMarkdown, renderUnaudited } from './markdown.ts'
import { renderReports, saveReports, writeReportsOption } from './reports.ts'
import {
  auditSigners,
  defaultDenyOption,
  printPoliciesOption,
  signersOption,
} from './signers/run.ts'
import { renderText } from './text.ts'
import { tuneForAudit } from './tuning.ts'

/** How often a busy audit redraws its progress and lets signals be handled, milliseconds. */
const TICK_MS = 100

type Writer = (
  report: AuditReport,
  io: Io,
  options: AuditFlags & { status: StatusReport | undefined; inventories: Inventories },
) => Iterable<string>

const WRITERS = {
  text: (report, io, { verbose = false }) => [
    report.letsIn ? `${renderLetsIn(report.letsIn, io)}\n` : '',
    renderText(report, io, verbose),
  ],
  json: (report) => [`${JSON.stringify(report, null, 2)}\n`],
  yaml: renderYaml,
  csv: writeAuditCsv,
  html: (report, _, { status }) => renderPage(report, status),
  markdown: (report, io, { verbose = false }) => [renderMarkdown(report, io, verbose)],
  openreports: (report) => renderReports('openreports', report),
  policyreport: (report) => renderReports('policyreport', report),
  inventory: (report, _, { inventories, filename = [] }) =>
    renderInventory(report, inventories, filename.length > 0),
} satisfies Record<string, Writer>

interface AuditFlags extends InputOptions {
  output: 'text' | 'json' | 'yaml' | 'csv' | 'html' | 'markdown' | 'inventory' | ReportApi
  proposedConfig?: string
  outputFile?: string
  html?: string
  verbose?: boolean
  printPolicies?: boolean
  printBlock?: boolean
  defaultDeny?: boolean
  expires?: string
  writeReports?: ReportApi | true
}

/** `countersign audit`: evaluates the policies on running Pods, templates and other objects. */
export function auditCommand(cli: Cli): Command {
  return new Command('audit')
    .description('Check what runs in your clusters against the policies.')
    .addOption(configOption('required'))
    .option('--cluster <name...>', 'these clusters only (default: all clusters in the config)')
    .option(...KUBECONFIG_OPTION)
    .addOption(
      repeatable(
        '-f, --filename <file>',
        'audit a dump from kubectl get, or rendered manifests, instead of a cluster; - is standard input',
      ).conflicts('kubeconfig'),
    )
    .option('-p, --policies <path>', 'list what these policies let in, and what would newly fail')
    .option(
      '--proposed-config <file>',
      'with --policies, also compare this config and its trusted roots; no login or host is taken from it',
    )
    .addOption(imageOption())
    .addOption(printBlockOption())
    .addOption(signersOption())
    .addOption(printPoliciesOption())
    .addOption(defaultDenyOption())
    .addOption(printExceptionsOption())
    .addOption(expiresOption())
    .addOption(formatOption(Object.keys(WRITERS)))
    .addOption(outputFileOption())
    .option('--html <file>', 'also write the findings as one self-contained page')
    .addOption(writeReportsOption())
    .option('-v, --verbose', 'list every Pod and finding, and what the audit cannot foresee')
    .addHelpText('after', HELP)
    .action(cli.action('audit', (options: AuditFlags) => audit(cli.io, options)))
}

async function audit(io: Io, options: AuditFlags): Promise<ExitCode> {
  const { output, outputFile = '-', html, config, filename = [] } = options
  const { policies, proposedConfig } = options
  if (html === '-') throw badInput('--html needs a file: use -o html for standard output')
  if (options.defaultDeny && !options.printPolicies)
    throw badInput('--default-deny adds a policy to those that are printed: add --print-policies')
  if (options.expires !== undefined && !options.printExceptions)
    throw badInput('--expires dates the exceptions that are printed: add --print-exceptions')
  if (output === 'inventory' && policies !== undefined)
    throw badInput("-o inventory records the project's own policies: leave out --policies")
  if (proposedConfig !== undefined && policies === undefined)
    throw badInput('--proposed-config is compared together with its policies: add --policies')
  const outputs = [outputFile, html ?? '-'].filter((file) => file !== '-')
  const inputs = [config, ...filename.map((file) => (file === '-' ? '/dev/stdin' : file))]
  await refuseOverwrite(outputs, proposedConfig ? [...inputs, proposedConfig] : inputs)
  await tuneForAudit()
  if (options.image || options.printBlock) return auditImage(io, options)
  if (options.signers) return auditSigners(io, options)
  if (options.printExceptions) return printExceptions(io, options)
  const {
    deployment,
    skipped,
    ignoredExceptions: _,
    targets,
    notes,
    ...ports
  } = await loadInputs(io, options, (own) => writeUnaudited(io, options, own))
  for (const note of notes) io.err(escapePlain(`countersign audit: ${note}\n`))
  const letsIn =
    policies !== undefined &&
    ports.proposedDeployment &&
    (await compareWithProject(io, { ...options, policies }, deployment, ports.proposedDeployment))
  const onProgress = createProgress(io, targets.length)
  // The verified lists belong to the project's own policies, so a what-if names only the losses.
  const count: AuditOptions['forecastOutage'] = ports.proposed
    ? undefined
    : (cluster, ...rest) =>
        forecastOutage({ deployment, cluster, hash: ports.platform.hash }, ...rest)
  const inventories: Inventories = new Map()
  const audited = await auditClusters(deployment, targets, {
    ...ports,
    onProgress,
    ...(output === 'inventory' && collectInventories(inventories)),
    forecastOutage: count,
    warnOfLost: createLossFinder(deployment, ports),
  }).finally(() => io.status?.(''))
  const report: AuditReport = letsIn ? { letsIn, ...audited } : audited
  const hasStatus = (html !== undefined || output === 'html') && filename.length === 0
  const asked = targets.map(({ cluster }) => cluster)
  const status = hasStatus
    ? await readFleetStatus(io, deployment, asked, { ...options, skipped })
    : undefined
  refuseInterrupted(io.signal)
  const isSaved = await saveReports(io, report, targets, options.writeReports)
  const write: Writer = WRITERS[output]
  try {
    if (html !== undefined) await writeOutput(io, html, () => renderPage(report, status))
  } finally {
    // An audit takes minutes, so its result is not lost with a page that cannot be written.
    await writeOutput(io, outputFile, (to) =>
      write(report, to, { ...options, status, inventories }),
    )
  }
  if (output !== 'text' || outputFile !== '-') {
    for (const { name, error } of report.clusters)
      if (error)
        io.err(escapePlain(`countersign audit: cluster ${name} was not audited: ${error}\n`))
    const isUnproven = ({ webhooks, flavour }: ClusterAudit) =>
      webhooks === 'missing' || (webhooks === 'unknown' && flavour === 'static')
    for (const cluster of report.clusters.filter(isUnproven))
      io.err(
        escapePlain(`countersign audit: cluster ${cluster.name}: ${describeWebhooks(cluster)}\n`),
      )
    for (const line of describeUnlisted(report)) io.err(escapePlain(`countersign audit: ${line}\n`))
    // Policy reports are about workloads, so they have no place for the count.
    const isReports = output === 'openreports' || output === 'policyreport'
    if (letsIn && (isReports || output === 'csv'))
      io.err(escapePlain(withoutColors(renderLetsIn(letsIn, io))))
    for (const cluster of report.clusters)
      for (const line of [
        ...(isReports ? describeCoverage(cluster) : []),
        ...describeUnused(cluster),
        ...(output === 'inventory' ? describeWarnings(cluster) : []),
        ...(isReports || output === 'csv' ? describeNative(cluster) : []),
      ])
        io.err(escapePlain(`countersign audit: cluster ${cluster.name}: ${line}\n`))
    for (const line of options.verbose ? describeUnforeseen(report) : summarizeUnforeseen(report))
      io.err(`countersign audit: ${line}\n`)
    for (const { names, why } of listSkipped(report))
      io.err(escapePlain(`countersign audit: policy ${names} is left out: ${why}\n`))
  }
  return isSaved ? report.exitCode : 2
}

/** Policies that need their own config cannot be audited, and a reviewer has to see what they let in. */
async function writeUnaudited(io: Io, options: AuditFlags, own: Deployment): Promise<void> {
  const { policies, proposedConfig, output, outputFile } = options
  if (policies === undefined || proposedConfig === undefined) return
  const letsIn = await compareWithProject(io, { ...options, policies }, own, undefined)
  if (output === 'text') await writeOutput(io, outputFile, (to) => [renderLetsIn(letsIn, to)])
  else if (output === 'markdown') await writeOutput(io, outputFile, () => [renderUnaudited(letsIn)])
  // The other formats would need a report, and half of one could pass for a clean audit.
  else io.err(escapePlain(withoutColors(renderLetsIn(letsIn, io))))
}

/** Writes one cluster at a time, because the syntax tree of a whole fleet is large. */
function* renderYaml({
  clusters,
  policies,
  attestors,
  exceptions,
  ...head
}: AuditReport): Generator<string> {
  yield `${kubernetesYaml(head)}clusters:\n`
  for (const cluster of clusters) yield kubernetesYaml([cluster])
  yield kubernetesYaml({ policies, attestors, exceptions })
}

const HELP = `
Each Pod is evaluated as if it were created now, with the digest in its spec or else the one that it
runs. Each workload is evaluated too, and so is its next Pod, even if it has no Pods now.
ValidatingPolicies are also evaluated on the other stored objects that they match.
A cluster is reached by the kubeconfig context in clusters[].context, or else by its name.

Findings are listed by top owner, such as a Deployment or a CronJob:
  fail            it fails a policy, even one that only audits
  cannot-restart  a new Pod or a restart would fail: a moved tag, a deleted digest or the template
  not-covered     the webhooks exclude it
  unknown         the result could not be determined
  skip            it is admitted only because of an exception
A resource that the audit cannot list, such as Secrets, is "not audited" or "unknown".

The audit warns of a pinned digest that no tag points to any more, of a needed exception that ends
within 14 days, and of a workload whose scan will soon be too old. With --policies, it also warns of
an operator whose tags would be pinned to digests, and of a workload that would no longer come back
in an outage. A warning does not change the exit code.

With --policies, the output starts with what the change lets in, compared with the project's own
files. It says "Lets in nothing new" only with --proposed-config. That changes no exit code.

Exit codes: 0 clean, 1 findings, 2 bad input, or a cluster or result is unknown. A not-covered
finding gives 1 only in a namespace under break-glass. With --policies, only new findings give 1.
With --write-reports, a report that could not be written gives 2. --signers gives 0, or 2 if an
error may hide a signer. --print-exceptions gives 1 if an image fails and gets no exception.
--image gives 1 if the image runs or would start, and 2 if an error may hide it. --print-block
gives 0, or 2 if the block may be incomplete.

Examples:
  $ countersign audit --html audit.html
  $ countersign audit --cluster prod-eu -o csv --output-file audit.csv
  $ countersign audit --write-reports
  $ countersign audit -o inventory >> inventory.log
  $ countersign audit --image ghcr.io/vendor/agent:2.4.1
  $ countersign audit --image ghcr.io/vendor/agent:2.4.1 --print-block
  $ countersign audit --signers
  $ countersign audit --signers --print-policies --output-file policies/publishers.yaml
  $ countersign audit --print-exceptions --expires 2027-03-31 --output-file policies/exceptions.yaml
  $ countersign audit --policies policies        # all that the edited policies would deny
  $ countersign audit --policies policies-next   # only what today's policies do not deny
  $ countersign audit --policies next/policies --proposed-config next/countersign.yaml -o markdown
  $ ${DUMP_COMMAND} | countersign audit -f - --cluster prod-eu
`

/** Shows progress on standard error, if that is a terminal. */
function createProgress(io: Io, total: number): AuditOptions['onProgress'] {
  const pods = { listed: 0, evaluated: 0 }
  let clusters = 0
  let tickAt = 0
  io.status?.(`auditing: listing the Pods of ${counted(total, 'cluster')}`)
  return (step, count) => {
    pods[step] += count
    if (step === 'listed') clusters++
    if (Date.now() < tickAt) return undefined
    tickAt = Date.now() + TICK_MS
    const evaluated = `${numberText(pods.evaluated)} of ${counted(pods.listed, 'Pod')} audited`
    io.status?.(`auditing: ${clusters} of ${counted(total, 'cluster')} listed, ${evaluated}`)
    return setImmediate()
  }
}
