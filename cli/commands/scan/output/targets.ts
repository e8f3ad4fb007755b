import { badInput } from '#cli/common/errors.ts'
import { REPORT_FORMATS, type ReportFormat } from '#shared/scan/reports/formats.ts'
import type { ScanFlags } from '../options.ts'

export interface ReportTargets {
  printed: ReportFormat
  filed: { format: ReportFormat; file: string }[]
}

/** Reads every `-o FORMAT[=FILE]`. Throws `CONFIG_INVALID`. */
export function parseTargets({ output = [], outputFile, dryRun }: ScanFlags): ReportTargets {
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
