import { VERSION } from '#functions/adapters/build.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { REPORT_FORMATS, renderReport } from '#shared/tools/scan/reports/formats.ts'
import { flag, type OptionReaders, oneOf, readOptions, refuse } from './arguments.ts'
import { toInputFiles } from './inputs.ts'
import type { RenderFormat, RenderOptions } from './types.ts'

const READERS = { manifests: toInputFiles, color: flag } satisfies OptionReaders<RenderOptions>
const readFormat = oneOf<RenderFormat>([...REPORT_FORMATS, 'baseline'])

/** The report of a scan in a format of `countersign scan -o`, or as a baseline file. */
export async function render(
  report: ScanReport,
  format: RenderFormat,
  options: RenderOptions = {},
): Promise<string> {
  if (!Array.isArray(report?.objects)) refuse('report', 'the result of scan', report)
  const chosen = readFormat(format, 'format')
  const { manifests: files = [], color: hasColor = false } = readOptions(options, READERS)
  if (chosen === 'baseline') {
    const { formatBaseline } = await import('#shared/tools/scan/suppressions/baseline.ts')
    return formatBaseline(report)
  }
  const settings = { files, hasColor, version: VERSION, now: Date.now() }
  return [...(await renderReport(chosen, report, settings))].join('')
}
