import { median } from '../../measure.ts'
import type { Role } from '../contender.ts'
import { beside, p99 } from '../report.ts'
import type { Meter } from './pool.ts'

export const FORMS = ['tags', 'digests'] as const
export const STATES = ['cold', 'warm, new', 'warm, again', 'warm, later'] as const

export interface Counts extends Meter {
  registry: number
  kms: number
}

/** What one contender did with one arrival of Pods. */
export interface Measured extends Counts {
  name: string
  role: Role
  latenciesMs: readonly number[]
  elapsedMs: number
}

export interface Turn extends Measured {
  form: (typeof FORMS)[number]
  state: (typeof STATES)[number]
}

/** US dollars. The functions have 1 GB, as in the templates. */
export const TARIFF = { gbSecond: 0.0000166667, millionInvocations: 0.2, millionKmsRequests: 3 }
const AIM = 0.5

/** Latencies are over all Pods, and counts are means for one turn. */
export function figuresOf(turns: readonly Measured[]) {
  const latenciesMs = turns.flatMap((turn) => turn.latenciesMs)
  const sum = (key: keyof Counts | 'elapsedMs') => turns.reduce((all, turn) => all + turn[key], 0)
  const microDollars =
    sum('billedMs') * 1000 * TARIFF.gbSecond +
    sum('invocations') * TARIFF.millionInvocations +
    sum('kms') * TARIFF.millionKmsRequests
  return {
    median: median(latenciesMs),
    p99: p99(latenciesMs),
    elapsedMs: sum('elapsedMs') / turns.length,
    instances: sum('instances') / turns.length,
    invocations: sum('invocations') / turns.length,
    registry: sum('registry') / turns.length,
    kms: sum('kms') / turns.length,
    billedMsPerPod: sum('billedMs') / latenciesMs.length,
    dollarsPerMillion: microDollars / latenciesMs.length,
  }
}

const HEADINGS = ['p99 ms', 'all ms', 'started', 'registry', 'KMS', 'billed/Pod', '$/M Pods']

export function printLine(label: string, latency: string, cells: readonly string[]): void {
  const rest = cells.map((cell) => cell.padStart(11)).join('')
  console.log(`  ${label.padEnd(44)}${latency.padStart(15)}${rest}`)
}

/** Prints the turns of one arrival. */
export function printTurns(title: string, turns: readonly Turn[]): void {
  console.log(`\n${title}`)
  printLine('', 'median ms', HEADINGS)
  for (const form of FORMS) {
    for (const state of STATES) {
      const alike = turns.filter((turn) => turn.form === form && turn.state === state)
      printAlike(`${form}, ${state}`, alike, form === 'tags' && state !== 'cold')
    }
  }
}

function printAlike(label: string, turns: readonly Turn[], hasAim: boolean): void {
  const ratify = figuresOf(turns.filter(({ role }) => role === 'ratify'))
  for (const [name, role] of new Map(turns.map((turn) => [turn.name, turn.role]))) {
    const own = figuresOf(turns.filter((turn) => turn.name === name))
    const isOurs = role !== 'ratify'
    const aim = own.median <= ratify.median * AIM ? 'aim met' : 'aim missed'
    const bill = [
      own.kms.toFixed(1),
      own.billedMsPerPod.toFixed(0),
      own.dollarsPerMillion.toFixed(2),
    ]
    printLine(label.padEnd(22) + name, beside(own.median, ratify.median, 0), [
      own.p99.toFixed(0),
      own.elapsedMs.toFixed(0),
      isOurs ? own.instances.toFixed(1) : '',
      own.registry.toFixed(1),
      ...(isOurs ? bill : []),
      ...(isOurs && hasAim && ratify.median > 0 ? [aim] : []),
    ])
  }
}
