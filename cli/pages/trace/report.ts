import { counted } from '#shared/numbers.ts'
import { pickMostRelevant, VERDICT_WORDS } from '#shared/tools/apiserver/display/data.ts'
import { diffObjects } from '#shared/tools/apiserver/display/diff.ts'
import type { TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { ChainResult, Simulation } from '#shared/tools/apiserver/types.ts'
import { html, type Markup, renderList } from '#shared/tools/reports/html/template.ts'
import { renderDiff } from './diff.ts'
import { durationText, formatCost, type PlaceView, renderActors } from './step.ts'
import { renderTimeline } from './timeline.ts'

/** Steps of all requests on a page, about a kilobyte each. Further requests show only their verdict. */
const MAX_SHOWN_STEPS = 5000

const VERDICTS = { refused: 'Denied', undecided: 'Undecided', admitted: 'Admitted' }

const NO_ROOM = html`<p class="muted">This page is full. Simulate the request alone to see its trace.</p>`

const placeText: PlaceView = ({ file, line }) => html`<code>${file}:${line}</code>`

/** Renders the result of each request. The most informative one with the worst verdict is open. */
export function renderReport(
  simulations: readonly Simulation[],
  placeView = placeText,
  notesCard?: Markup,
): Markup {
  const candidates = findWorst(simulations)
  const isRefused = candidates[0]?.result.verdict === 'refused'
  const [worst] = isRefused ? candidates : pickMostRelevant(candidates)
  if (worst === undefined) return html`<p class="muted">${formatHeadline(simulations)}</p>`
  const verdict = verdictView(formatHeadline(simulations), worst, placeView)
  if (simulations.length === 1) return html`${verdict}${notesCard}${getSections(worst, placeView)}`
  const detailed = getDetailed([worst, ...simulations])
  const requests = simulations.map((simulation, index) => {
    const { title, owner, result } = simulation
    return html`<details class="request" data-key="request ${index}" ${simulation === worst && 'open'}>
      <summary>
        <b>${title}</b> <span class="badge ${result.verdict}">${VERDICT_WORDS[result.verdict]}</span>
        ${ownerNote(owner)}
      </summary>
      ${simulation !== worst && verdictView(VERDICTS[result.verdict], simulation, placeView)}
      ${detailed.has(simulation) ? getSections(simulation, placeView) : NO_ROOM}
    </details>`
  })
  return html`${verdict}${notesCard}${requests}`
}

/** The requests whose traces fit on a page, those with the worst verdict first. */
function getDetailed(simulations: readonly Simulation[]): Set<Simulation> {
  const detailed = new Set<Simulation>()
  let room = MAX_SHOWN_STEPS
  for (const simulation of new Set([...findWorst(simulations), ...simulations])) {
    if (room <= 0) break
    detailed.add(simulation)
    room -= simulation.result.steps.length
  }
  return detailed
}

/** `Denied`, or `1 of 3 requests denied`. */
export function formatHeadline(simulations: readonly Simulation[]): string {
  const worst = findWorst(simulations)
  const verdict = worst[0]?.result.verdict
  if (verdict === undefined) return 'No requests'
  if (simulations.length === 1) return VERDICTS[verdict]
  return `${worst.length} of ${simulations.length} requests ${VERDICT_WORDS[verdict]}`
}

/** The requests that share the worst verdict. */
export function findWorst(simulations: readonly Simulation[]): Simulation[] {
  const having = (verdict: string) => simulations.filter(({ result }) => result.verdict === verdict)
  return (
    Object.keys(VERDICTS)
      .map(having)
      .find(({ length }) => length > 0) ?? []
  )
}

function verdictView(
  headline: string,
  { title, owner, result }: Simulation,
  placeView: PlaceView,
): Markup {
  const { verdict, status, steps } = result
  const calls = steps.filter(({ call, outcome }) => call && outcome !== 'unknown')
  const cost = formatCost(steps)
  const figures = [
    verdict !== 'undecided' && `HTTP ${status.code} ${status.reason}`,
    counted(calls.length, 'webhook call'),
    `${durationText(result.ms)} simulated`,
    cost && `CEL cost ${cost}`,
  ]
  const causeView = ([label, step]: Cause) => html`${label} ${renderActors(step, placeView)}`
  return html`<section class="verdict ${verdict}">
    <header><h2>${headline}</h2><p>${title}</p>${ownerNote(owner)}</header>
    ${status.message && html`<pre class="message">${status.message}</pre>`}
    ${renderList('causes', getCauses(result), causeView)}
    ${renderList('figures', figures.filter(Boolean), (text) => text)}
  </section>`
}

function ownerNote(owner: string | undefined): Markup | false {
  return owner !== undefined && html`<span class="muted">by a controller, after ${owner}</span>`
}

type Cause = [label: string, step: TraceStep]

/** Returns the steps that caused the verdict. */
function getCauses({ verdict, steps, refusedAt, notModelled }: ChainResult): Cause[] {
  return steps.flatMap((step, index): Cause[] => {
    if (index === refusedAt) return [['Denied by', step]]
    if (verdict === 'refused') return []
    if (notModelled && index === steps.length - 1) return [['Not modelled in', step]]
    if (step.outcome === 'unknown') return [['Depends on the answer of', step]]
    return step.outcome === 'ignored' ? [['Ignored the failure of', step]] : []
  })
}

function getSections(simulation: Simulation, placeView: PlaceView): Markup {
  const { result } = simulation
  const annotations = Object.entries(result.auditAnnotations)
  const annotationView = ([key, value]: [string, string]) =>
    html`<p class="caption"><code>${key}</code></p><pre>${value}</pre>`
  return html`
    ${card('Warnings', 'as the client gets them', renderList('notes warned', result.warnings, String))}
    ${card('Timeline', 'open a step for its reasons and changes', renderTimeline(result, placeView))}
    ${card('Assumptions', 'about what the input does not specify', renderList('notes unknown', result.assumptions, String))}
    ${objectCard(simulation, placeView)}
    ${card('Audit annotations', `${annotations.length}`, renderList('boxes', annotations, annotationView), false)}`
}

function objectCard({ request, result }: Simulation, placeView: PlaceView): Markup | undefined {
  const { object, oldObject, verdict } = result
  if (object === null) return undefined
  const title = verdict === 'refused' ? 'Object when the request was denied' : 'Final object'
  const note = `compared with ${oldObject ? 'the stored one' : 'what was sent'}`
  const actors = result.steps
    .filter(({ stage, changes }) => /^mutating-(policy|webhook)$/.test(stage) && changes?.length)
    .flatMap((step) => renderActors(step, placeView))
  // One that is called in both rounds is named once.
  const distinct = [...new Map(actors.map((actor) => [actor.html, actor])).values()]
  const list = renderList('causes', distinct, (actor) => html`Changed by ${actor}`)
  const diff = renderDiff(diffObjects(oldObject ?? request.object ?? null, object))
  return card(title, note, html`${list}${diff}`)
}

/** A section that can be closed. Undefined if it has no body. */
export function card(
  title: string,
  note: string,
  body?: Markup,
  isOpen = true,
): Markup | undefined {
  if (body === undefined) return undefined
  return html`<details class="card" data-key="${title}" ${isOpen && 'open'}>
    <summary><h3>${title}</h3> <span class="muted">${note}</span></summary>
    ${body}
  </details>`
}
