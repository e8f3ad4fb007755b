import { badInput } from '#cli/common/errors.ts'
import { refuseStdinTwice } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { isStream, statIfThere } from '#cli/files/paths.ts'
import type { RenderJob } from '#cli/render/job.ts'
import type { SourceFile } from '#cli/sources/gather.ts'
import { isStdin } from '#cli/sources/walk.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { REPORT_FORMATS, type ReportFormat } from '#shared/tools/scan/reports/formats.ts'
import { type ScanFlags, toScanSettings } from './options.ts'

/** How long a scan without a path waits for a pipe, in milliseconds. Most charts render faster. */
const STDIN_WAIT_MS = 3000

interface ReportTargets {
  printed: ReportFormat
  filed: { format: ReportFormat; file: string }[]
}

/** A validated command line. */
export interface ScanJob extends RenderJob {
  paths: readonly string[]
  flags: ScanFlags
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
      io.err('countersign scan: standard input is not scanned; add - to the paths to scan it\n')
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

/** Reads every `-o FORMAT[=FILE]`. Throws `CONFIG_INVALID`. */
function parseTargets({ output = [], outputFile, dryRun }: ScanFlags): ReportTargets {
  const named = [...new Set(output)].map(parseTarget)
  const targets = outputFile === undefined ? named : redirect(named, outputFile)
  const [printed = 'text', second] = targets.filter(isPrinted).map(({ format }) => format)
  if (second !== undefined) throw createConflictError(second, `the ${printed} report`)
  if (dryRun && printed !== 'text') throw createConflictError(printed, 'the diff')
  return { printed, filed: targets.filter((target) => !isPrinted(target)) }
}

/** `--output-file FILE` is `-o FORMAT=FILE` for the report that would be printed. */
function redirect(targets: ReportTargets['filed'], file: string): ReportTargets['filed'] {
  const [format = 'text', second] = targets.filter(isPrinted).map((each) => each.format)
  if (second !== undefined) throw badInput(`--output-file holds one report; use -o ${second}=FILE`)
  return [...targets.filter((each) => !isPrinted(each)), parseTarget(`${format}=${file}`)]
}

function parseTarget(typed: string): ReportTargets['filed'][number] {
  const [name, file = '-'] = typed.split(/=(.*)/s)
  const format = REPORT_FORMATS.find((each) => each === name?.toLowerCase())
  if (format !== undefined && file !== '') return { format, file }
  throw badInput(
    `-o ${typed}: expected FORMAT or FORMAT=FILE, with one of ${REPORT_FORMATS.join(', ')}`,
  )
}

function isPrinted({ file }: { file: string }): boolean {
  return file === '-' || file === '/dev/stdout'
}

function createConflictError(format: ReportFormat, by: string): Error {
  return badInput(`-o ${format}: standard output is already used for ${by}; use -o ${format}=FILE`)
}

/**
 * Returns standard input if it has data. CI jobs get an empty or an idle pipe. An idle one looks
 * like a slow `helm template`, so this throws `CONFIG_INVALID` for it.
 */
async function detectPipedInput(io: Io): Promise<Io['input'] | undefined> {
  const chunks = io.input[Symbol.asyncIterator]()
  let timer: NodeJS.Timeout | undefined
  const patience = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), STDIN_WAIT_MS)
  })
  const first = await Promise.race([chunks.next(), patience]).finally(() => clearTimeout(timer))
  if (first === undefined) {
    throw badInput(
      'no path was given, and standard input has sent nothing yet: use "scan -" to wait for it, or "scan ." for this folder',
    )
  }
  return first.done ? undefined : resumed(first.value, chunks)
}

async function* resumed(first: Uint8Array, rest: AsyncIterator<Uint8Array>): Io['input'] {
  yield first
  yield* { [Symbol.asyncIterator]: () => rest }
}
