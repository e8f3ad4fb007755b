import { numberText } from '#shared/numbers.ts'
import { diffValues } from '#shared/tools/apiserver/display/diff.ts'
import type { InputPlace } from '#shared/tools/apiserver/source.ts'
import type { ExpressionTrace, ObjectChange, TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { HookReply } from '#shared/tools/apiserver/webhook-client.ts'
import { html, type Markup, renderList } from '#shared/tools/reports/html/template.ts'
import { renderDiff } from './diff.ts'

/** Renders a source location: as text in a trace, as a link to the editor in the playground. */
export type PlaceView = (place: InputPlace) => Markup

/** Who acted in a step: the Kyverno policies behind its webhook, or else the step itself. */
export function renderActors(step: TraceStep, placeView: PlaceView): Markup[] {
  const actors = step.policies ?? [{ kind: '', name: step.name, place: step.place }]
  return actors.map(
    ({ kind, name, place }) => html`${kind} <b>${name}</b> ${place && placeView(place)} `,
  )
}

/** What opens below a step: its settings, its expressions and what it changed. */
export function renderStepDetails(step: TraceStep, placeView: PlaceView): Markup {
  const { call, place, policies } = step
  const facts = {
    [step.stage.endsWith('policy') ? 'Binding' : 'Configuration']: step.parent,
    Parameter: step.param,
    Policy: policies && html`${renderActors(step, placeView)}`,
    Source: place && !policies?.some((each) => each.place?.file === place.file) && placeView(place),
    failurePolicy: call?.failurePolicy,
    timeoutSeconds: call?.timeoutSeconds,
    Start: durationText(step.startMs),
    Answer: call?.exchanges.map(({ reply }) => replyText(reply)).join(', then '),
  }
  return html`<div class="details">
    <dl class="facts">
      ${Object.entries(facts).map(([term, fact]) => fact && html`<div><dt>${term}</dt><dd>${fact}</dd></div>`)}
    </dl>
    ${renderList('notes warned', step.warnings, (text) => text)}
    ${renderList('boxes expressions', step.expressions, (each) => expressionView(each, placeView))}
    ${renderList('boxes changes', step.changes, changeView)}
  </div>`
}

/** Leaves out URLs and bodies, which may hold tokens. */
function replyText(reply: HookReply): string {
  if (reply.type === 'unknown') return 'not asked'
  return `${reply.type === 'response' ? `HTTP ${reply.status}` : reply.type} (${reply.by})`
}

function expressionView(trace: ExpressionTrace, placeView: PlaceView): Markup {
  const { name, expression, cost, place } = trace
  return html`<p class="caption">
      <code>${name}</code> ${place && placeView(place)}
      <span class="cost">cost ${numberText(cost)}</span>
    </p>
    <pre>${expression.trim()}</pre>
    ${renderValue(trace)}`
}

export function renderValue({ value, error }: ExpressionTrace): Markup {
  const tone = error !== undefined || value === 'false' ? 'failed' : value === 'true' && 'passed'
  return html`<pre class="value ${tone}">${error === undefined ? value : `error: ${error}`}</pre>`
}

function changeView({ path, before, after }: ObjectChange): Markup {
  return html`<p class="caption"><code>${path}</code></p>${renderDiff(diffValues(before, after))}`
}

/** The CEL cost of these steps; undefined if they evaluated nothing. */
export function formatCost(steps: readonly TraceStep[]): string | undefined {
  const costs = steps.flatMap(({ expressions = [] }) => expressions.map(({ cost }) => cost))
  return costs.length > 0 ? numberText(costs.reduce((sum, cost) => sum + cost)) : undefined
}

export function durationText(ms: number): string {
  return ms < 1000 ? `${Number(ms.toFixed(1))} ms` : `${Number((ms / 1000).toFixed(2))} s`
}
