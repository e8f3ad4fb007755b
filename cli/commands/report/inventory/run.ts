import { badInput } from '#cli/common/errors.ts'
import { parseImageFilters } from '#cli/common/image-filter.ts'
import type { ExitCode, Io } from '#cli/common/io.ts'
import { writeOutput } from '#cli/common/output/file.ts'
import { counted } from '#shared/numbers.ts'
import { printable } from '#shared/text.ts'
import { describeUnreadable, readLogs } from '../logs.ts'
import { parseTime } from '../time.ts'
import type { AuditEvent } from './audit-log.ts'
import { HistoryFold } from './history.ts'
import { renderPage } from './page.ts'
import type { History } from './types.ts'
import { renderCsv, renderJson, renderText } from './writers.ts'

const WRITERS: Readonly<Record<string, (history: History, io: Io) => Iterable<string>>> = {
  text: renderText,
  json: renderJson,
  csv: renderCsv,
  html: renderPage,
}

export interface InventoryOptions {
  output?: string | undefined
  outputFile?: string
  html?: string
  since?: string
  until?: string
  cluster?: string[]
  image?: string[]
  auditLog?: string[]
  failOn?: 'fail' | 'error'
}

/** Reads the values of `--audit-log`. An audit event does not say which cluster it is from. */
export function listAuditLogs({ auditLog = [] }: InventoryOptions) {
  return auditLog.map((text) => {
    const [, cluster, file] = /^([^=/]+)=(.+)$/s.exec(text) ?? []
    if (cluster !== undefined && file !== undefined) return { cluster, file }
    throw badInput(
      `--audit-log ${printable(text)}: name the cluster and the file, as in --audit-log prod-eu=audit.log`,
    )
  })
}

/** `report --inventory`: says what ran, and what the logs do not show. */
export async function reportInventory(
  io: Io,
  files: readonly string[],
  options: InventoryOptions,
): Promise<ExitCode> {
  const { output, outputFile, html, failOn } = options
  const write = WRITERS[output ?? 'text']
  if (write === undefined)
    throw badInput(`--inventory cannot be written as ${output}: use -o text, json, csv or html`)
  const history = await readHistory(io, files, options)
  if (html !== undefined) await writeOutput(io, html, () => renderPage(history))
  const isWritten = html === undefined || (output ?? outputFile) !== undefined
  if (isWritten) await writeOutput(io, outputFile, (to) => write(history, to))
  const { gaps, images } = history
  const isShown = isWritten && write === renderText && (outputFile ?? '-') === '-'
  if (gaps.length > 0 && !isShown)
    io.err(
      `countersign report: the record has ${counted(gaps.length, 'gap')}, which the report lists\n`,
    )
  if (failOn === undefined) return 0
  const states = new Set(images.flatMap(({ places }) => places.map(({ state }) => state)))
  if (states.has('unknown') || (failOn === 'fail' && states.has('failing'))) return 1
  return gaps.length > 0 ? 2 : 0
}

async function readHistory(io: Io, files: readonly string[], options: InventoryOptions) {
  const now = Date.now()
  const [since, until] = (['since', 'until'] as const).map((flag) => {
    const text = options[flag]
    return text === undefined ? undefined : parseTime(`--${flag}`, text, now)
  })
  if ((since ?? -Infinity) >= (until ?? Infinity))
    throw badInput('--until must be later than --since')
  const images = parseImageFilters(options.image ?? [])
  const auditLogs = listAuditLogs(options)
  const fold = new HistoryFold(
    { since, until, clusters: options.cluster, images },
    auditLogs.map(({ cluster }) => cluster),
  )
  const read = await readLogs(io, files, {
    event: (event) => fold.addEvent(event),
    decision: ({ cluster }) => fold.addCluster(cluster),
    controller: ({ cluster }) => fold.addCluster(cluster),
    inventory: (line) => fold.addLine(line),
  })
  for (const { cluster, file } of auditLogs) {
    let isEmpty = true
    const audit = (event: AuditEvent) => {
      isEmpty = false
      fold.addAuditEvent(cluster, event)
    }
    await readLogs(io, [file], { event: () => undefined, decision: () => undefined, audit }, read)
    if (isEmpty) fold.addEmptyAuditLog(cluster, file)
  }
  return fold.finish(describeUnreadable(read), now)
}
