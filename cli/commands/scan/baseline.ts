import type { Io } from '#cli/common/io.ts'
import { toDiskPath } from '#cli/files/paths.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { formatBaseline } from '#shared/tools/scan/suppressions/baseline.ts'
import type { ScanDelivery } from './job.ts'
import { writeChunks } from './output/deliver.ts'

/** Writes the baseline, and returns the report that a scan with it would give. */
export async function withNewBaseline(
  io: Io,
  file: string,
  { input, report }: ScanDelivery,
  scan: (input: ScanInput) => Promise<ScanReport>,
): Promise<ScanDelivery> {
  const { name } = toDiskPath(file)
  if (report.faults.length > 0) {
    const message = `${name} was not written: some input has errors, so its findings would be missing`
    return { input, report: { ...report, faults: [...report.faults, { message }] } }
  }
  const text = formatBaseline(report)
  await writeChunks(io, file, [text])
  const written = {
    type: 'info',
    message: `wrote ${name}; pass it to later scans with --baseline`,
  } as const
  const next = { ...input, baseline: { name, text }, notices: [...(input.notices ?? []), written] }
  return { input: next, report: await scan(next) }
}
