import { counted } from '../../../../numbers.ts'
import { printable } from '../../../../text.ts'
import type { Printer } from '../../../reports/terminal/printer.ts'
import { type ControlSummary, formatControlResult, NO_OBJECT } from '../common/controls.ts'
import type { Layout } from './layout.ts'
import { formatEntry, INDENT, paintLabel } from './margin.ts'

/**
 * Renders a row for each control. Unless verbose, those that need no attention are only counted,
 * and those that fail or warn are left to the causes.
 */
export function* renderControls(
  all: readonly ControlSummary[],
  printer: Printer,
  layout: Layout,
): Generator<string> {
  const { isVerbose } = printer
  const controls = isVerbose
    ? all
    : all.filter(({ status }) => status !== 'fail' && status !== 'warn')
  if (controls.length === 0) return
  const passing = isVerbose ? [] : controls.filter(({ status }) => status === 'pass')
  const idle = isVerbose ? [] : controls.filter(({ reason }) => reason === NO_OBJECT)
  const [shown, rest] = printer.fold(
    controls.filter((each) => !passing.includes(each) && !idle.includes(each)),
    layout.policies,
    'more controls that are waived, undecided or skipped',
  )
  const columns = (['id', 'severity', 'policy'] as const).map((key) => {
    const cells = shown.map((each) => printable(each[key] ?? ''))
    const width = Math.max(...cells.map(({ length }) => length))
    return cells.map((cell) => cell.padEnd(width))
  })
  yield `${printer.paint('bold', '== Controls')}\n`
  for (const [row, control] of shown.entries()) {
    const title = columns.flatMap((cells) => cells[row] || []).join('  ')
    const result = printable(formatControlResult(control))
    const line = control.reason ? `${title.trimEnd()}\n${INDENT}${result}` : `${title}  ${result}`
    yield `${paintLabel(printer, control.status)} ${line}`
  }
  if (rest) yield INDENT + rest
  if (passing.length > 0) yield formatEntry(printer, 'pass', counted(passing.length, 'control'))
  if (idle.length > 0)
    yield formatEntry(printer, 'skip', `${counted(idle.length, 'control')} without an object`)
  yield ''
}
