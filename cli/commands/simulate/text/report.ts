import { counted } from '#shared/numbers.ts'
import {
  getOverallVerdict,
  pickMostRelevant,
  VERDICT_WORDS,
} from '#shared/tools/apiserver/display/data.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import { Printer, type PrinterOptions, type Style } from '#shared/tools/reports/terminal/printer.ts'
import { writeObject } from './object.ts'
import { describeActor, writeRefusal } from './refusal.ts'
import { findSkippedByAssumption, findSuspects, writeGuesses, writeSuspects } from './suspects.ts'
import { formatPlace, writeTrace } from './trace.ts'

const STYLES = { admitted: 'green', refused: 'red', undecided: 'yellow' } as const
/** How many requests get their trace and object printed. */
const MAX_TRACED = 3
const MAX_LISTED = 30
const MIN_COLUMNS = 60
const MAX_COLUMNS = 120

/**
 * Formats the verdicts, then their reasons, then the conclusion, which stays visible at the end.
 */
export function formatSimulation(
  simulations: readonly Simulation[],
  notes: readonly string[],
  options: PrinterOptions & { unsubmitted: number; isComplete: boolean },
): string {
  const printer = new Printer({
    ...options,
    columns: Math.min(Math.max(options.columns, MIN_COLUMNS), MAX_COLUMNS),
  })
  const verdict = getOverallVerdict(simulations)
  const worst = simulations.filter(({ result }) => result.verdict === verdict)
  const listed = printer.isVerbose || simulations.length <= MAX_LISTED ? simulations : worst
  printer.list(listed, MAX_LISTED, '', (simulation) => writeVerdict(printer, simulation))
  if (verdict === 'undecided') writeSuspects(printer, simulations)
  if (verdict !== 'refused') writeGuesses(printer, simulations)
  const explained = printer.isVerbose
    ? simulations
    : verdict === 'refused'
      ? worst
      : pickMostRelevant(worst).slice(0, MAX_TRACED)
  const isTraced = printer.isVerbose || explained.length <= MAX_TRACED
  printer.list(explained, MAX_LISTED, '', (simulation) => {
    if (simulations.length > 1)
      printer.heading(`── ${simulation.title} `.padEnd(printer.columns, '─'))
    if (simulation.result.verdict === 'refused') writeRefusal(printer, simulation.result)
    if (isTraced) writeDetails(printer, simulation)
  })
  if (verdict === 'refused') writeSuspects(printer, worst)
  writeList(printer, 'Warnings', getWarnings(simulations), 'yellow')
  writeAssumptions(printer, simulations, options.isComplete)
  writeList(printer, 'Notes', notes)
  printer.gap()
  printer.paragraph('', formatConclusion(worst, simulations.length), STYLES[verdict])
  if (options.unsubmitted > 0)
    printer.line(['yellow', `Not submitted: ${counted(options.unsubmitted, 'object')}; see Notes.`])
  if (!isTraced || explained.length < simulations.length)
    printer.line(['dim', '--verbose traces every request.'])
  return printer.toString()
}

function writeVerdict(
  printer: Printer,
  { title, owner, request, result: { verdict } }: Simulation,
): void {
  const source = owner
    ? `by ${request.user.username?.split(':').at(-1)}`
    : formatPlace(request.locate?.(''))
  printer.row(
    [
      [STYLES[verdict], VERDICT_WORDS[verdict].padEnd(11)],
      owner ? '└ ' : '',
      ['bold', title],
      request.dryRun ? ' (dry run)' : '',
    ],
    source,
  )
}

function writeDetails(printer: Printer, simulation: Simulation): void {
  writeTrace(printer, simulation.result)
  writeObject(printer, simulation)
  // The API server's annotations repeat the trace, but a webhook's may be its only output.
  const annotations = Object.entries(simulation.result.auditAnnotations).filter(
    ([key]) => printer.isVerbose || !key.includes('.admission.k8s.io/'),
  )
  writeList(
    printer,
    'Audit annotations',
    annotations.map(([key, value]) => `${key}: ${value}`),
  )
}

function writeAssumptions(
  printer: Printer,
  simulations: readonly Simulation[],
  isComplete: boolean,
): void {
  const assumptions = simulations.flatMap(({ result }) => result.assumptions)
  writeList(printer, 'Assumptions', assumptions)
  if (assumptions.length > 0 && !isComplete)
    printer.paragraph(
      '  ',
      'With --complete, objects that were not given are treated as absent.',
      'dim',
    )
}

function getWarnings(simulations: readonly Simulation[]): string[] {
  return simulations.flatMap(({ title, result }) =>
    result.warnings.map((text) => (simulations.length > 1 ? `${title}: ${text}` : text)),
  )
}

function writeList(printer: Printer, title: string, texts: readonly string[], style?: Style): void {
  if (texts.length === 0) return
  printer.heading(title)
  printer.list([...new Set(texts)], MAX_LISTED, '  ', (text) =>
    printer.paragraph('  - ', text, style),
  )
}

function formatConclusion(worst: readonly Simulation[], total: number): string {
  const [first] = worst
  if (first === undefined) return 'Nothing was submitted.'
  const { verdict, steps, refusedAt = -1 } = first.result
  const notModelled = worst.find(({ result }) => result.notModelled)?.result.notModelled
  if (notModelled) return `Undecided: ${notModelled}.`
  if (verdict === 'undecided')
    return `Undecided: it depends on ${counted(findSuspects(worst).length, 'webhook')} that could not be called; see Suspects.`
  if (verdict === 'admitted') {
    const what = total > 1 ? `all ${total} requests` : first.title
    return `Admitted: ${[what, ...listCaveats(worst)].join('; ')}.`
  }
  const cause = steps[refusedAt]
  const what =
    worst.length > 1 ? `${worst.length} of ${total} requests, the first` : `${first.title},`
  return `Denied: ${what} by ${cause ? describeActor(cause) : 'the API server'}.`
}

/** Lists the caveats about admitted requests that belong in the last line. */
function listCaveats(simulations: readonly Simulation[]): string[] {
  const results = simulations.map(({ result }) => result)
  const keys = results.flatMap(({ auditAnnotations }) => Object.keys(auditAnnotations))
  const found = {
    warning: results.flatMap(({ warnings }) => warnings),
    'audit finding': keys.filter((key) =>
      /\/(image-policy-findings|validation_failure)$/.test(key),
    ),
    'ignored failure': results.flatMap(({ steps }) =>
      steps.filter(({ outcome }) => outcome === 'ignored'),
    ),
    'unchecked namespaceSelector': findSkippedByAssumption(simulations),
  }
  return Object.entries(found).flatMap(([what, { length }]) =>
    length > 0 ? counted(length, what) : [],
  )
}
