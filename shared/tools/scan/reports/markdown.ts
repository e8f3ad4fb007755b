import { MAX_FOLDED_ITEMS } from '../../../limits/scan.ts'
import { describeRest, joinShown } from '../../../listing.ts'
import { counted, numberText } from '../../../numbers.ts'
import type { InputError } from '../../apiserver/source.ts'
import { groupsOf, type NonEmpty } from '../../grouped.ts'
import { toChunks } from '../../reports/chunks.ts'
import { toCodeSpan } from '../../reports/markdown.ts'
import type { ScanReport } from '../report.ts'
import { type Cause, type CauseItem, formatExtent, getNote, listCauses } from './common/causes.ts'
import { formatContact } from './common/contact.ts'
import { formatDetails, formatPlace, formatPlaces, formatSubject } from './common/format.ts'
import { takeFirstFew } from './common/groups.ts'
import type { ReportSettings } from './common/settings.ts'
import {
  type FindingStatus,
  formatFigures,
  listPlainNotices,
  listProblems,
  type ScanOutcome,
  summarize,
} from './common/summary.ts'

/** The longest report, in characters. GitHub refuses a comment of more than 65,536. */
export const MAX_MARKDOWN_CHARS = 60_000

/** The longest message or name, in characters, so that one finding cannot fill a section. */
const MAX_MARKDOWN_SPAN_CHARS = 400

/** Images or places below one cause, so that one cause cannot crowd out the others. */
const MAX_CAUSE_ITEMS = 20

/** The most causes or errors in a section that starts open. More would bury the pull request. */
const MAX_OPEN_ENTRIES = 20

interface Section {
  title: string
  /** How many causes or messages it has. */
  entries: number
  count: number
  /** List items, each for `count` findings or errors. `short` is for when `text` does not fit. */
  items: Iterable<{ text: string; short?: string; count: number }>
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
export function renderMarkdown(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return toChunks(getBlocks(report, settings))
}

function* getBlocks(report: ScanReport, settings: ReportSettings): Generator<string> {
  const summary = summarize(report)
  const head = [
    `## ${SIGNS[summary.outcome]} countersign scan`,
    `**${summary.sentence}**`,
    formatFigures(report, summary).join(' '),
    ...formatContact(report, settings, code),
  ].join('\n\n')
  yield head
  let room = MAX_MARKDOWN_CHARS - head.length
  const sections = getSections(report).filter(({ count }) => count > 0)
  for (const [index, section] of sections.entries()) {
    // The most severe sections get the most room, but leave some for each that follows.
    const reserved = ((sections.length - index - 1) * MAX_MARKDOWN_CHARS) / 10
    const text = formatSection(section, room - reserved, index === 0 || section.title === 'Errors')
    room -= text.length + 1
    yield text
  }
}

function getSections(report: ScanReport): Section[] {
  const all = listCauses(report)
  const causes = (title: string, status: FindingStatus): Section => {
    const own = all.filter((cause) => cause.status === status)
    const count = own.reduce((sum, { found }) => sum + found.length, 0)
    return { title, entries: own.length, count, items: formatCauses(own) }
  }
  const diagnostics = (title: string, list: InputError[]): Section => {
    const groups = groupsOf(list, ({ message }) => message)
    return { title, entries: groups.length, count: list.length, items: formatDiagnostics(groups) }
  }
  return [
    causes('Failures', 'fail'),
    diagnostics('Errors', listProblems(report)),
    causes('Undecided', 'unknown'),
    causes('Warnings', 'warn'),
    causes('Waived', 'waived'),
    diagnostics('Notices', listPlainNotices(report)),
  ]
}

function formatSection(section: Section, room: number, isLeading: boolean): string {
  const { title, entries, count, items } = section
  let list = ''
  let rest = count
  for (const item of items) {
    const left = room - FRAME_CHARS - list.length
    const text = item.text.length <= left ? item.text : item.short
    if (text === undefined || text.length > left) break
    list += `${text}\n`
    rest -= item.count
  }
  const cut =
    rest > 0 ? `\n_${numberText(rest)} more did not fit. The other formats list them._\n` : ''
  const isOpen = isLeading && entries <= MAX_OPEN_ENTRIES
  return `\n<details${isOpen ? ' open' : ''}><summary>${title} (${numberText(count)})</summary>\n\n${list}${cut}\n</details>`
}

function* formatCauses(causes: readonly Cause[]): Section['items'] {
  for (const cause of causes) {
    const { severity, policies, message, items, found } = cause
    const facts = [
      severity && code(severity),
      `**${code(policies.join(', '))}**`,
      formatExtent(cause),
    ]
    const short = `- ${facts.filter(Boolean).join(' · ')}${message && `<br>${code(message)}`}`
    const lines = items
      .slice(0, MAX_CAUSE_ITEMS)
      .map((item) => `  - ${formatItem(item, getNote(cause, item))}`)
    if (items.length > lines.length)
      lines.push(`  - ${describeRest(items.length - lines.length, numberText)}`)
    const list = lines.join('\n')
    const isFolded = items.length > MAX_FOLDED_ITEMS && items[0]?.subject === undefined
    const body = isFolded
      ? `  <details><summary>Places</summary>\n\n${list}\n\n  </details>\n`
      : list
    yield { text: `${short}\n${body}`, short, count: found.length }
  }
}

function formatItem({ subject, found }: CauseItem, note: string): string {
  const { object, finding } = found[0]
  const [head, details] =
    subject === undefined
      ? [
          `${code(formatPlace(finding.place))} · ${code(formatSubject(object, finding))}`,
          formatDetails(finding),
        ]
      : [`**${code(subject)}** · ${counted(found.length, 'place')}`, formatPlaces(found)]
  return [head, ...(note ? [note, ...details] : details).map(code)].join('<br>')
}

function* formatDiagnostics(groups: readonly NonEmpty<InputError>[]): Section['items'] {
  for (const same of groups) {
    yield { text: `- ${code(same[0].message)}${formatErrorPlaces(same)}`, count: same.length }
  }
}

function formatErrorPlaces(same: NonEmpty<InputError>): string {
  const places = [...new Set(same.flatMap(({ place }) => (place ? formatPlace(place) : [])))]
  if (places.length === 0) return ''
  return `<br>at ${joinShown(takeFirstFew(places).map(code), places.length, numberText)}`
}

function code(raw: string): string {
  return toCodeSpan(raw, MAX_MARKDOWN_SPAN_CHARS)
}
