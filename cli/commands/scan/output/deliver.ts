import { STDIN } from '#cli/common/input.ts'
import type { ExitCode } from '#cli/common/io.ts'
import { printError } from '#cli/common/output.ts'
import { packageVersion } from '#cli/common/package.ts'
import type { ScanReport } from '#shared/scan/report.ts'
import { type ReportSettings, renderReport } from '#shared/scan/reports/formats.ts'
import type { ScanDelivery, ScanJob } from '../job.ts'
import { IGNORE_FILE } from '../sources/exclusions.ts'
import { printChunks, writeChunks } from './write.ts'

/** Writes every report. Standard output comes last, because its reader may close it at any time. */
export async function deliver(job: ScanJob, outcome: ScanDelivery): Promise<ExitCode> {
  const { io, flags, targets } = job
  const report = withHint(outcome.report)
  const settings: ReportSettings = {
    files: outcome.input.files,
    version: packageVersion(),
    now: Date.now(),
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
  io.presetExitCode(exitCode)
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

/** Adds one hint on how to exclude files that are not manifests. */
function withHint(report: ScanReport): ScanReport {
  const stray = report.faults.find(
    ({ message, place }) => message.startsWith('not a Kubernetes object') && place?.file !== STDIN,
  )
  if (stray === undefined) return report
  const message = `${stray.message}; leave such files out with --exclude or in ${IGNORE_FILE}`
  return {
    ...report,
    faults: report.faults.map((each) => (each === stray ? { ...stray, message } : each)),
  }
}
