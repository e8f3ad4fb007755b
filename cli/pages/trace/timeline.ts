import { STAGE_LABELS } from '#shared/tools/apiserver/display/labels.ts'
import type { TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import { html, type Markup } from '#shared/tools/reports/html/template.ts'
import { groupRuns } from './runs.ts'
import { durationText, formatCost, type PlaceView, renderStepDetails } from './step.ts'

/** This many consecutive skipped steps are folded into one expandable line. */
const MIN_FOLDED_STEPS = 5

interface Timeline {
  /** The simulated time at the right edge. */
  spanMs: number
  refusal: TraceStep | undefined
  placeView: PlaceView
}

/** Every step in the server's order, with a bar from its start to its end. */
export function renderTimeline(result: ChainResult, placeView: PlaceView): Markup | undefined {
  const { steps, refusedAt = -1 } = result
  if (steps.length === 0) return undefined
  const endMs = steps.reduce((end, { startMs, ms }) => Math.max(end, startMs + ms), result.ms)
  const timeline = { spanMs: roundedUp(endMs), refusal: steps[refusedAt], placeView }
  const isRepeated = steps.some(({ attempt }) => attempt > 0)
  const phases = groupRuns(steps, (step) =>
    isRepeated ? `Attempt ${step.attempt + 1} · ${getPhase(step)}` : getPhase(step),
  )
  const ticks = [0, 0.5, 1].map(
    (part) => html`<span>${durationText(part * timeline.spanMs)}</span>`,
  )
  return html`<div class="timeline ${endMs === 0 && 'instant'}">
    <div class="row ruler" aria-hidden="true"><span class="ticks">${ticks}</span></div>
    ${phases.map(({ key, items }) => phaseView(key, items, timeline))}
  </div>`
}

/** The next number whose half is round too. */
function roundedUp(ms: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.max(ms, 1)))
  return unit * ([1, 1.2, 1.6, 2, 3, 4, 5, 6, 8].find((factor) => factor * unit >= ms) ?? 10)
}

function getPhase({ stage, round }: TraceStep): string {
  if (stage === 'request' || stage === 'storage') return STAGE_LABELS[stage]
  if (!stage.startsWith('mutating')) return 'Validation'
  return round === 0 ? 'Mutation, round 0' : 'Mutation, round 1 (reinvocation)'
}

function phaseView(title: string, steps: readonly TraceStep[], timeline: Timeline): Markup {
  const stages = groupRuns(steps, ({ stage }) => stage).map(({ key, items }) => {
    const label = STAGE_LABELS[key]
    const note = key === 'validating-webhook' && items.length > 1 && ', in parallel'
    const heading = html`<div class="row"><h5>${label}${note}</h5><span class="track"></span></div>`
    return [!title.endsWith(label) && heading, stageView(items, timeline)]
  })
  return html`<section class="phase"><h4>${title}</h4>${stages}</section>`
}

function stageView(steps: readonly TraceStep[], timeline: Timeline): Markup[] {
  return groupRuns(steps, ({ outcome }) => outcome === 'skipped').flatMap(({ key, items }) => {
    const rows = items.map((step) => stepView(step, timeline))
    if (!key || items.length < MIN_FOLDED_STEPS) return rows
    const names = items.slice(0, MIN_FOLDED_STEPS - 1).map(({ name }) => name)
    return html`<details class="fold skipped" data-key="fold ${items.slice(0, 1).map(getKey)}">
      <summary class="row">
        <span class="name">${items.length} steps</span>
        <span class="badge">skipped</span>
        <span class="reason">${names.join(', ')}, …</span>
        <span class="track"></span>
      </summary>
      ${rows}
    </details>`
  })
}

/** Lets the playground keep a step open from one result to the next. */
function getKey({ attempt, round, stage, parent, name, param }: TraceStep): string {
  return [attempt, round, stage, parent, name, param].join(' ')
}

/** The API server's own steps are shown on one line, unless they fail. */
function isRoutine({ stage, outcome }: TraceStep): boolean {
  return !/-(policy|webhook)$/.test(stage) && (outcome === 'changed' || outcome === 'passed')
}

function stepView(step: TraceStep, { spanMs, refusal, placeView }: Timeline): Markup {
  const percent = (ms: number) => `${((100 * ms) / spanMs).toFixed(2)}%`
  const cost = formatCost([step])
  // A denial or a warning names its policies already.
  const policies = step.outcome === 'changed' ? step.policies : undefined
  const by = policies && ` by ${policies.map(({ kind, name }) => `${kind} ${name}`).join(', ')}`
  return html`<details class="step ${step.outcome} ${isRoutine(step) && 'routine'}"
    data-key="${getKey(step)}" ${step === refusal && 'open'}>
    <summary class="row">
      <span class="name">${step.name}</span>
      <span class="badge">${step.outcome}</span>
      <span class="reason">${step.reason}${by}</span>
      <span class="track">
        <i class="${step.ms > 0 ? 'bar' : 'dot'}" style="--start:${percent(step.startMs)};--length:${percent(step.ms)}"></i>
      </span>
      <span class="measure">${step.ms > 0 ? durationText(step.ms) : cost && `cost ${cost}`}</span>
    </summary>
    ${renderStepDetails(step, placeView)}
  </details>`
}
