import { stat } from 'node:fs/promises'
import { Command, Option } from 'commander'
import { badInput, CommandError } from '#cli/common/errors.ts'
import { repeatable } from '#cli/common/flags.ts'
import type { Cli, ExitCode, Io } from '#cli/common/io.ts'
import { outputFileOption, writeOutput } from '#cli/common/output/file.ts'
import { escapeOutput } from '#cli/common/output/terminal.ts'
import { refuseOverwrite } from '#cli/files/overwrite.ts'
import { renderCsv } from './csv.ts'
import { buildReportDocuments } from './documents.ts'
import { Fold, type FoldOptions, type Omissions, type Result, summarize } from './fold.ts'
import { renderPage } from './html/page.ts'
import { Tally } from './html/tally.ts'
import { type InventoryOptions, listAuditLogs, reportInventory } from './inventory/run.ts'
import { renderJunit } from './junit.ts'
import { Coverage, describeGaps, readLogs } from './logs.ts'
import { renderSarif } from './sarif.ts'
import { renderJson, renderText } from './text.ts'
import { parseTime } from './time.ts'

type ReportFormat = 'policyreport' | 'openreports' | 'sarif' | 'junit' | 'csv' | 'text' | 'json'

const WRITERS: Readonly<
  Record<ReportFormat, (io: Io, results: readonly Result[]) => Iterable<string>>
> = {
  policyreport: (_, results) => buildReportDocuments('policyreport', results),
  openreports: (_, results) => buildReportDocuments('openreports', results),
  sarif: (_, results) => renderSarif(results),
  junit: (_, results) => renderJunit(results),
  csv: (_, results) => renderCsv(results),
  text: renderText,
  json: (_, results) => renderJson(results),
}

const FORMATS = [...Object.keys(WRITERS), 'html']

interface ReportOptions extends InventoryOptions {
  output?: ReportFormat | 'html'
  inventory?: boolean
  policy?: string[]
  admitted?: boolean
}

/** `countersign report`: aggregates the events that the functions logged into reports. */
export function reportCommand(cli: Cli): Command {
  return new Command('report')
    .description('Turn logged decisions into PolicyReports, OpenReports, SARIF, JUnit or CSV.')
    .argument('[files...]', "logs or events, also AWS's JSON and gzip; - or none is standard input")
    .addOption(
      new Option('-o, --output <format>', 'output format, text by default').choices(FORMATS),
    )
    .addOption(outputFileOption())
    .option('--html <file>', 'write an HTML page with verdicts over time and searchable findings')
    .option('--since <time>', 'ignore older decisions: 24h, or 2026-11-30T00:00:00Z')
    .addOption(
      new Option('--inventory', 'list the images that ran, where, when and why').conflicts([
        'policy',
        'admitted',
      ]),
    )
    .option('--until <time>', 'with --inventory: ignore this time and later ones')
    .addOption(repeatable('--image <reference>', 'with --inventory: this digest, tag or glob only'))
    .addOption(
      repeatable('--audit-log <cluster=file>', "with --inventory: an API server's audit log"),
    )
    .option('--cluster <name...>', 'these clusters only')
    .option('--policy <name...>', 'these policies only, by name or namespace/name')
    .option('--admitted', 'leave out requests that were denied')
    .addOption(
      new Option(
        '--fail-on <status>',
        'exit 1 on results with this status; fail includes errors',
      ).choices(['fail', 'error']),
    )
    .addHelpText('after', HELP)
    .action(
      cli.action('report', (files: string[], options: ReportOptions) =>
        report(cli.io, files, options),
      ),
    )
}

function getLogs(io: Io, files: readonly string[], auditLogs: string[]): readonly string[] {
  if (files.length > 0 || auditLogs.includes('-')) return files
  if (!io.isInputTerminal) return ['-']
  if (auditLogs.length > 0) return []
  throw badInput(
    'no log to read: name a file, as in `countersign report validate.log`, or pipe one in',
  )
}

