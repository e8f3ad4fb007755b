import { Option } from 'commander'
import { describeOneSidedPolicies } from '#cli/common/copies.ts'
import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { listNamedRoots } from '#cli/common/named-roots.ts'
import { writeOutput } from '#cli/common/output/file.ts'
import { escapePlain } from '#cli/common/output/terminal.ts'
import { readProject } from '#cli/common/printed-policy/project.ts'
import { readConfig } from '#cli/config/files.ts'
import { counted, numberText } from '#shared/numbers.ts'
import { printable } from '#shared/text.ts'
import { openSource } from '#shared/tools/fleet/audit/fleet.ts'
import { listSigners } from '#shared/tools/fleet/signers/list.ts'
import { draftPolicies } from '#shared/tools/fleet/signers/policies.ts'
import type { SignersReport } from '#shared/tools/fleet/signers/report.ts'
import type { NamedRoot } from '#shared/tools/fleet/signers/trust.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { type InputOptions, loadInputs } from '../inputs.ts'
import { checkPrintFlags } from '../print-flags.ts'
import {
  describeCoverage,
  describePolicies,
  draftDefaultDeny,
  omitMatched,
  renderPolicies,
} from './policies.ts'
import { describeGaps, renderSigners } from './text.ts'

interface SignersFlags extends InputOptions {
  output: string
  outputFile?: string
  verbose?: boolean
  printPolicies?: boolean
  defaultDeny?: boolean
}

type Writer = (report: SignersReport, io: Io, isVerbose: boolean) => string

const WRITERS: Readonly<Record<string, Writer>> = {
  text: renderSigners,
  json: (report) => `${JSON.stringify(report, null, 2)}\n`,
  yaml: (report) => kubernetesYaml(report),
}

export function signersOption(): Option {
  return new Option(
    '--signers',
    'list who signed each running image, with attestors to copy, instead of evaluating policies',
  ).conflicts(['policies', 'html', 'writeReports'])
}

export function printPoliciesOption(): Option {
  return new Option(
    '--print-policies',
    'like --signers, but print Audit policies that trust the signers that were found',
  )
    .implies({ signers: true })
    .conflicts(['policies', 'html', 'writeReports'])
}

export function defaultDenyOption(): Option {
  return new Option(
    '--default-deny',
    'with --print-policies, also print a policy against images without a known signer',
  )
}

/** `countersign audit --signers`. */
export async function auditSigners(io: Io, options: SignersFlags): Promise<ExitCode> {
  const { output, outputFile = '-', verbose = false, printPolicies } = options
  const write = WRITERS[output]
  if (printPolicies) checkPrintFlags('--print-policies', options)
  if (write === undefined)
    throw badInput(`--signers cannot be written as ${output}: use -o text, json or yaml`)
  const { deployment, targets, notes, live } = await loadInputs(io, options)
  const { roots, warnings } = await loadRoots(options.config)
  const say = (line: string) => io.err(escapePlain(`countersign audit: ${printable(line)}\n`))
  for (const note of [...notes, ...warnings]) say(note)
  const sources = targets.map((target) => ({
    name: target.cluster.name,
    open: () => openSource(target),
  }))
  io.status?.(`auditing: listing the Pods of ${counted(targets.length, 'cluster')}`)
  const report = await listSigners(sources, {
    policies: deployment.policies,
    roots,
    live,
    now: Date.now,
    signal: io.signal,
    onProgress: (done, total) =>
      io.status?.(`auditing: ${numberText(done)} of ${counted(total, 'image')} examined`),
  }).finally(() => io.status?.(''))
  refuseInterrupted(io.signal)
  if (printPolicies) {
    const project = await readProject(deployment.policies, deployment.config)
    const open = options.defaultDeny ? omitMatched(report, project, say) : report
    const policies = await draftPolicies(open, deployment.policies, roots)
    const last = options.defaultDeny ? draftDefaultDeny(deployment.policies, say) : []
    if (policies.length + last.length > 0)
      await writeOutput(io, outputFile, () => [renderPolicies(policies, report, project, last)], {
        isNew: true,
      })
    for (const line of [...describeCoverage(policies, open), ...describeGaps(report)]) say(line)
    for (const line of describePolicies(policies, report, project, outputFile)) say(line)
    for (const line of await describeOneSidedPolicies(project.policies, project.copies)) say(line)
    return report.exitCode
  }
  await writeOutput(io, outputFile, (to) => [write(report, to, verbose)])
  if (output !== 'text' || outputFile !== '-') for (const line of describeGaps(report)) say(line)
  return report.exitCode
}

async function loadRoots(file: string): Promise<{ roots: NamedRoot[]; warnings: string[] }> {
  const { config, trust } = await readConfig(file)
  const roots = listNamedRoots(config, trust.options)
  return { roots, warnings: trust.notes().map(({ message }) => `warning: ${message}`) }
}
