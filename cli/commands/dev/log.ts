import { MutateErrors } from '#cli/common/explanation.ts'
import type { Io } from '#cli/common/io.ts'
import { escapeOutput } from '#cli/common/output/terminal.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { LogPort } from '#shared/ports.ts'
import { printable } from '#shared/text.ts'
import { listDecisionNotes } from './notes.ts'

/** Creates a log that prints each request: time, phase, verdict, object, cost and denial message. */
export function createDevLog(io: Io, deployment: Deployment): LogPort {
  const mutateErrors = new MutateErrors()
  return (record) => {
    const line = formatRecord(io, record)
    if (line === undefined) return
    const notes =
      record.event === 'decision' ? listDecisionNotes(record, deployment, mutateErrors) : []
    const below = notes.map((note) => `         ${io.colors.yellow(printable(note))}\n`).join('')
    io.out(escapeOutput(io, `${formatClock()} ${line}\n${below}`))
  }
}

function formatRecord(io: Io, record: Readonly<Record<string, unknown>>): string | undefined {
  switch (record.event) {
    case 'decision':
      return formatDecision(io, record)
    // The decision's line already covers this event.
    case 'policy':
      return undefined
    case 'refused': {
      const { phase, cluster, refusal } = record
      const reason = refusal === 'image-review' ? 'imageReview is not enabled' : `wrong ${refusal}`
      return io.colors.yellow(`refused  ${joinWords(phase, cluster)}: ${reason}`)
    }
    default:
      return io.colors.yellow(JSON.stringify({ ...record, level: undefined }))
  }
}

function formatDecision(io: Io, record: Readonly<Record<string, unknown>>): string {
  const { green, red, dim } = io.colors
  const { phase, verdict, cluster, kind, namespace, name, operation, seal, calls, ms } = record
  const { message, wouldDeny } = record
  const paint = verdict === 'allow' ? green : red
  const object = [cluster, namespace, kind, name].filter((part) => part !== undefined).join('/')
  const used = calls === undefined ? '' : `calls ${JSON.stringify(calls)}`
  const cost = joinWords(`${ms} ms`, seal === undefined ? undefined : `seal ${seal}`, used)
  const reason = message ?? (wouldDeny === undefined ? undefined : `audit mode: ${wouldDeny}`)
  const details =
    reason === undefined ? '' : `\n         ${printable(String(reason), Number.POSITIVE_INFINITY)}`
  return `${String(phase).padEnd(8)} ${paint(String(verdict))} ${joinWords(operation, object)}  ${dim(cost)}${details}`
}

/** Joins the non-empty parts with spaces. */
function joinWords(...parts: readonly unknown[]): string {
  return printable(parts.filter((part) => part !== undefined && part !== '').join(' '))
}

function formatClock(): string {
  // `toTimeString` would look up the name of the time zone for every line.
  const now = new Date()
  const parts = [now.getHours(), now.getMinutes(), now.getSeconds()]
  return parts.map((part) => String(part).padStart(2, '0')).join(':')
}
