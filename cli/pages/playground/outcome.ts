import { MAX_SHOWN_ITEMS } from '#shared/limits/pages.ts'
import { counted, numberText } from '#shared/numbers.ts'
import type { InputError, InputPlace } from '#shared/tools/apiserver/source.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import { html, type Markup, renderList } from '#shared/tools/reports/html/template.ts'
import { card, findWorst, formatHeadline, renderReport } from '../trace/report.ts'
import { formatCost, renderValue } from '../trace/step.ts'
import { FIELD_LABELS, isField, isPane } from './state.ts'

/** With a `key`, it is the name of a field that is wrong, not its value. */
export type KeyedError = InputError & { key?: string | undefined }
export type PlaygroundFinding = KeyedError & { severity: 'error' | 'warning' }

export interface PlaygroundResult {
  simulations: readonly Simulation[]
  errors: readonly InputError[]
  /** About input that is valid, but may not do what its author expects. */
  notes: readonly KeyedError[]
  /** Fields of a manifest that the API server refused. The verdict has listed them already. */
  refusedFields?: readonly KeyedError[]
}

/** A result as the page shows it. The worker renders it, so large objects never reach the page. */
export interface PlaygroundOutcome {
  /** For screen readers and narrow screens. */
  headline: string
  html: string
  findings: readonly PlaygroundFinding[]
}

export function renderOutcome(result: PlaygroundResult): PlaygroundOutcome {
  const { simulations, errors, notes, refusedFields = [] } = result
  const findings = [
    ...[...errors, ...refusedFields].map((error) => ({ ...error, severity: 'error' as const })),
    ...notes.map((note) => ({ ...note, severity: 'warning' as const })),
  ].slice(0, MAX_SHOWN_ITEMS)
  if (errors.length > 0) {
    const list = renderList('notes', errors, findingView)
    return { ...withoutVerdict(`${counted(errors.length, 'error')} in the input`, list), findings }
  }
  if (simulations.length === 0) {
    const advice = html`<p>Paste a manifest into <b>Object</b>, or choose an example.</p>`
    return { ...withoutVerdict('Nothing to admit yet', advice, 'skipped'), findings }
  }
  const notesCard = card('Notes', 'about the input', renderList('notes warned', notes, findingView))
  const page = renderReport(simulations, placeButton, html`${notesCard}${valuesCard(simulations)}`)
  return { headline: formatHeadline(simulations), html: page.html, findings }
}

/** The outcome of a run that did not come to an end. */
export function stopped(reason: string): PlaygroundOutcome {
  return withoutVerdict('No verdict', html`<p>${reason}</p>`)
}

function withoutVerdict(headline: string, body?: Markup, tone = 'warned'): PlaygroundOutcome {
  const view = html`<section class="verdict ${tone}"><h2>${headline}</h2>${body}</section>`
  return { headline, html: view.html, findings: [] }
}

/** Every evaluation in one place, so that a value stays in sight while its expression is typed. */
function valuesCard(simulations: readonly Simulation[]): Markup | undefined {
  const [shown] = findWorst(simulations).filter(
    ({ result }) => formatCost(result.steps) !== undefined,
  )
  if (shown === undefined) return undefined
  const rows = shown.result.steps.flatMap((step) =>
    (step.expressions ?? []).map((trace) => ({ step, trace })),
  )
  const list = renderList(
    'values expressions',
    rows,
    ({ step, trace }) => html`<span>
      ${step.name}${step.round === 1 && ', round 1'}
      ${trace.place ? placeButton(trace.place, trace.name) : trace.name}
    </span>
    ${renderValue(trace)}
    <span class="cost muted">cost ${numberText(trace.cost)}</span>`,
  )
  return card(
    'CEL values',
    simulations.length > 1 ? shown.title : 'in the order of evaluation',
    list,
  )
}

function findingView({ message, place }: InputError): Markup {
  return html`${place && placeButton(place)} <pre>${message}</pre>`
}

function placeButton({ file, line, column }: InputPlace, text?: string): Markup {
  if (!isField(file)) return html`${file}`
  const label = isPane(file) ? `${FIELD_LABELS[file]}, line ${line}` : FIELD_LABELS[file]
  return html`<button class="place" data-file="${file}" data-line="${line}" data-column="${column}">${text ?? label}</button>`
}
