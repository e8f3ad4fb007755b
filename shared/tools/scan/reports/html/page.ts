import { counted, numberText } from '../../../../numbers.ts'
import { printable } from '../../../../text.ts'
import type { InputError } from '../../../apiserver/source.ts'
import { groupsOf, type NonEmpty } from '../../../grouped.ts'
import {
  type DrillDown,
  renderDrillDown,
  renderPageWithRows,
} from '../../../reports/html/drill-down/page.ts'
import { renderMasthead, renderTime } from '../../../reports/html/page.ts'
import { html, type Markup, renderList } from '../../../reports/html/template.ts'
import { API_SERVER, type ScanReport, type Suppression, type VerdictCounts } from '../../report.ts'
import { listCauses } from '../common/causes.ts'
import { formatContact } from '../common/contact.ts'
import { type ControlSummary, formatControlResult } from '../common/controls.ts'
import { formatPlace, getWebUrl } from '../common/format.ts'
import { listFindings } from '../common/groups.ts'
import type { ReportSettings } from '../common/settings.ts'
import {
  type FindingStatus,
  formatCounts,
  formatFigures,
  isBlocking,
  listPlainNotices,
  listProblems,
  type ScanOutcome,
  type ScanSummary,
  summarize,
} from '../common/summary.ts'
import { renderCause } from './causes.ts'
import { COLUMNS, getRows } from './data.ts'
import { STYLE } from './style.ts'

/** The theme's classes, with the most severe verdict first. */
const TONES: Readonly<Record<keyof VerdictCounts, string>> = {
  fail: 'failed',
  unknown: 'unknown',
  warn: 'warned',
  waived: 'changed',
  pass: 'passed',
  skip: 'skipped',
}

const OUTCOME_TONES: Readonly<Record<ScanOutcome, string>> = {
  passed: 'passed',
  'nothing-judged': 'warned',
  failed: 'failed',
  incomplete: 'undecided',
}

const WAIVED_BY: Readonly<Record<Suppression['by'], string>> = {
  baseline: 'the baseline waives',
  comment: 'comments waive',
  exception: 'exceptions waive',
}

const ROW = html`<article class="row" tabindex="-1">
    <header>
      <span class="badge" data-cell="status"></span> <span class="badge" data-cell="severity"></span>
      <b data-cell="object"></b>
      <code class="muted" data-cell="place"></code>
    </header>
    <p data-cell="message"></p>
    <pre><span data-cell="before"></span><mark data-cell="marked"></mark><span data-cell="after"></span></pre>
    <code data-cell="details"></code>
    <p class="source muted"><span data-cell="policy"></span><i> · </i><span data-cell="check"></span></p>
  </article>`

/** One page that needs no other file and makes no request. */
export function renderHtml(report: ScanReport, settings: ReportSettings): Iterable<string> {
  const summary = summarize(report)
  const shown = listShownStatuses(report, summary)
  const drillDown: DrillDown<(typeof COLUMNS)[number]> = {
    columns: COLUMNS,
    noun: 'results',
    hasLineNumbers: true,
    statuses: Object.entries(TONES).map(([name, tone]) => ({
      name,
      tone,
      isHidden: !shown.includes(name),
    })),
    groupBy: ['policy', 'file', 'namespace'],
    template: ROW,
    rows: getRows(report, settings),
  }
  const title = `${summary.sentence} · countersign scan`
  const body = html`${renderMasthead('scan', renderTime(settings.now))}${renderMain(report, summary, drillDown, settings)}`
  return renderPageWithRows({ title, version: settings.version, style: STYLE }, body, drillDown)
}

/** The list starts with the most severe results that the scan has, so that it is not empty. */
function listShownStatuses({ counts }: ScanReport, { findings }: ScanSummary): string[] {
  if (findings.fail + findings.unknown + findings.warn > 0) return ['fail', 'unknown', 'warn']
  if (findings.waived > 0) return ['waived']
  return counts.pass > 0 ? ['pass'] : ['skip']
}

