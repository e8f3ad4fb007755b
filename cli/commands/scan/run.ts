import { refuseInterrupted } from '#cli/common/errors.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import type { DiskWatch } from '#cli/common/watch.ts'
import type { ScanInput } from '#shared/scan/input.ts'
import { scanFiles } from '#shared/scan/judge/scan.ts'
import type { ScanPorts } from '#shared/scan/ports.ts'
import type { ScanReport } from '#shared/scan/report.ts'
import { openImages } from './images/project.ts'
import { readScanInput } from './input.ts'
import { createJob, type GatheredInput, type ScanDelivery, type ScanJob } from './job.ts'
import { limitInlining } from './optimizer.ts'
import type { ScanFlags } from './options.ts'
import { deliver } from './output/deliver.ts'
import { createProgressReporter } from './output/progress.ts'

export async function runScan(
  io: Io,
  paths: readonly string[],
  flags: ScanFlags,
): Promise<ExitCode> {
  const job = await createJob(io, paths, flags)
  if (!flags.watch) return scanOnce(job)
  const { keepScanning } = await import('./watch.ts')
  return keepScanning(job, (watch) => scanOnce(job, watch))
}

async function scanOnce(job: ScanJob, watch?: DiskWatch): Promise<ExitCode> {
  const { io, flags } = job
  const project = await openImages(io, flags)
  try {
    const input = await io.killable(() => readScanInput(job, project, watch))
    await limitInlining(input.files)
    const outcome = await getOutcome(job, input, (each) => judge(job, each, project.images))
    refuseInterrupted(io.signal)
    const exitCode = await deliver(job, outcome)
    refuseInterrupted(io.signal)
    return exitCode
  } finally {
    project.close()
  }
}

async function getOutcome(
  job: ScanJob,
  input: GatheredInput,
  scan: (input: ScanInput) => Promise<ScanReport>,
): Promise<ScanDelivery> {
  const { fix, writeBaseline } = job.flags
  const outcome = fix
    ? await (await import('./fix.ts')).fixOnDisk(job, input, scan)
    : { input, report: await scan(input) }
  if (writeBaseline === undefined) return outcome
  const { withNewBaseline } = await import('./baseline.ts')
  return withNewBaseline(job.io, writeBaseline, outcome, scan)
}

async function judge(
  { io, flags }: ScanJob,
  input: ScanInput,
  images: ScanPorts['images'],
): Promise<ScanReport> {
  const progress = createProgressReporter(io, input.files.length, flags.quiet === true)
  try {
    return await io.killable(() => scanFiles(input, { now: Date.now(), images, progress }))
  } finally {
    io.status?.('')
  }
}
