import { REQUEST_TIMEOUT_MS, WRITE_TIMEOUT_MS } from '#shared/limits/api-server.ts'
import { counted } from '#shared/numbers.ts'
import type { TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import type { Printer } from '#shared/tools/reports/terminal/printer.ts'
import { parseServiceUrl } from '../hooks.ts'
import { formatPlace } from './trace.ts'

const MAX_SUSPECTS = 12

const keyOf = ({ stage, parent, name }: TraceStep) => `${stage} ${parent} ${name}`
const isUncalled = ({ outcome, stage }: TraceStep) =>
  outcome === 'unknown' && stage.endsWith('-webhook')
const isMutating = ({ stage }: TraceStep) => stage === 'mutating-webhook'
const failsClosed = ({ call }: TraceStep) => call?.failurePolicy !== 'Ignore'
const secondsOf = ({ call }: TraceStep) => call?.timeoutSeconds ?? 0
const serviceOf = ({ call }: TraceStep) => parseServiceUrl(call?.exchanges[0]?.call.url ?? '')

interface Suspect {
  step: TraceStep
  resources: Set<string>
}

/** The webhooks that match but could not be called, those that refuse when they are down first. */
export function findSuspects(simulations: readonly Simulation[]): Suspect[] {
  const found = new Map<string, Suspect>()
  for (const { request, result } of simulations) {
    for (const step of result.steps.filter(isUncalled)) {
      const key = keyOf(step)
      const resources = found.get(key)?.resources ?? new Set<string>()
      found.set(key, { step, resources: resources.add(request.resource.resource) })
    }
  }
  return [...found.values()].sort(
    (a, b) => Number(failsClosed(b.step)) - Number(failsClosed(a.step)),
  )
}

export function writeSuspects(printer: Printer, simulations: readonly Simulation[]): void {
  const suspects = findSuspects(simulations)
  const [first] = suspects
  if (first === undefined) return
  printer.heading(
    'Suspects',
    `(${counted(suspects.length, 'matching webhook')} that could not be called)`,
  )
  printer.list(suspects, MAX_SUSPECTS, '  ', (suspect) => writeSuspect(printer, suspect))
  if (suspects.length > 1) writeTimeLimits(printer, simulations)
  writeNextSteps(printer, first.step)
}

/**
 * Finds the steps that were skipped only because a missing Namespace is assumed to have no labels.
 */
export function findSkippedByAssumption(simulations: readonly Simulation[]): TraceStep[] {
  const steps = simulations.flatMap(({ result }) =>
    result.steps.filter(({ mismatch }) => mismatch?.kind === 'assumed-namespace'),
  )
  return [...new Map(steps.map((step) => [keyOf(step), step])).values()]
}

export function writeGuesses(printer: Printer, simulations: readonly Simulation[]): void {
  const steps = findSkippedByAssumption(simulations)
  if (steps.length === 0) return
  printer.heading(
    'May also apply',
    '(add the output of kubectl get namespaces -o yaml to find out)',
  )
  printer.list(steps, MAX_SUSPECTS, '  ', ({ name, place, mismatch }) => {
    printer.row(['  ', ['yellow', name]], formatPlace(place))
    if (mismatch?.kind === 'assumed-namespace') printer.paragraph('    ', mismatch.needs, 'dim')
  })
}

function writeSuspect(printer: Printer, { step, resources }: Suspect): void {
  const service = serviceOf(step)?.service
  printer.row(['  ', ['yellow', step.name]], formatPlace(step.place))
  printer.paragraph(
    '    ',
    `${isMutating(step) ? 'mutates' : 'validates'} ${[...resources].join(', ')}${service ? ` through Service ${service}` : `; ${step.reason}`}`,
    'dim',
  )
  const effect = failsClosed(step) ? 'denies the request' : 'is skipped'
  printer.paragraph(
    '    ',
    `if it is down, it ${effect} after up to ${secondsOf(step)} s (failurePolicy ${step.call?.failurePolicy})`,
  )
}

/** Mutating webhooks are called in turn, validating ones all at once. */
function sumSeconds(steps: readonly TraceStep[]): number {
  const inTurn = steps.filter(isMutating).reduce((sum, step) => sum + secondsOf(step), 0)
  return (
    inTurn +
    steps.reduce((most, step) => (isMutating(step) ? most : Math.max(most, secondsOf(step))), 0)
  )
}

function writeTimeLimits(printer: Printer, simulations: readonly Simulation[]): void {
  const sums = simulations.map(({ title, request, result }) => ({
    title,
    seconds: sumSeconds(result.steps.filter(isUncalled)),
    limit: getLimitMs(request) / 1000,
  }))
  const [worst] = sums.sort((a, b) => b.seconds / b.limit - a.seconds / a.limit)
  if (worst === undefined) return
  const { title, seconds, limit } = worst
  const risk =
    seconds >= limit
      ? ' If they are slow, the request times out, whatever their failurePolicy is.'
      : ''
  printer.gap()
  printer.paragraph(
    '  ',
    `Their time limits add up to ${seconds} s, and ${title} may take ${limit} s.${risk}`,
  )
}

function getLimitMs({
  operation,
  name,
  timeoutMs = REQUEST_TIMEOUT_MS,
}: Simulation['request']): number {
  const isOneWrite = operation !== 'CONNECT' && (operation !== 'DELETE' || name)
  return Math.min(timeoutMs, isOneWrite ? WRITE_TIMEOUT_MS : REQUEST_TIMEOUT_MS)
}

function writeNextSteps(printer: Printer, step: TraceStep): void {
  printer.heading('Next steps')
  if (step.call?.exchanges.at(-1)?.reply.by === 'in process') {
    printer.row(['  --registry <folder>'], 'to read recorded images; or leave out --offline')
    return
  }
  printer.row(["  --answer '*=allow'"], 'to see the result if all of them allow')
  printer.row([`  --answer ${step.name}=down`], 'or deny, timeout, garbage, delay:3s')
  const { service = '', port } = serviceOf(step) ?? {}
  // The API server takes any text for a Service's name, and this one is pasted into a shell.
  const [, namespace, name] = /^([a-z\d-]+)\/([a-z\d-]+)$/.exec(service) ?? []
  if (name === undefined) return
  printer.row(
    [`  --forward ${service}=https://localhost:8443`],
    'to call it, after you start this:',
  )
  printer.line(['dim', `      kubectl port-forward -n ${namespace} service/${name} 8443:${port}`])
}
