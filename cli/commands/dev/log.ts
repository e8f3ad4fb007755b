import type { Io } from '#cli/common/io.ts'
import { escapeOutput } from '#cli/common/terminal.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import type { LogPort } from '#shared/ports.ts'
import { printable } from '#shared/reports/escape.ts'
import { decisionNotes } from './notes.ts'

/** A LogPort that prints each request: time, phase, verdict, object, cost and denial message. */
export function devLog(io: Io, deployment: Deployment): LogPort {
  return (record) => {
    const line = lineOf(io, record)
    if (line === undefined) return
    const notes = record.event === 'decision' ? decisionNotes(record, deployment) : []
    const below = notes.map((note) => `         ${io.colors.yellow(printable(note))}\n`).join('')
    io.out(escapeOutput(io, `${clock()} ${line}\n${below}`))
  }
}

function lineOf(io: Io, record: Readonly<Record<string, unknown>>): string | undefined {
  switch (record.event) {
    case 'decision':
      return decisionLine(io, record)
    // Already covered by the decision's line.
    case 'policy':
      return undefined
    case 'refused':
      return io.colors.yellow(
        `refused  ${words(record.phase, record.cluster)}: ${refusalText(record.refusal)}`,
      )
    default:
      return io.colors.yellow(JSON.stringify({ ...record, level: undefined }))
  }
}

function refusalText(refusal: unknown): string {
  return refusal === 'image-review' ? 'the config has no imageReview for it' : `wrong ${refusal}`
}

function decisionLine(io: Io, record: Readonly<Record<string, unknown>>): string {
  const { green, red, dim } = io.colors
  const { phase, verdict, cluster, kind, namespace, name, operation, seal, calls, ms } = record
  const { message, wouldDeny } = record
  const paint = verdict === 'allow' ? green : red
  const object = [cluster, namespace, kind, name].filter((part) => part !== undefined).join('/')
  const used = calls === undefined ? '' : `calls ${JSON.stringify(calls)}`
  const took = words(`${ms} ms`, seal === undefined ? undefined : `seal ${seal}`, used)
  const told = message ?? (wouldDeny === undefined ? undefined : `audit mode: ${wouldDeny}`)
  const said =
    told === undefined ? '' : `\n         ${printable(String(told), Number.POSITIVE_INFINITY)}`
  return `${String(phase).padEnd(8)} ${paint(String(verdict))} ${words(operation, object)}  ${dim(took)}${said}`
}

/** Joins the non-empty parts with spaces. */
function words(...parts: readonly unknown[]): string {
  return printable(parts.filter((part) => part !== undefined && part !== '').join(' '))
}

function clock(): string {
  // `toTimeString` would look up the name of the time zone for every line.
  const now = new Date()
  const parts = [now.getHours(), now.getMinutes(), now.getSeconds()]
  return parts.map((part) => String(part).padStart(2, '0')).join(':')
}
