import { groupsOf, type NonEmpty } from '../../../grouped.ts'
import type { Printer } from '../../../reports/terminal/printer.ts'
import type { ScanFinding, ScannedObject, ScanRegion, ScanReport } from '../../report.ts'
import type { Excerpts, SourceExcerpt } from '../common/excerpt.ts'
import { formatSubject, type PolicyTitles } from '../common/format.ts'
import { groupByPlace } from '../common/groups.ts'
import { getStatus } from '../common/summary.ts'
import type { FindingWriter } from './finding.ts'
import type { Layout } from './layout.ts'
import { formatEntry, LABELS, type Label, MARGIN, paintPlace } from './margin.ts'

const WIDE =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\uff01-\uff60\u{20000}-\u{3ffff}\p{Emoji_Presentation}]/gu

interface Tools {
  printer: Printer
  excerpts: Excerpts
  writer: FindingWriter
  titleOf: PolicyTitles
  layout: Layout
}

/** Failures and warnings file by file, with one excerpt for all that point at the same place. */
export function* renderFileSections({ objects }: ScanReport, tools: Tools): Generator<string> {
  const { printer } = tools
  const shown = objects.filter(
    ({ findings }) => printer.isVerbose || findings.some((each) => isShown(each, tools)),
  )
  for (const inFile of groupsOf(shown, ({ place }) => place.file)) {
    yield `${printer.quote('bold', `== ${inFile[0].place.file}`)}\n`
    for (const object of inFile) {
      for (const findings of groupByPlace(object.findings)) {
        yield* renderBlocks(object, findings, tools)
      }
      if (printer.isVerbose) yield* renderOtherVerdicts(object, tools)
    }
  }
}

/** Undecided checks have a section of their own. */
function isShown({ waiver, verdict }: ScanFinding, { printer, layout }: Tools): boolean {
  if (waiver) return printer.isVerbose
  return verdict === 'warn' ? layout.hasWarningExcerpts : verdict !== 'unknown'
}

function renderHeading(printer: Printer, place: ScanRegion, subject: string): string {
  return `${paintPlace(printer, place)}: ${printer.quote('bold', subject)}`
}

/** Findings at one place share a block, unless different kustomizations or charts have them. */
function renderBlocks(
  object: ScannedObject,
  findings: NonEmpty<ScanFinding>,
  tools: Tools,
): string[] {
  const { printer, excerpts, writer } = tools
  const shown = findings.filter((finding) => isShown(finding, tools))
  if (shown.length === 0) return []
  const excerpt = excerpts.of(object, findings)
  const blocks = groupsOf(shown, (finding) => object.renderedFrom && formatSubject(object, finding))
  return blocks.map((block) => {
    const worst = block.find((finding) => getStatus(finding) === 'fail') ?? block[0]
    let text = `${renderHeading(printer, worst.place, formatSubject(object, worst))}\n`
    if (excerpt) text += `${renderSnippet(printer, excerpt, getStatus(worst))}\n`
    for (const finding of block) text += writer.text(finding)
    return text
  })
}

function* renderOtherVerdicts(
  object: ScannedObject,
  { printer, titleOf }: Tools,
): Generator<string> {
  const { place, passed, skipped, findings } = object
  const isEmpty = passed.length + skipped.length === 0
  if (isEmpty && findings.length > 0) return
  yield renderHeading(printer, place, formatSubject(object))
  if (isEmpty) yield formatEntry(printer, 'skip', 'no policy applies')
  for (const policy of passed) yield formatEntry(printer, 'pass', titleOf(policy))
  for (const { policy, reason } of skipped)
    yield formatEntry(printer, 'skip', `${titleOf(policy)}: ${reason}`)
  yield ''
}

/** An excerpt with line numbers, and carets under its region. */
function renderSnippet(printer: Printer, excerpt: SourceExcerpt, label: Label): string {
  const { parents, line, before, marked, after } = excerpt
  const gutter = (label: number | '') => `${String(label).padStart(MARGIN)} | `
  let text = ''
  for (const parent of parents)
    text += `${printer.paint('dim', gutter(parent.line) + parent.text)}\n`
  text += `${printer.paint('dim', gutter(line))}${before}${marked}${after}\n`
  const carets = printer.paint(LABELS[label], '^'.repeat(measureWidth(marked)))
  return `${text}${printer.paint('dim', gutter(''))}${' '.repeat(before.length)}${carets}`
}

/** The width in a terminal. */
function measureWidth(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length
  return [...text.replaceAll(/[\p{Mn}\p{Cf}]/gu, '').replaceAll(WIDE, '  ')].length || 1
}
