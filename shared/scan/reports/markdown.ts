import { counted, numberText } from '../../apiserver/display/numbers.ts'
import type { InputError } from '../../apiserver/source.ts'
import { withoutCommands } from '../../ci-commands.ts'
import { groupsOf, type NonEmpty } from '../../grouped.ts'
import { MAX_FOLDED_ITEMS } from '../../limits/scan.ts'
import { toChunks } from '../../reports/chunks.ts'
import { printable } from '../../reports/escape.ts'
import type { ScanReport } from '../report.ts'
import {
  createPolicyTitles,
  formatDetails,
  formatPlace,
  formatSubject,
  type PolicyTitles,
} from './common/format.ts'
import { listFindings, type ObjectFinding, takeFirstFew } from './common/groups.ts'
import {
  type FindingStatus,
  formatFigures,
  getStatus,
  listPlainNotices,
  listProblems,
  type ScanOutcome,
  type ScanSummary,
  summarize,
} from './common/summary.ts'

/** The longest report, in characters. GitHub refuses a comment of more than 65,536. */
export const MAX_MARKDOWN_CHARS = 60_000

/** The longest message or name, in characters, so that one finding cannot fill a section. */
const MAX_MARKDOWN_SPAN_CHARS = 400

interface Section {
  title: string
  count: number
  /** List items, each for `count` findings or errors. Only those that may fit are made. */
  items: Iterable<{ text: string; count: number }>
}

const SIGNS: Readonly<Record<ScanOutcome, string>> = {
  passed: '✅',
  'nothing-judged': '⚠️',
  failed: '❌',
  incomplete: '❌',
}
/** Room for what a section has besides its items. */
const FRAME_CHARS = 200

/** GitHub's Markdown, short enough for a comment on a pull request. */
export function renderMarkdown(report: ScanReport): Iterable<string> {
  return toChunks(getBlocks(report))
}

function* getBlocks(report: ScanReport): Generator<string> {
  const summary = summarize(report)
  const titleOf = createPolicyTitles(report)
  const head = [
    `## ${SIGNS[summary.outcome]} countersign scan`,
    `**${summary.sentence}**`,
    formatFigures(report, summary).join(' '),
    ...renderCauses(summary, titleOf),
  ].join('\n\n')
  yield head
  let room = MAX_MARKDOWN_CHARS - head.length
  const sections = getSections(report, titleOf).filter(({ count }) => count > 0)
  for (const [index, section] of sections.entries()) {
    // The most severe sections get the most room, but leave some for each that follows.
    const reserved = ((sections.length - index - 1) * MAX_MARKDOWN_CHARS) / 10
    const text = formatSection(section, room - reserved, index === 0)
    room -= text.length + 1
    yield text
  }
}

function renderCauses({ causes }: ScanSummary, titleOf: PolicyTitles): string[] {
  if (!causes.some(({ findings }) => findings > 1)) return []
  // A pipe ends a cell even within a code span.
  const rows = takeFirstFew(causes).map(
    ({ policy, findings, fixable }) =>
      `| ${code(titleOf(policy).replaceAll('|', '¦'))} | ${numberText(findings)} | ${numberText(fixable)} |`,
  )
  const rest = causes.length - rows.length
  if (rest > 0) rows.push(`| and ${counted(rest, 'more policy', 'more policies')} | | |`)
  return [
    ['| Most common causes | Findings | Fixable |', '| --- | --: | --: |', ...rows].join('\n'),
  ]
}

function getSections(report: ScanReport, titleOf: PolicyTitles): Section[] {
  const found = (status: FindingStatus) =>
    listFindings(report, (each) => getStatus(each) === status)
  const findings = (title: string, list: ObjectFinding[]) => ({
    title,
    count: list.length,
    items: formatFindings(list, titleOf),
  })
  const diagnostics = (title: string, list: InputError[]) => ({
    title,
    count: list.length,
    items: formatDiagnostics(list),
  })
  const undecided = found('unknown').map(({ finding: { policy, message, place } }) => ({
    message: `${titleOf(policy)}: ${message}`,
    place,
  }))
  return [
    diagnostics('Errors', listProblems(report)),
    findings('Failures', found('fail')),
    diagnostics('Undecided', undecided),
    findings('Warnings', found('warn')),
    findings('Waived', found('waived')),
    diagnostics('Notices', listPlainNotices(report)),
  ]
}

function formatSection({ title, count, items }: Section, room: number, isFirst: boolean): string {
  let list = ''
  let rest = count
  for (const item of items) {
    if (list.length + item.text.length > room - FRAME_CHARS) break
    list += `${item.text}\n`
    rest -= item.count
  }
  const cut =
    rest > 0 ? `\n_${numberText(rest)} more did not fit. The other formats list them._\n` : ''
  const isOpen = isFirst && count <= 4 * MAX_FOLDED_ITEMS
  return `\n<details${isOpen ? ' open' : ''}><summary>${title} (${numberText(count)})</summary>\n\n${list}${cut}\n</details>`
}

function* formatFindings(found: readonly ObjectFinding[], titleOf: PolicyTitles): Section['items'] {
  for (const { object, finding } of found) {
    const head = `- **${code(formatPlace(finding.place))}** · ${code(formatSubject(object))} · ${code(titleOf(finding.policy))}`
    yield {
      text: [head, ...[finding.message, ...formatDetails(finding)].map(code)].join('<br>'),
      count: 1,
    }
  }
}

function* formatDiagnostics(diagnostics: readonly InputError[]): Section['items'] {
  for (const same of groupsOf(diagnostics, ({ message }) => message)) {
    yield { text: `- ${code(same[0].message)}${formatPlaces(same)}`, count: same.length }
  }
}

function formatPlaces(same: NonEmpty<InputError>): string {
  const places = [...new Set(same.flatMap(({ place }) => (place ? formatPlace(place) : [])))]
  if (places.length === 0) return ''
  const shown = takeFirstFew(places).map(code)
  const rest = places.length - shown.length
  return `<br>at ${shown.join(', ')}${rest > 0 ? ` and ${numberText(rest)} more` : ''}`
}

/** Formats text as a code span, the only place where it cannot create mentions, links or images. */
function code(raw: string): string {
  // Spelling out control characters makes the text longer again.
  const text = printable(withoutCommands(printable(raw)), MAX_MARKDOWN_SPAN_CHARS)
  return `\`${text.replaceAll('`', "'") || ' '}\``
}
