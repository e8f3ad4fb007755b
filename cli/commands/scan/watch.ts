import type { ExitCode } from '#cli/common/io.ts'
import { printError } from '#cli/common/output/print.ts'
import { DiskWatch } from '#cli/common/watch.ts'
import { CONFIG_NAMES } from '#cli/config/default-path.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { ScanJob } from './job.ts'

/** `--watch`. Each scan watches a path before it reads it, so no change falls between two scans. */
export async function keepScanning(
  { io, flags }: ScanJob,
  scan: (watch: DiskWatch) => Promise<ExitCode>,
): Promise<ExitCode> {
  io.runUntilStopped()
  while (!io.signal.aborted) {
    const watch = new DiskWatch()
    try {
      const configs = flags.config === undefined ? CONFIG_NAMES : [flags.config]
      if (flags.project) for (const file of configs) watch.file(file)
      await scan(watch).catch((thrown: unknown) => {
        printError(io, 'countersign scan', thrown)
        for (const file of failingFiles(thrown)) watch.file(file)
      })
      const time = new Date().toTimeString().slice(0, 'hh:mm:ss'.length)
      if (!flags.quiet) io.err(`\n${time} watching for changes; press Ctrl-C to stop\n\n`)
      await watch.changed(io.signal)
    } finally {
      watch.close()
    }
  }
  // An interrupted watch must not look like a pass.
  return 2
}

/** A project that fails to load cannot list its files, so they are taken from its errors. */
function failingFiles(thrown: unknown): string[] {
  const errors = thrown instanceof AdmissionError ? thrown.errors : []
  return errors.map(({ path }) => path.replace(/(:\d+)+$/, ''))
}
