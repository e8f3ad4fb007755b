import { packageVersion } from '#cli/common/package.ts'
import { joinFirst } from '#shared/listing.ts'
import { counted, numberText } from '#shared/numbers.ts'
import { getRunningReference } from '#shared/tools/fleet/audit/pod.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { RowStatus } from '#shared/tools/reports/html/drill-down/page.ts'
import {
  renderFindingsPage,
  type WorkloadFinding,
} from '#shared/tools/reports/html/drill-down/workloads.ts'
import { renderMasthead } from '#shared/tools/reports/html/page.ts'
import {
  renderCard,
  renderFigure,
  renderTable,
  renderTiles,
} from '#shared/tools/reports/html/summary.ts'
import { html, type Markup, renderList } from '#shared/tools/reports/html/template.ts'
import { formatPercent, formatTime, shorten } from '../html/parts.ts'
import type { History, Place, SeenImage, SeenState } from './types.ts'
import {
  describeChange,
  describeGap,
  describePods,
  describeScope,
  explainPlace,
  formatPeriod,
  formatState,
  getLabel,
  isBreakGlass,
  isUnverified,
  ranUnderBreakGlass,
  summarizeImages,
  WORST_FIRST,
} from './words.ts'

const STYLE = `
.masthead p { margin-left: auto; }
.track { position: relative; display: block; height: 6px; margin-top: 6px; border-radius: 3px; background: var(--line); print-color-adjust: exact; }
.track i { position: absolute; height: 100%; min-width: 4px; border-radius: 3px; background: var(--tone); }
#record .track { background: color-mix(in srgb, var(--green) 40%, var(--surface)); }
.unseen { display: grid; gap: 4px; padding: 10px 16px; border-top: 1px solid var(--line); }
.verdict a { color: inherit; }
`

const STATUSES: Readonly<Record<SeenState | 'break-glass', RowStatus>> = {
  'break-glass': { name: 'break-glass', tone: 'failed' },
  failing: { name: 'failing', tone: 'failed' },
  unknown: { name: 'unknown', tone: 'undecided' },
  unchecked: { name: 'unchecked', tone: 'warned' },
  excluded: { name: 'excluded', tone: 'warned' },
  exempt: { name: 'exempt', tone: 'changed' },
  onTrial: { name: 'on trial', tone: 'changed' },
  verified: { name: 'verified', tone: 'passed' },
  signed: { name: 'signed', tone: 'passed' },
}

const TILES: readonly { label: string; states: readonly [SeenState, ...SeenState[]] }[] = [
  { label: 'Failing or unknown', states: ['failing', 'unknown'] },
  { label: 'Not checked', states: ['unchecked', 'excluded'] },
  { label: 'Exempt or on trial', states: ['exempt', 'onTrial'] },
  { label: 'Verified or signed', states: ['verified', 'signed'] },
]

/** The namespaces and reasons that are named beside an image. */
const MAX_NAMED = 2
/** `sha256:` and 12 digits. */
const SHORT_DIGEST_CHARS = 19

const advice = 'Use -o csv to list them all.'

/** Renders a self-contained page that starts with what ran unverified. */
export function renderPage(history: History): Iterable<string> {
  const title = `${summarizeImages(history)} · countersign report`
  const about = html`<p class="muted">${shorten(describeScope(history).join(' · '))}</p>`
  const rows = history.images.flatMap(toRows)
  const used = new Set(rows.map(({ status }) => status))
  const labels = ['break-glass', ...WORST_FIRST] as const
  const statuses = labels.map((label) => STATUSES[label]).filter((each) => used.has(each))
  const renderBody = (places: Markup | undefined) => html`${renderMasthead('report', about)}
    <main class="report">
      ${renderVerdict(history)}
      ${rows.length > 0 && renderTotals(history)}
      ${renderLabelChanges(history)}
      ${renderBreakGlass(history)}
      ${renderUnverified(history)}
      ${renderRecord(history)}
      ${places}
      <p class="muted">An image has the worst state that it had in any place, except "unknown" between runs that agree. "Signed" is from a decision, which does not say whether its policy would have denied. Times are in UTC.</p>
    </main>`
  const head = { title, version: packageVersion(), style: STYLE }
  return renderFindingsPage(head, statuses, rows, renderBody, {
    noun: 'places',
    groupBy: ['image', 'cluster', 'namespace', 'workload', 'policy'],
  })
}

function renderVerdict(history: History): Markup {
  const { images, gaps } = history
  const isClean = gaps.length === 0 && !images.some(isUnverified)
  const isBad = images.some((each) => each.state === 'failing' || ranUnderBreakGlass(each))
  const tone = isBad ? 'failed' : isClean ? 'passed' : 'warned'
  const note =
    gaps.length > 0
      ? `The record has ${counted(gaps.length, 'gap')}, so more may have run.`
      : 'No run is missing.'
  return html`<section class="verdict ${tone}">
    <header><h2>${summarizeImages(history)}</h2><p>${note} <a href="#record">What was not seen</a></p></header>
  </section>`
}

function renderTotals({ images }: History): Markup {
  const count = (...states: SeenState[]) =>
    images.filter(({ state }) => states.includes(state)).length
  return renderTiles(
    TILES.map(({ label, states }) => ({
      label,
      tone: STATUSES[states[0]].tone,
      count: count(...states),
      note: states.map((state) => `${numberText(count(state))} ${formatState(state)}`).join(', '),
    })),
  )
}

