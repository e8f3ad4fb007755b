import { Option } from 'commander'
import pLimit from 'p-limit'
import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import { repeatable } from '#cli/common/flags.ts'
import { parseImageFilters } from '#cli/common/image-filter.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { writeOutput } from '#cli/common/output/file.ts'
import { escapePlain } from '#cli/common/output/terminal.ts'
import { deduplicateCalls } from '#shared/engine/host-calls/deduplicate.ts'
import { counted } from '#shared/numbers.ts'
import { printable } from '#shared/text.ts'
import { CONCURRENT_CLUSTERS } from '#shared/tools/fleet/audit/fleet.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { type InputOptions, loadInputs } from '../inputs.ts'
import { checkPrintFlags, type PrintFlags } from '../print-flags.ts'
import { describeBlock, draftBlock } from './block.ts'
import { foreseeEffects } from './effects.ts'
import { createLookup } from './lookup.ts'
import type { ImageReport } from './report.ts'
import { searchUses } from './search.ts'
import { toReport } from './summary.ts'
import { describeGaps, renderSearch } from './text.ts'
import { listUses } from './uses.ts'

interface ImageFlags extends InputOptions, PrintFlags {
  verbose?: boolean
  printBlock?: boolean
}

const WRITERS: Readonly<Record<string, (report: ImageReport, isVerbose: boolean) => string>> = {
  text: renderSearch,
  json: (report) => `${JSON.stringify(report, null, 2)}\n`,
  yaml: (report) => kubernetesYaml(report),
}

export function imageOption(): Option {
  return repeatable(
    '--image <reference>',
    'find where this digest, tag or glob runs, instead of evaluating policies',
  ).conflicts(['policies', 'html', 'writeReports', 'signers', 'printPolicies', 'printExceptions'])
}

export function printBlockOption(): Option {
  return new Option('--print-block', 'with --image, print the policy that blocks its digests')
}

/** `countersign audit --image`. */
export async function auditImage(io: Io, options: ImageFlags): Promise<ExitCode> {
  const { output, outputFile = '-', verbose = false, printBlock, image } = options
  if (image === undefined) throw badInput('--print-block needs the image to block: add --image')
  if (printBlock) checkPrintFlags('--print-block', options)
  const write = WRITERS[output]
  if (write === undefined)
    throw badInput(`--image cannot be written as ${output}: use -o text, json or yaml`)
  const filters = parseImageFilters(image)
  const inputs = await loadInputs(io, options)
  const { deployment, targets } = inputs
  const say = (lines: readonly string[]) => {
    for (const line of lines) io.err(escapePlain(`countersign audit: ${printable(line)}\n`))
  }
  async function show<T>(step: string, work: Promise<T>): Promise<T> {
    io.status?.(`auditing: ${step}`)
    const result = await work.finally(() => io.status?.(''))
    refuseInterrupted(io.signal)
    return result
  }
  say(inputs.notes)
  const time = new Date().toISOString()
  const listed = await show(
    `listing the Pods of ${counted(targets.length, 'cluster')}`,
    pLimit(CONCURRENT_CLUSTERS).map(targets, listUses),
  )
  const lookup = await createLookup(deployment.policies, deduplicateCalls(inputs.live), io.signal)
  const uses = listed.flatMap((each) => each.uses)
  const { copies = [] } = deployment.config.registries
  const found = await show('reading manifests', searchUses(filters, uses, copies, lookup))
  const report = toReport({ time, images: image }, listed, found)
  if (printBlock || output !== 'text' || outputFile !== '-') say(describeGaps(report, verbose))
  if (!printBlock) {
    await writeOutput(io, outputFile, () => [write(report, verbose)])
    return report.exitCode
  }

  const used = uses.map((each) => each.image)
  const block = await draftBlock(report, found, deployment, used)
  // The block comes before the what-if, which can take minutes that an incident does not have.
  await writeOutput(io, outputFile, () => [block.text], { isNew: true })
  say(describeBlock(block, report, deployment))
  const effects = await show('trying the block', foreseeEffects(block, inputs, listed, found))
  say(effects.lines)
  const mayLack = block.missed.length > 0 || block.unknownRewrites.size > 0
  return report.exitCode === 2 || mayLack || effects.isIncomplete ? 2 : 0
}
