import { MAX_SHOWN_ITEMS } from '../../../../limits/pages.ts'
import { describeRest } from '../../../../listing.ts'
import { numberText } from '../../../../numbers.ts'
import { printable } from '../../../../text.ts'
import { type HeadParts, renderFrame } from '../page.ts'
import { SUMMARY_STYLE } from '../summary.ts'
import { html, type Markup } from '../template.ts'
import { type DrillDown, type RowStatus, renderDrillDown, renderPageWithRows } from './page.ts'

/** A finding about a workload, from an audit or from a log. Its texts need no escaping. */
export interface WorkloadFinding {
  status: RowStatus
  isNew?: boolean | undefined
  cluster: string
  namespace: string | undefined
  kind: string
  name: string
  policy: string | undefined
  /** It is filed under each of these too. */
  otherPolicies?: readonly string[] | undefined
  images: readonly string[]
  /** Short facts that stand beside the cluster, such as `3 Pods`. */
  facts: readonly string[]
  message: string
  reasons: readonly string[]
  /** Further lines below the reasons. */
  details: readonly string[]
}

const COLUMNS = [
  'status',
  'change',
  'cluster',
  'namespace',
  'workload',
  'policy',
  'image',
  'facts',
  'message',
  'reasons',
  'details',
] as const

type Column = (typeof COLUMNS)[number]
type Row = Record<Column, string>

const NEW = 'new'

const STYLE = `
.row > summary { display: grid; gap: 2px; padding-left: 48px; }
.row > summary::before { top: 11px; left: 31px; }
.row .line { display: flex; flex-wrap: wrap; align-items: baseline; gap: 2px 8px; }
.row .line b { margin-right: auto; }
.row .why { display: grid; gap: 6px; margin: 4px 16px 12px 48px; padding: 10px 12px; border-radius: 6px; background: var(--inset); }
.why p, [data-cell="policy"] { white-space: pre-line; }
@container (width < 820px) {
  .row > summary { padding-left: 32px; }
  .row > summary::before { left: 15px; }
  .row .why { margin-left: 16px; }
}
`

/**
 * Renders a page with findings by cluster, namespace, workload, image or policy. `renderBody` puts
 * them in their place. A page without findings has no script.
 */
export function renderFindingsPage(
  head: Omit<HeadParts, 'script'>,
  statuses: readonly RowStatus[],
  findings: readonly WorkloadFinding[],
  renderBody: (findings: Markup | undefined) => Markup,
  view?: Pick<DrillDown<Column>, 'noun' | 'groupBy'>,
): Iterable<string> {
  const styled = { ...head, style: SUMMARY_STYLE + STYLE + head.style }
  if (findings.length === 0) return [renderFrame(styled, renderBody(undefined))]
  const rank = ({ status, isNew }: WorkloadFinding) =>
    statuses.indexOf(status) + (isNew ? 0 : statuses.length)
  const sorted = findings.toSorted((a, b) => rank(a) - rank(b))
  const drillDown: DrillDown<Column> = {
    columns: COLUMNS,
    noun: 'findings',
    hasLineNumbers: false,
    statuses,
    groupBy: ['cluster', 'namespace', 'workload', 'image', 'policy'],
    selects: [
      { column: 'cluster', all: 'All clusters' },
      { column: 'namespace', all: 'All namespaces' },
      { column: 'policy', all: 'All policies' },
    ],
    only: sorted[0]?.isNew ? { column: 'change', text: NEW, label: 'Only new' } : undefined,
    template: renderRow({}, ''),
    rows: toRows(sorted),
    ...view,
  }
  const body = renderBody(renderDrillDown(drillDown, renderFirst(sorted)))
  return renderPageWithRows(styled, body, drillDown)
}

function* toRows(findings: readonly WorkloadFinding[]): Generator<Row> {
  for (const finding of findings) yield toRow(finding)
}

function toRow(finding: WorkloadFinding): Row {
  const { namespace, kind, name } = finding
  const toLines = (texts: readonly string[]) =>
    [...new Set(texts.map((text) => printable(text)))].join('\n')
  return {
    status: finding.status.name,
    change: finding.isNew ? NEW : '',
    cluster: printable(finding.cluster),
    namespace: printable(namespace || '(cluster-scoped)'),
    workload: printable(`${kind} ${namespace ? `${namespace}/` : ''}${name}`),
    policy: toLines([finding.policy ?? '(no policy)', ...(finding.otherPolicies ?? [])]),
    image: toLines(finding.images) || '(no image)',
    facts: printable(finding.facts.join(' · ')),
    message: printable(finding.message),
    reasons: toLines(finding.reasons),
    details: toLines(finding.details),
  }
}

/** Renders the first findings for readers without scripts. */
function renderFirst(findings: readonly WorkloadFinding[]): Markup {
  const first = findings.slice(0, MAX_SHOWN_ITEMS)
  const left = findings.length - first.length
  return html`<section class="card">
    <header><h2>Findings</h2><p class="muted">Search, filters and groups need JavaScript.</p></header>
    ${first.map((finding) => renderRow(toRow(finding), finding.status.tone))}
    ${left > 0 && html`<p class="foot muted">${describeRest(left, numberText)}</p>`}
  </section>`
}

function renderRow(row: Partial<Row>, tone: string): Markup {
  return html`<details class="row ${tone}">
    <summary>
      <span class="line">
        <span class="badge" data-cell="status">${row.status}</span>
        <span class="badge changed" data-cell="change">${row.change}</span>
        <b data-cell="workload">${row.workload}</b>
        <span class="muted"><span data-cell="cluster">${row.cluster}</span> · <span data-cell="facts">${row.facts}</span></span>
      </span>
      <span class="line">
        <span data-cell="policy">${row.policy}</span>
        <code class="muted" data-cell="image">${row.image}</code>
      </span>
    </summary>
    <div class="why">
      <p data-cell="message">${row.message}</p>
      <p data-cell="reasons">${row.reasons}</p>
      <code class="muted" data-cell="details">${row.details}</code>
    </div>
  </details>`
}
