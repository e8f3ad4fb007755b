import picocolors from 'picocolors'
import type { Io } from '#cli/common/io.ts'
import { getHeading, listLines } from '#cli/common/lets-in/render.ts'
import { counted } from '#shared/numbers.ts'
import type { LetsIn } from '#shared/tools/fleet/audit/lets-in.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { toCodeBlock, toCodeSpan } from '#shared/tools/reports/markdown.ts'
import { truncateMiddle } from '#shared/truncate.ts'
import { renderText } from './text.ts'

/**
 * The most characters for the changes, and for the findings. GitHub drops a job's summary of more than
 * 1 MiB whole, and a character takes up to three bytes.
 */
const MAX_PART_CHARS = 160_000

/** As in the text. */
const MAX_LINE_CHARS = 4000

const OUTCOMES = { 0: 'no findings', 1: 'findings', 2: 'incomplete' } as const

/** GitHub's Markdown. Whatever comes from a file or a cluster is in a code span or a code block. */
export function renderMarkdown(report: AuditReport, io: Io, isVerbose: boolean): string {
  const { letsIn, exitCode } = report
  const text = renderText(report, { ...io, colors: picocolors.createColors(false) }, isVerbose)
  const title = letsIn ? 'What this change would deny' : 'countersign audit'
  const isOnlyOld = letsIn !== undefined && exitCode === 0
  const blocks = [
    ...(letsIn ? renderChanges(letsIn) : []),
    `## ${title}: ${isOnlyOld ? 'no new findings' : OUTCOMES[exitCode]}`,
    toCodeBlock(truncateMiddle(text, MAX_PART_CHARS)),
    ...(text.length > MAX_PART_CHARS ? ['_The middle did not fit. `-o text` has all of it._'] : []),
  ]
  return `${blocks.join('\n\n')}\n`
}

/** For policies that the project's config refuses, so that no cluster is audited. */
export function renderUnaudited(letsIn: LetsIn): string {
  const blocks = [
    ...renderChanges(letsIn),
    '## What this change would deny: not audited',
    "The proposed policies do not load with the project's config. Standard error says why.",
  ]
  return `${blocks.join('\n\n')}\n`
}

function renderChanges(letsIn: LetsIn): string[] {
  const items = listLines(letsIn).map(
    ({ label, text, isUnlimited }) =>
      `- ${isUnlimited ? '⚠️ ' : ''}**${label}** ${toCodeSpan(text, MAX_LINE_CHARS)}`,
  )
  let room = MAX_PART_CHARS
  const shown = items.filter((item) => {
    room -= item.length + 1
    return room >= 0
  })
  const rest = items.length - shown.length
  return [
    `## ${getHeading(letsIn)}`,
    ...(shown.length > 0 ? [shown.join('\n')] : []),
    ...(rest > 0
      ? [`**${counted(rest, 'more line')} did not fit. \`-o text\` has them all.**`]
      : []),
  ]
}
