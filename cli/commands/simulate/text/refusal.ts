import { durationText } from '#cli/pages/trace/step.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import type { ServerStatus } from '#shared/tools/apiserver/status.ts'
import type { TraceStage, TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import { escapeLines, type Printer } from '#shared/tools/reports/terminal/printer.ts'
import { formatPlace, writeExpression } from './trace.ts'

const INDENT = '    '
const MAX_LISTED = 5

const ACTORS: Partial<Record<TraceStage, string>> = {
  'mutating-plugin': 'admission plugin',
  'mutating-policy': 'MutatingAdmissionPolicy',
  'mutating-webhook': 'mutating webhook',
  'validating-plugin': 'admission plugin',
  'validating-policy': 'ValidatingAdmissionPolicy',
  'validating-webhook': 'validating webhook',
  quota: 'admission plugin',
}

/** `validating webhook a.example.com (hooks.yaml:12)`. */
export function describeActor({ stage, name, place }: TraceStep): string {
  return `${ACTORS[stage] ?? "the API server's"} ${name}${place ? ` (${formatPlace(place)})` : ''}`
}

/** The API server's message, and the step that it comes from. */
export function writeRefusal(printer: Printer, result: ChainResult): void {
  const { status, steps, refusedAt = -1 } = result
  printer.gap()
  // Not wrapped, so that it can be compared with an event or searched for.
  for (const line of escapeLines(formatKubectl(status)).split('\n'))
    printer.line('  ', ['red', line])
  const cause = steps[refusedAt]
  if (cause === undefined) return
  printer.heading('Cause', `(HTTP ${status.code})`)
  printer.paragraph('  ', describeActor(cause))
  const settings = getSettings(cause)
  if (settings) printer.paragraph(INDENT, settings, 'dim')
  const broken = (cause.expressions ?? []).filter(
    ({ name, value, error }) =>
      error !== undefined || (value === 'false' && name.startsWith('validations')),
  )
  printer.list(broken, MAX_LISTED, INDENT, (each) => writeExpression(printer, INDENT, each))
  printer.list(describeContributions(result, cause), MAX_LISTED, '  ', (text) =>
    printer.paragraph('  ', text),
  )
}

function formatKubectl({ reason, message, details }: ServerStatus): string {
  if (reason === 'Unauthorized') return `error: You must be logged in to the server (${message})`
  if (reason !== 'Invalid') return `Error from server${reason && ` (${reason})`}: ${message}`
  const [kind, name] = [stringAt(details, 'kind'), stringAt(details, 'name')]
  const subject = kind || name ? `${kind} ${JSON.stringify(name)}` : 'request'
  const causes = [
    ...new Set(
      objectsAt(details, 'causes').map(
        (each) => `${stringAt(each, 'field')}: ${stringAt(each, 'message')}`,
      ),
    ),
  ]
  return `The ${subject} is invalid: ${causes.length > 1 ? ['', ...causes].join('\n* ') : (causes[0] ?? message)}`
}

function getSettings({ stage, parent, param, call }: TraceStep): string {
  return [
    parent && `${stage.endsWith('policy') ? 'binding' : 'configuration'} ${parent}`,
    param && `param ${param}`,
    call && `failurePolicy ${call.failurePolicy}, time limit ${call.timeoutSeconds} s`,
  ]
    .filter(Boolean)
    .join(', ')
}

/**
 * Describes earlier steps that may have caused the refusal, by using up time or changing the
 * object.
 */
function describeContributions({ steps, status }: ChainResult, cause: TraceStep): string[] {
  const mutators = steps.filter(
    (step) => step !== cause && /^mutating-(webhook|policy)/.test(step.stage),
  )
  if (status.reason === 'Timeout') {
    return mutators
      .filter(({ ms }) => ms > 0)
      .sort((a, b) => b.ms - a.ms)
      .map((step) => `after ${durationText(step.ms)} in ${describeActor(step)}`)
  }
  if (cause.outcome !== 'denied') return []
  const lines = mutators.flatMap((step) => {
    if (step.outcome === 'unknown')
      return [`unless ${describeActor(step)}, which was not called, fixes the object`]
    if (step.outcome === 'ignored') return [`after the ignored failure of ${describeActor(step)}`]
    return step.changes?.length ? [`after a change by ${describeActor(step)}`] : []
  })
  return [...new Set(lines)]
}
