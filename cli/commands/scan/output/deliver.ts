import { refuseInterrupted } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { printError } from '#cli/common/output/print.ts'
import { packageVersion } from '#cli/common/package.ts'
import { isStream, statIfThere } from '#cli/files/paths.ts'
import { writeWhole } from '#cli/files/write.ts'
import { KIB } from '#shared/limits/units.ts'
import { type ReportSettings, renderReport } from '#shared/tools/scan/reports/formats.ts'
import type { ScanDelivery, ScanJob } from '../job.ts'

/** Each write is a system call, so small chunks are joined up to what a pipe holds. */
const BATCH_CHARS = 64 * KIB

/** Writes every report. Standard output comes last, because its reader may keep it waiting. */
export async function deliver(
  job: ScanJob,
  outcome: ScanDelivery,
  contact?: string,
): Promise<ExitCode> {
  const { io, flags, targets } = job
  const { report } = outcome
  const settings: ReportSettings = {
    files: outcome.input.files,
    version: packageVersion(),
    now: Date.now(),
    contact,
    detail: flags.verbose ? 'verbose' : 'normal',
  }
  let { exitCode } = report
  for (const { format, file } of targets.filed) {
    try {
      await writeChunks(io, file, await renderReport(format, report, settings))
    } catch (thrown) {
      exitCode = printError(io, 'countersign scan', thrown)
    }
  }
  const printed = await renderReport(targets.printed, report, {
    ...settings,
    ...(flags.quiet && { detail: 'quiet' }),
    hasColor: io.colors.isColorSupported,
    columns: io.columns,
  })
  await printChunks(io, printed, outcome.diff ? io.err : io.out)
  if (outcome.diff) await printChunks(io, outcome.diff)
  return exitCode
}

/** Prints chunks, and waits for backpressure. */
function printChunks(io: Io, chunks: Iterable<string>, print = io.out): Promise<void> {
  return io.killable(async () => {
    for (const batch of toBatches(chunks, io)) {
      print(batch)
      await io.drained()
    }
  })
}

/** Replaces a file atomically, or writes into a pipe or a device. Throws `CONFIG_INVALID`. */
export async function writeChunks(io: Io, file: string, chunks: Iterable<string>): Promise<void> {
  const write = () => writeWhole([{ file, content: toBatches(chunks, io) }])
  try {
    // A pipe can block for ever.
    await (isStream(statIfThere(file)) ? io.killable(write) : write())
  } catch (thrown) {
    const hasReaderLeft = Object((thrown as Error).cause).code === 'EPIPE'
    if (!hasReaderLeft) throw thrown
  }
}

function* toBatches(chunks: Iterable<string>, { signal }: Io): Generator<string> {
  let batch = ''
  for (const chunk of chunks) {
    batch += chunk
    if (batch.length < BATCH_CHARS) continue
    refuseInterrupted(signal)
    yield batch
    batch = ''
  }
  if (batch !== '') yield batch
}