function renderLabelChanges({ breakGlass: rows }: History): Markup | false {
  if (rows.length === 0) return false
  const table = renderTable({
    columns: ['Namespace', 'Time'],
    rows,
    advice,
    cells: (each) => html`<th scope="row">
        <b>${shorten(`${each.cluster}/${each.namespace}`)}</b>
        <p class="muted">${shorten(describeChange(each))}</p>
      </th>
      ${renderFigure('Time', formatTime(Date.parse(each.time)))}`,
  })
  const note = "These are the changes of the label in the API servers' audit logs."
  return renderCard('label-changes', 'Who used break-glass', note, table)
}

function renderBreakGlass(history: History): Markup | false {
  const table = renderImages(history, history.images, isBreakGlass)
  const note = 'The webhooks were not called for these namespaces while they had the label.'
  return table && renderCard('break-glass', 'What ran under break-glass', note, table)
}

function renderUnverified(history: History): Markup | false {
  const isShown = (place: Place) => isUnverified(place) && !isBreakGlass(place)
  const table = renderImages(history, history.images.filter(isUnverified), isShown)
  const note = 'Each bar runs from the first to the last time that the image was seen unverified.'
  return table && renderCard('unverified', 'What ran unverified', note, table)
}

/** Renders a row for each image that has such places. */
function renderImages(
  history: History,
  images: readonly SeenImage[],
  isShown: (place: Place) => boolean,
): Markup | false {
  const rows = images.filter(({ places }) => places.some(isShown))
  if (rows.length === 0) return false
  const join = (texts: string[]) => shorten(joinFirst([...new Set(texts)], MAX_NAMED))
  const cells = ({ image, digest = '', state, places: all }: SeenImage) => {
    const places = all.filter(isShown)
    const times = places.flatMap(({ firstSeen, lastSeen }) => [firstSeen, lastSeen]).sort()
    const [from = '', to = ''] = [times[0], times.at(-1)]
    const shown = places.find((each) => each.state === state) ?? places[0]
    const { name, tone } = STATUSES[shown ? getLabel(shown) : state]
    return html`<th scope="row" class="${tone}">
        <span class="badge">${name}</span> <b>${shorten(image)}</b> <code class="muted">${shorten(digest.slice(0, SHORT_DIGEST_CHARS))}</code>
        <p class="muted">${join(places.map((each) => `${each.cluster}/${each.namespace}`))} · ${join(places.map(explainPlace))}</p>
        ${renderTrack(history, [{ from, to }])}
      </th>
      ${renderFigure('First seen', formatTime(Date.parse(from)))}${renderFigure('Last seen', formatTime(Date.parse(to)))}`
  }
  return renderTable({ columns: ['Image', 'First seen', 'Last seen'], rows, cells, advice })
}

function renderRecord(history: History): Markup {
  const { clusters, gaps, limits } = history
  const byCluster = grouped(gaps, ({ cluster }) => cluster)
  const rows = clusters
    .map((each) => ({ ...each, own: byCluster.get(each.name) ?? [] }))
    .sort((a, b) => b.own.length - a.own.length)
  const table = renderTable({
    columns: ['Cluster', 'Complete runs', 'Gaps'],
    rows,
    advice,
    cells: ({ name, completeRuns, own }) =>
      html`<th scope="row" class="warned">${shorten(name)}${renderTrack(history, own)}</th>
        ${renderFigure('Complete runs', numberText(completeRuns))}${renderFigure('Gaps', numberText(own.length), own.length > 0 ? 'warned' : 'none')}`,
  })
  const body = html`${rows.length > 0 && table}
    ${renderList('unseen', gaps.map(describeGap), shorten)}
    ${renderList('unseen muted', limits, shorten)}`
  return renderCard(
    'record',
    'What was not seen',
    "Each bar marks the gaps in a cluster's inventories.",
    body,
  )
}

type Period = Pick<History, 'from' | 'to'>

/** Renders the report's period as a bar, with a mark for each part. */
function renderTrack({ from, to }: Period, parts: readonly Period[]): Markup | false {
  if (from === undefined || to === undefined || from === to) return false
  const [first, last] = [Date.parse(from), Date.parse(to)]
  // A finished Pod has its own times, which may be outside the period.
  const clamp = (time: string) => Math.min(Math.max(Date.parse(time), first), last)
  const measure = (start: string, end: string) =>
    formatPercent(clamp(end) - clamp(start), last - first)
  const marks = parts.map(
    ({ from: start, to: end }) =>
      start &&
      end &&
      html`<i style="left:${measure(from, start)};width:${measure(start, end)}"></i>`,
  )
  return html`<span class="track" aria-hidden="true">${marks}</span>`
}

function toRows(image: SeenImage): WorkloadFinding[] {
  return image.places.map((place) => ({
    ...place,
    status: STATUSES[getLabel(place)],
    policy: place.policies[0]?.policy,
    otherPolicies: place.policies.slice(1).map(({ policy }) => policy),
    images: [getRunningReference(image)],
    facts: [describePods(place), formatPeriod(place.firstSeen, place.lastSeen)],
    message: explainPlace(place),
    reasons: [],
    details: [],
  }))
}
