import { badInput } from '#cli/common/errors.ts'
import { refuseStdinTwice } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import type { ScanInput } from '#shared/scan/input.ts'
import type { ScanReport } from '#shared/scan/report.ts'
import { type ScanFlags, toScanSettings } from './options.ts'
import { parseTargets, type ReportTargets } from './output/targets.ts'
import type { SourceFile } from './sources/gather.ts'
import { isStream, statIfThere } from './sources/paths.ts'
import { isStdin } from './sources/roots.ts'
import { detectPipedInput } from './sources/stdin.ts'

/** A validated command line. */
export interface ScanJob {
  io: Io
  paths: readonly string[]
  flags: ScanFlags
  settings: Omit<ScanInput, 'files'>
  targets: ReportTargets
}

export interface GatheredInput extends ScanInput {
  files: readonly SourceFile[]
}

/** A report and its input. */
export interface ScanDelivery {
  input: ScanInput
  report: ScanReport
  /** What `--fix --dry-run` prints. */
  diff?: string[]
}

/** Validates the command line, and picks the input if it has no path. Throws `CONFIG_INVALID`. */
export async function createJob(
  io: Io,
  paths: readonly string[],
  flags: ScanFlags,
): Promise<ScanJob> {
  const job = { io, paths, flags, settings: toScanSettings(flags), targets: parseTargets(flags) }
  const { policies = [], old = [], library = [], baseline = [], writeBaseline } = flags
  const read = [paths, policies, old, library, baseline].flat()
  // An unset shell variable would otherwise mean the working folder.
  if ([...read, writeBaseline].includes('')) throw badInput('a path is empty')
  if (writeBaseline === '-') throw badInput('--write-baseline needs a file')
  refuseStdinTwice(read)
  if (flags.watch && read.some((each) => isStdin(each) || isStream(statIfThere(each))))
    throw unwatchable()
  if (paths.length > 0) {
    if (!read.some(isStdin) && io.isInputSent?.())
      io.err('countersign scan: standard input is not scanned; add - to the paths for that\n')
    return job
  }
  return read.some(isStdin) || !io.isInputRedirected() ? { ...job, paths: ['.'] } : withPipe(job)
}

async function withPipe(job: ScanJob): Promise<ScanJob> {
  const input = await detectPipedInput(job.io)
  if (input && job.flags.watch) throw unwatchable()
  if (input) return { ...job, paths: ['-'], io: { ...job.io, input } }
  job.io.err('countersign scan: standard input is empty, so the working folder is scanned\n')
  return { ...job, paths: ['.'] }
}

function unwatchable(): Error {
  return badInput('--watch needs files: a pipe can be read only once')
}
