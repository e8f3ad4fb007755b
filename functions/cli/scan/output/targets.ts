import { REPORT_FORMATS, type ReportFormat } from '#shared/scan/reports/formats.ts'
import { badInput } from '../../common/faults.ts'
import type { ScanFlags } from '../options.ts'

/** Where the reports go. */
export interface ReportTargets {
  printed: ReportFormat
  filed: { format: ReportFormat; file: string }[]
}

/** Reads every `-o FORMAT[=FILE]`. Throws `CONFIG_INVALID`. */
export function targetsOf({ output = [], dryRun }: ScanFlags): ReportTargets {
  const targets = [...new Set(output)].map(targetOf)
  const [printed = 'text', second] = targets.filter(isPrinted).map(({ format }) => format)
  if (second !== undefined) throw taken(second, `the ${printed} report`)
  if (dryRun && printed !== 'text') throw taken(printed, 'the diff')
  return { printed, filed: targets.filter((target) => !isPrinted(target)) }
}

function targetOf(typed: string): ReportTargets['filed'][number] {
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

function taken(format: ReportFormat, by: string): Error {
  return badInput(`-o ${format}: standard output already carries ${by}; use -o ${format}=FILE`)
}
