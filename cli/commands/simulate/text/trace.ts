import { groupRuns } from '#cli/pages/trace/runs.ts'
import { durationText } from '#cli/pages/trace/step.ts'
import { stringifyJson } from '#shared/json.ts'
import { printable } from '#shared/text.ts'
import { STAGE_LABELS } from '#shared/tools/apiserver/display/labels.ts'
import type { InputPlace } from '#shared/tools/apiserver/source.ts'
import type {
  ExpressionTrace,
  ObjectChange,
  StepOutcome,
  TraceStep,
} from '#shared/tools/apiserver/trace.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import type { Printer, Style } from '#shared/tools/reports/terminal/printer.ts'
import { truncate } from '#shared/truncate.ts'

const STYLES: Readonly<Record<StepOutcome, Style>> = {
  skipped: 'dim',
  passed: 'green',
  changed: 'cyan',
  warned: 'yellow',
  ignored: 'yellow',
  unknown: 'yellow',
  denied: 'red',
  failed: 'red',
}

const INDENT = ' '.repeat(13)
/** How many steps with the same stage and outcome are listed. The rest are counted. */
const MAX_ALIKE = 8
const MAX_CHANGES = 6
const MAX_REASON_CHARS = 400

/** Every step under the heading of its stage. */
export function writeTrace(printer: Printer, { steps, refusedAt = -1, ms }: ChainResult): void {
  if (steps.length === 0) return
  printer.heading('Trace', ms > 0 ? `(${durationText(ms)})` : '')
  for (const { key, items } of groupRuns(steps, formatStageTitle)) {
    printer.line(`  ${key}`)
    const folds = printer.isVerbose
      ? []
      : findFolds(items.filter((step) => step !== steps[refusedAt]))
    const folded = new Set(folds.flatMap(({ members }) => members))
    for (const step of items) if (!folded.has(step)) writeStep(printer, step)
    for (const { outcome, members, label } of folds) {
      printer.line(
        '    ',
        [STYLES[outcome], outcome.padEnd(9)],
        ['dim', `${members.length} ${label} (--verbose)`],
      )
    }
  }
}

function formatStageTitle({ stage, round, attempt }: TraceStep): string {
  return [
    STAGE_LABELS[stage],
    stage === 'validating-webhook' && 'in parallel',
    round === 1 && 'round 1 (reinvocation)',
    attempt > 0 && `attempt ${attempt + 1}`,
  ]
    .filter(Boolean)
    .join(', ')
}

interface Fold {
  outcome: StepOutcome
  members: TraceStep[]
  label: string
}

/** Most webhooks of a cluster cover other resources. They are folded first, so near misses stay. */
function findFolds(steps: readonly TraceStep[]): Fold[] {
  const isUnrelated = ({ mismatch }: TraceStep) => mismatch?.kind === 'resource'
  const unrelated = steps.length > MAX_ALIKE ? steps.filter(isUnrelated) : []
  const others = steps.filter((step) => !isUnrelated(step))
  const surplus = [...new Set(others.map(({ outcome }) => outcome))].map((outcome) => {
    const alike = others.filter((step) => step.outcome === outcome)
    return { outcome, members: alike.sort((a, b) => b.ms - a.ms).slice(MAX_ALIKE), label: 'more' }
  })
  const folds: Fold[] = [
    ...surplus,
    { outcome: 'skipped', members: unrelated, label: `in which ${unrelated[0]?.reason}` },
  ]
  return folds.filter(({ members }) => members.length > 1)
}

function writeStep(printer: Printer, step: TraceStep): void {
  const { stage, name, outcome, changes = [], expressions = [] } = step
  const lead = ['    ', [STYLES[outcome], outcome.padEnd(9)], name] as const
  // The API server's own defaults are in the diff, and would bury the changes of webhooks.
  const isBrief = !printer.isVerbose && outcome === 'changed' && !/webhook|policy/.test(stage)
  const room = printer.columns - INDENT.length - name.length - 2
  const note = describeCall(step)
  const reason = isBrief
    ? summarizeChanges(changes, room)
    : printer.isVerbose
      ? step.reason
      : printable(step.reason, MAX_REASON_CHARS)
  const fits = reason.length + (note ? note.length + 2 : 0) <= room
  printer.row([...lead, ['dim', fits ? `: ${reason}` : '']], note)
  if (!fits) printer.paragraph(INDENT, reason, 'dim')
  if (!isBrief) printer.list(changes, MAX_CHANGES, INDENT, (change) => writeChange(printer, change))
  if (printer.isVerbose) for (const each of expressions) writeExpression(printer, INDENT, each)
}

function summarizeChanges(changes: readonly ObjectChange[], room: number): string {
  const fields = [
    ...new Set(
      changes.map(({ path }) =>
        path
          .replaceAll(/\[[^[]*\]/g, '')
          .split('.')
          .at(-1),
      ),
    ),
  ].join(', ')
  return truncate(fields, room)
}

function describeCall({ call, outcome, ms, place, param }: TraceStep): string {
  const by = outcome === 'unknown' ? undefined : call?.exchanges.at(-1)?.reply.by
  return [by && `${durationText(ms)}, ${by}`, param && `param ${param}`, formatPlace(place)]
    .filter(Boolean)
    .join('  ')
}

function writeChange(printer: Printer, { path, before, after }: ObjectChange): void {
  const [style, sign] =
    before === undefined
      ? (['green', '+'] as const)
      : after === undefined
        ? (['red', '-'] as const)
        : (['cyan', '~'] as const)
  const values = [before, after].flatMap((each) =>
    each === undefined ? [] : [stringifyJson(each)],
  )
  const room = printer.columns - INDENT.length - 2
  const text = `${path}: ${values.map((each) => (printer.isVerbose ? each : truncate(each, room - 2))).join(' → ')}`
  printer.paragraph(
    `${INDENT}${sign} `,
    printer.isVerbose || values.length > 1 ? text : truncate(text, room),
    style,
  )
}

export function writeExpression(
  printer: Printer,
  indent: string,
  { name, expression, value, error, cost, place }: ExpressionTrace,
): void {
  const result = error === undefined ? `is ${value}` : `fails: ${error}`
  printer.paragraph(
    indent,
    `${name} ${result} (${[formatPlace(place), `cost ${cost}`].filter(Boolean).join(', ')})`,
  )
  printer.paragraph(`${indent}  `, expression.trim(), 'dim')
}

export function formatPlace(place: InputPlace | undefined): string {
  return place === undefined ? '' : `${place.file}:${place.line}`
}
