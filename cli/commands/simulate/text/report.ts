import { overallVerdict } from '#shared/apiserver/display/data.ts'
import { mostTelling } from '#shared/apiserver/display/focus.ts'
import { counted } from '#shared/apiserver/display/numbers.ts'
import type { Simulation } from '#shared/apiserver/types.ts'
import { writeObject } from './object.ts'
import { actorOf, writeRefusal } from './refusal.ts'
import { placeText, Sheet, type SheetOptions, type Tone } from './sheet.ts'
import { skippedOnAGuess, suspectsOf, writeGuesses, writeSuspects } from './suspects.ts'
import { writeTrace } from './trace.ts'

const TONES = { admitted: 'green', refused: 'red', undecided: 'yellow' } as const
/** Requests whose trace and object are printed. */
const MAX_TRACED = 3
const MAX_LISTED = 30

/** The verdicts first, then their reasons, and the conclusion again where a terminal stops scrolling. */
export function simulationText(
  simulations: readonly Simulation[],
  notes: readonly string[],
  options: SheetOptions & { unsubmitted: number; isComplete: boolean },
): string {
  const sheet = new Sheet(options)
  const verdict = overallVerdict(simulations)
  const worst = simulations.filter(({ result }) => result.verdict === verdict)
  const listed = sheet.verbose || simulations.length <= MAX_LISTED ? simulations : worst
  sheet.some(listed, MAX_LISTED, '', (simulation) => writeVerdict(sheet, simulation))
  if (verdict === 'undecided') writeSuspects(sheet, simulations)
  if (verdict !== 'refused') writeGuesses(sheet, simulations)
  const explained = sheet.verbose
    ? simulations
    : verdict === 'refused'
      ? worst
      : mostTelling(worst).slice(0, MAX_TRACED)
  const isTraced = sheet.verbose || explained.length <= MAX_TRACED
  sheet.some(explained, MAX_LISTED, '', (simulation) => {
    if (simulations.length > 1) sheet.heading(`── ${simulation.title} `.padEnd(sheet.columns, '─'))
    if (simulation.result.verdict === 'refused') writeRefusal(sheet, simulation.result)
    if (isTraced) writeDetails(sheet, simulation)
  })
  if (verdict === 'refused') writeSuspects(sheet, worst)
  writeList(sheet, 'Warnings', warningsOf(simulations), 'yellow')
  writeAssumptions(sheet, simulations, options.isComplete)
  writeList(sheet, 'Notes', notes)
  sheet.gap()
  sheet.paragraph('', conclusion(worst, simulations.length), TONES[verdict])
  if (options.unsubmitted > 0)
    sheet.line(['yellow', `Not submitted: ${counted(options.unsubmitted, 'object')}; see Notes.`])
  if (!isTraced || explained.length < simulations.length)
    sheet.line(['dim', '--verbose traces every request.'])
  return sheet.toString()
}

function writeVerdict(
  sheet: Sheet,
  { title, owner, request, result: { verdict } }: Simulation,
): void {
  const source = owner
    ? `by ${request.user.username?.split(':').at(-1)}`
    : placeText(request.locate?.(''))
  sheet.row(
    [
      [TONES[verdict], verdict.padEnd(11)],
      owner ? '└ ' : '',
      ['bold', title],
      request.dryRun ? ' (dry run)' : '',
    ],
    source,
  )
}

function writeDetails(sheet: Sheet, simulation: Simulation): void {
  writeTrace(sheet, simulation.result)
  writeObject(sheet, simulation)
  // Those of the API server repeat the trace. Those of a webhook can be all that it has to say.
  const annotations = Object.entries(simulation.result.auditAnnotations).filter(
    ([key]) => sheet.verbose || !key.includes('.admission.k8s.io/'),
  )
  writeList(
    sheet,
    'Audit annotations',
    annotations.map(([key, value]) => `${key}: ${value}`),
  )
}

function writeAssumptions(
  sheet: Sheet,
  simulations: readonly Simulation[],
  isComplete: boolean,
): void {
  const assumptions = simulations.flatMap(({ result }) => result.assumptions)
  writeList(sheet, 'Assumptions', assumptions)
  if (assumptions.length > 0 && !isComplete)
    sheet.paragraph('  ', 'With --complete, what is not given does not exist.', 'dim')
}

function warningsOf(simulations: readonly Simulation[]): string[] {
  return simulations.flatMap(({ title, result }) =>
    result.warnings.map((text) => (simulations.length > 1 ? `${title}: ${text}` : text)),
  )
}

function writeList(sheet: Sheet, title: string, texts: readonly string[], tone?: Tone): void {
  if (texts.length === 0) return
  sheet.heading(title)
  sheet.some([...new Set(texts)], MAX_LISTED, '  ', (text) => sheet.paragraph('  - ', text, tone))
}

function conclusion(worst: readonly Simulation[], total: number): string {
  const [first] = worst
  if (first === undefined) return 'Nothing was submitted.'
  const { verdict, steps, refusedAt = -1 } = first.result
  if (verdict === 'undecided')
    return `Undecided: it depends on ${counted(suspectsOf(worst).length, 'webhook')} that could not be asked; see Suspects.`
  if (verdict === 'admitted') {
    const what = total > 1 ? `all ${total} requests` : first.title
    return `Admitted: ${[what, ...caveatsOf(worst)].join('; ')}.`
  }
  const cause = steps[refusedAt]
  const what =
    worst.length > 1 ? `${worst.length} of ${total} requests, the first` : `${first.title},`
  return `Refused: ${what} by ${cause ? actorOf(cause) : 'the API server'}.`
}

/** What a reader of the last line should not miss about requests that were admitted. */
function caveatsOf(simulations: readonly Simulation[]): string[] {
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
    'unchecked namespaceSelector': skippedOnAGuess(simulations),
  }
  return Object.entries(found).flatMap(([what, { length }]) =>
    length > 0 ? counted(length, what) : [],
  )
}