/** Says so if the scan would not have passed without its suppressions. */
function renderWaivers(report: ScanReport): Markup | false {
  if (report.exitCode !== 0) return false
  const waivers = listFindings(report, (finding) =>
    isBlocking({ ...finding, waiver: undefined }, report),
  ).flatMap(({ finding }) => finding.waiver ?? [])
  const reasons = groupsOf(waivers, ({ by }) => by).map(
    (same) => `${WAIVED_BY[same[0].by]} ${counted(same.length, 'finding')}`,
  )
  return (
    reasons.length > 0 &&
    html`<p>The scan passes only because ${reasons.join(' and ')}. Waivers have no effect in a cluster.</p>`
  )
}

/** The part of the page that needs no script, which some CI systems block. */
function renderMain(
  report: ScanReport,
  summary: ScanSummary,
  drillDown: DrillDown,
  settings: ReportSettings,
): Markup {
  const policies = report.policies.filter(({ name }) => name !== API_SERVER)
  const { controls } = summary
  const all = listCauses(report)
  const renderCauses = (title: string, status: FindingStatus, isOpen: boolean) => {
    const causes = all.filter((cause) => cause.status === status)
    const count = causes.reduce((sum, { found }) => sum + found.length, 0)
    const list = renderList('causes', causes, (cause) => renderCause(cause, TONES[status]))
    return renderCard(title, TONES[status], count, list, isOpen)
  }
  return html`<main class="report">
    <section class="verdict ${OUTCOME_TONES[summary.outcome]}">
      <header><h2>${summary.title}</h2><p>${summary.reason} (exit code ${report.exitCode})</p></header>
      ${renderWaivers(report)}
      <p class="muted">${[...formatFigures(report, summary), ...formatContact(report, settings)].join(' ')}</p>
    </section>
    ${renderCauses('Failures', 'fail', true)}
    ${renderDiagnostics('Errors', 'failed', listProblems(report))}
    ${renderCauses('Undecided', 'unknown', true)}
    ${renderCauses('Warnings', 'warn', summary.findings.fail === 0)}
    ${renderCauses('Waived', 'waived', false)}
    ${renderDiagnostics('Notices', 'skipped', listPlainNotices(report))}
    ${renderCard('Controls', 'skipped', controls.length, renderList('lines controls', controls, renderControl))}
    ${renderCard('Policies', 'skipped', policies.length, renderList('lines', policies, renderPolicy))}
    ${renderDrillDown(drillDown, html`<p class="muted">Excerpts and search need JavaScript.</p>`)}
  </main>`
}

function renderCard(
  title: string,
  tone: string,
  count: number,
  list: Markup | undefined,
  isOpen = tone === 'failed',
) {
  return (
    list &&
    html`<details class="card" ${isOpen && 'open'}>
    <summary><b>${title}</b><span class="badge ${tone}">${numberText(count)}</span></summary>${list}
  </details>`
  )
}

function renderDiagnostics(title: string, tone: string, diagnostics: readonly InputError[]) {
  const groups = groupsOf(diagnostics, ({ message }) => message)
  return renderCard(title, tone, diagnostics.length, renderList('lines', groups, renderDiagnostic))
}

function renderDiagnostic(same: NonEmpty<InputError>): Markup {
  const places = same.flatMap(({ place }) => (place ? printable(formatPlace(place)) : []))
  return html`<p>${printable(same[0].message)}</p><code class="muted">${places.join(', ')}</code>`
}

function renderControl(control: ControlSummary): Markup {
  const { id, policy, severity = '', status } = control
  return html`<span class="badge ${TONES[status]}">${status}</span> <b>${printable(id)}</b>
    <span>${printable(policy)}</span> <span class="muted">${printable(severity)}</span>
    <span class="muted">${printable(formatControlResult(control))}</span>`
}

function renderPolicy(policy: ScanReport['policies'][number]): Markup {
  const { name, control, severity, description, place, counts } = policy
  const url = getWebUrl(policy)
  const title = html`<b>${printable(name)}</b>`
  const facts = [
    control,
    severity,
    place && formatPlace(place),
    `verdicts: ${formatCounts(counts)}`,
  ]
  return html`<p>${url ? html`<a href="${url}" rel="noreferrer">${title}</a>` : title}</p>
    ${description && html`<p>${printable(description)}</p>`}
    <p class="muted">${printable(facts.filter(Boolean).join(' · '))}</p>`
}
