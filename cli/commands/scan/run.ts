import { refuseInterrupted } from '#cli/common/errors.ts'
import { limitInlining } from '#cli/common/inlining.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { createProgressReporter } from '#cli/common/output/progress.ts'
import type { DiskWatch } from '#cli/common/watch.ts'
import { findConfigIn } from '#cli/config/default-path.ts'
import { counted, numberText } from '#shared/numbers.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { scanFiles } from '#shared/tools/scan/judge/scan.ts'
import type { ScanPorts } from '#shared/tools/scan/ports.ts'
import { hideSecrets } from '#shared/tools/scan/read/secrets.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { readScanInput } from './input.ts'
import { createJob, type GatheredInput, type ScanDelivery, type ScanJob } from './job.ts'
import type { ScanFlags, ScanProject, ScanProjectOptions } from './options.ts'
import { deliver } from './output/deliver.ts'

/**
 * Inlining is limited only from this input size on. A smaller scan ends before V8 optimizes much.
 */
const MIN_CHARS = 200_000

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
  const project = await openProject(io, flags)
  try {
    const input = await readScanInput(job, project, watch)
    const chars = input.files.reduce((sum, { text }) => sum + text.length, 0)
    if (chars >= MIN_CHARS) await limitInlining()
    const outcome = await getOutcome(job, input, (each) => judge(job, each, project.kyverno))
    refuseInterrupted(io.signal)
    return await deliver(job, outcome, project.contact)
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
  kyverno: ScanPorts['kyverno'],
): Promise<ScanReport> {
  const show = createProgressReporter(io, flags.quiet === true)
  const progress: ScanPorts['progress'] = ({ objects, files }) =>
    show(() => {
      const done = `${numberText(files)} of ${counted(input.files.length, 'file')}`
      return `scanning: ${counted(objects, 'object')}, ${done}`
    })
  try {
    const report = await io.killable(() => scanFiles(input, { now: Date.now(), kyverno, progress }))
    return hideSecrets(report, input.files)
  } finally {
    io.status?.('')
  }
}

/** Finds the project, if any. Throws `CONFIG_INVALID`, and `POLICY_INVALID` for an unreadable folder. */
async function openProject(io: Io, options: ScanProjectOptions): Promise<ScanProject> {
  // Under --watch, a config can be made after the start.
  const config = options.config ?? (options.project ? findConfigIn('.')?.file : undefined)
  if (config === undefined && !options.verifyImages && options.registry === undefined) {
    return { kyverno: undefined, policies: [], paths: [], notices: [], close: () => undefined }
  }
  const { loadScanProject } = await import('./project/configured.ts')
  return loadScanProject(io, { ...options, config })
}