async function report(io: Io, named: readonly string[], options: ReportOptions): Promise<ExitCode> {
  const { output, outputFile, html, failOn } = options
  const auditLogs = listAuditLogs(options).map(({ file }) => file)
  const files = getLogs(io, named, auditLogs)
  if (html !== undefined) await refuseLogAsPage(html)
  await refuseOverwrite(
    [outputFile, html].flatMap((file = '-') => (file === '-' ? [] : file)),
    [...files, ...auditLogs].map((file) => (file === '-' ? '/dev/stdin' : file)),
  )
  if (options.inventory) return reportInventory(io, files, options)
  if (options.until !== undefined || options.image?.length || auditLogs.length > 0)
    throw badInput('--until, --image and --audit-log are about what ran: add --inventory')
  const filters: FoldOptions = {
    ...(options.since !== undefined && { since: parseTime('--since', options.since, Date.now()) }),
    ...(options.cluster !== undefined && { clusters: options.cluster }),
    ...(options.policy !== undefined && { policies: options.policy }),
    admittedOnly: options.admitted === true,
  }
  const format = output ?? (html === undefined || outputFile !== undefined ? 'text' : undefined)
  const pages = [...(html === undefined ? [] : [html]), ...(format === 'html' ? [outputFile] : [])]
  const writer = format === undefined || format === 'html' ? undefined : WRITERS[format]
  // The page keeps only counts, so without another output it can read logs of any size.
  const fold = writer === undefined && failOn === undefined ? undefined : new Fold(filters)
  const tally = pages.length > 0 ? new Tally(filters) : undefined
  const coverage = new Coverage(filters)
  const read = await readLogs(io, files, {
    event(event) {
      coverage.add(event)
      fold?.add(event)
      tally?.add(event)
    },
    decision: (record) => tally?.addDecision(record),
  })
  const results = fold?.results() ?? []
  const gaps = [...describeGaps(read), ...coverage.gaps()]
  for (const file of pages) {
    if (tally) await writeOutput(io, file, () => renderPage(tally, filters, gaps))
  }
  if (writer) await writeOutput(io, outputFile, (to) => writer(to, results))
  io.err(escapeOutput(io, notes(fold?.omitted, gaps, results, options)))
  const { fail, error } = summarize(results)
  if (failOn === undefined) return 0
  // A request that was denied before any policy was evaluated is an error too.
  const unevaluated = options.admitted ? 0 : (fold?.omitted.withoutPolicy ?? 0)
  if (error + unevaluated > 0 || (failOn === 'fail' && fail > 0)) return 1
  // Missing or unreadable events could hide a failure, so `--fail-on` must not pass.
  return gaps.length > 0 ? 2 : 0
}

/** `report --html validate.log` is easily typed, and would replace the log with its page. */
async function refuseLogAsPage(file: string): Promise<void> {
  if (/\.html?$/i.test(file) || file.startsWith('/dev/')) return
  const there = await stat(file).catch(() => undefined)
  if (!there?.isFile() || there.size === 0) return
  const message = `--html ${file} would overwrite that file: name the page to write, such as report.html`
  throw new CommandError(message)
}

/** Warnings about gaps in the report and about mixed clusters, one per line. */
function notes(
  omitted: Omissions | undefined,
  gaps: readonly string[],
  results: readonly Result[],
  { output }: ReportOptions,
): string {
  const clusters = new Set(results.map(({ cluster }) => cluster))
  const isForOne = output === 'policyreport' || output === 'openreports'
  const said = [
    ...gaps,
    omitted?.withoutPolicy
      ? `${omitted.withoutPolicy} requests were denied before any policy was evaluated`
      : '',
    isForOne && clusters.size > 1
      ? `the output has reports of ${clusters.size} clusters: select one with --cluster before you apply it`
      : '',
  ]
  return said
    .filter(Boolean)
    .map((note) => `countersign report: ${note}\n`)
    .join('')
}

const HELP = `
A report has the last decision of each policy about each resource. Dry runs, pinning and
deletions are left out. Report names are derived from the cluster and the resource, so applying
them again replaces them. -f and --format mean the same as -o.

The --html page counts every review, not only the last. With --html, no other report is written
unless you also pass -o or --output-file.

--inventory joins the decisions with the lines of a controller that has inventory: true, or of
audit -o inventory. It writes text, json, csv or html, and says what the logs do not show.
--audit-log adds who used break-glass, and the Pods that came in under it.

Exit codes: 0 success, 1 --fail-on found something, 2 bad input, or --fail-on with missing or
unreadable events.

Examples:
  $ aws logs tail /aws/lambda/countersign-prod-validate --since 1d | countersign report
  $ aws logs filter-log-events --log-group-name /aws/lambda/countersign-prod-validate | countersign report --html report.html
  $ countersign report validate.log --cluster prod-eu -o policyreport | kubectl apply --server-side -f -
  $ countersign report events/*.ndjson.gz -o sarif --output-file countersign.sarif
  $ countersign report validate.log --since 24h -o junit --fail-on fail
  $ countersign report controller.log validate.log --inventory --since 30d --html ran.html
`
