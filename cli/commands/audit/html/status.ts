import { printable } from '#shared/text.ts'
import { PROBLEM_TYPES } from '#shared/tools/fleet/inspect/problem-types.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import type { ClusterStatus, StatusReport } from '#shared/tools/fleet/status/report.ts'
import {
  getStatusLabel,
  listStatusCells,
  listStatusColumns,
  type StatusLabel,
} from '#shared/tools/fleet/status/table.ts'
import { renderCard, renderFigure, renderTable } from '#shared/tools/reports/html/summary.ts'
import { html, type Markup, renderList } from '#shared/tools/reports/html/template.ts'

export const STATUS_STYLE =
  '#status .figure { width: auto; text-align: left; } #status .problems { margin: 0; padding: 8px 16px 14px; display: grid; gap: 6px; overflow-wrap: anywhere; }'

/** The worst first. */
const TONES: Readonly<Record<StatusLabel, string>> = {
  'not-protected': 'failed',
  'fails-closed': 'failed',
  unknown: 'undecided',
  'covers-nothing': 'undecided',
  'audit-only': 'undecided',
  differs: 'undecided',
  protected: 'passed',
}

/** The problems that are listed. A page of thirty clusters that are all down stays readable. */
const MAX_PROBLEMS = 10

/** Renders the table of `countersign status`, and what keeps clusters from being protected. */
export function renderStatus({ clusters }: StatusReport): Markup {
  const order = Object.keys(TONES)
  const rank = (cluster: ClusterStatus) => order.indexOf(getStatusLabel(cluster))
  const rows = clusters.toSorted((a, b) => rank(a) - rank(b))
  const columns = listStatusColumns(clusters)
  const cells = (cluster: ClusterStatus) => {
    const [name = '', ...figures] = listStatusCells(cluster).map((cell) => printable(cell))
    const [, ...labels] = columns
    return html`<th scope="row">${name}</th>${labels.map((label, at) =>
      renderFigure(
        label,
        figures[at] ?? '',
        label === 'Status' ? TONES[getStatusLabel(cluster)] : '',
      ),
    )}`
  }
  const advice = 'Run countersign status to list them all.'
  const problems = rows.flatMap(({ name, problems: own }) =>
    own
      .filter(({ level, type }) => level !== 'note' || PROBLEM_TYPES[type].role === 'gap')
      .map((each) => `${name}: ${formatProblem(each)}`),
  )
  const left = problems.length - MAX_PROBLEMS
  const lines =
    left > 0 ? [...problems.slice(0, MAX_PROBLEMS), `${left} more. ${advice}`] : problems
  const body = html`${renderTable({ columns, rows, cells, advice })}
    ${renderList('problems', lines, (line) => printable(line, 1000))}`
  return renderCard(
    'status',
    'Status',
    'Whether each cluster is protected at admission, and up to date with the project.',
    body,
  )
}
