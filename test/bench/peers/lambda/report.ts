import { FULL_CPU_MEMORY_MB } from '#shared/limits/aws.ts'
import { median } from '../../measure.ts'
import type { Role } from '../contender.ts'
import { beside, p99, type Verdict } from '../report.ts'
import { DRAIN } from './arrivals.ts'
import type { Meter } from './pool.ts'
import { isPinged, LONE_POD, ROWS, type Row } from './rows.ts'

export interface Counts extends Meter {
  registry: number
  kms: number
  /** Those of the KMS requests that read a signing key, which cost more. */
  publicKeys: number
  /** Requests to ECR's API, which gives the registry's login. */
  ecr: number
}

export const NO_COUNTS: Counts = {
  instances: 0,
  invocations: 0,
  billedMs: 0,
  registry: 0,
  kms: 0,
  publicKeys: 0,
  ecr: 0,
}

/** What one contender did with one arrival of Pods. */
export interface Measured extends Counts {
  name: string
  role: Role
  latenciesMs: readonly number[]
  elapsedMs: number
}

/** What the pings before an arrival cost: the one that starts the instances, and those of the hour. */
export interface Pings {
  first: Counts
  hour: Counts
}

export interface Turn extends Measured {
  row: Row
  pings?: Pings | undefined
}

/** US dollars in us-east-1. The templates choose arm64, so the GB-second has that rate. */
export const TARIFF = {
  gbSecond: 0.0000133334,
  provisionedGbSecond: 0.0000033334,
  gbSecondOfProvisioned: 0.0000077778,
  millionInvocations: 0.2,
  millionMacs: 3,
  millionPublicKeys: 15,
}
/** The month of AWS's price lists. */
const HOURS_PER_MONTH = 730
/** The most that the median of `LONE_POD` may be, as a share of Ratify's. */
const TARGET = 0.5
/** The most that a rollout on provisioned instances may take, as a multiple of Ratify's time. */
const ROLLOUT_TARGET = 1.5
const GB = FULL_CPU_MEMORY_MB / 1024

/** The price in US dollars, at the memory of a new project. ECR's requests are free. */
export function priceOf(
  { billedMs, invocations, kms, publicKeys }: Counts,
  gbSecond = TARIFF.gbSecond,
): number {
  const gbSeconds = (billedMs / 1000) * GB
  const requests =
    invocations * TARIFF.millionInvocations +
    (kms - publicKeys) * TARIFF.millionMacs +
    publicKeys * TARIFF.millionPublicKeys
  return gbSeconds * gbSecond + requests / 1e6
}

/** The price of a month in US dollars, for so many provisioned instances of both functions. */
export function priceProvisioned(count: number): number {
  return 2 * count * GB * HOURS_PER_MONTH * 3600 * TARIFF.provisionedGbSecond
}

function average(all: readonly Counts[]): Counts {
  const means = { ...NO_COUNTS }
  for (const key of Object.keys(means) as (keyof Counts)[])
    means[key] = all.reduce((sum, counts) => sum + counts[key], 0) / all.length
  return means
}

/** Latencies are over all Pods, and counts are means for one turn. */
export function figuresOf(turns: readonly Measured[], gbSecond?: number) {
  const latenciesMs = turns.flatMap((turn) => turn.latenciesMs)
  const counts = average(turns)
  const pods = latenciesMs.length / turns.length
  return {
    ...counts,
    median: median(latenciesMs),
    p99: p99(latenciesMs),
    elapsedMs: turns.reduce((sum, turn) => sum + turn.elapsedMs, 0) / turns.length,
    billedMsPerPod: counts.billedMs / pods,
    dollarsPerMillion: (priceOf(counts, gbSecond) / pods) * 1e6,
  }
}

/** The target of a lone Pod, for the functions of this name. It is missed if a side did not run. */
export function judgeLonePod(turns: readonly Turn[], name: string): Verdict {
  const lone = turns.filter(({ row }) => row === LONE_POD)
  const ratio =
    figuresOf(lone.filter((turn) => turn.name === name)).median /
    figuresOf(lone.filter(({ role }) => role === 'ratify')).median
  const text = `a lone Pod after an idle hour, in the best case, at most ${TARGET} times Ratify's median: ×${ratio.toFixed(2)}`
  return { text, isMet: ratio > 0 && ratio <= TARGET }
}

/** The targets of the rollouts on provisioned instances. One is missed if a side did not run. */
export function judgeRollouts(turns: readonly Turn[], name: string): Verdict[] {
  return ROWS.filter(({ count, arrival }) => count && arrival !== DRAIN).map((row) => {
    const alike = turns.filter((turn) => turn.row === row)
    const ratio =
      figuresOf(alike.filter((turn) => turn.name === name)).elapsedMs /
      figuresOf(alike.filter(({ role }) => role === 'ratify')).elapsedMs
    const text = `${row.arrival.title.toLowerCase()} on ${row.count} provisioned instances, at most ${ROLLOUT_TARGET} times Ratify's time: ×${ratio.toFixed(2)}`
    return { text, isMet: ratio > 0 && ratio <= ROLLOUT_TARGET }
  })
}

export function printLine(label: string, latency: string, cells: readonly string[]): void {
  const rest = cells.map((cell) => cell.padStart(11)).join('')
  console.log(`  ${label.padEnd(48)}${latency.padStart(15)}${rest}`)
}

const COUNTED = ['registry', 'started', 'KMS', 'ECR API']

function formatCounts({ registry, instances, kms, ecr }: Counts): string[] {
  return [registry, instances, kms, ecr].map((count) => count.toFixed(1))
}

/** Prints these rows, which have the same arrival. */
export function printRows(title: string, rows: readonly Row[], turns: readonly Turn[]): void {
  console.log(`\n${title}`)
  printLine('', 'median ms', ['p99 ms', 'all ms', ...COUNTED, 'billed/Pod', '$/M Pods', '$/month'])
  for (const row of rows) {
    const { count } = row
    const label = `${count ? `${count} ` : ''}${row.instances}${isPinged(row) ? ' (best case)' : ''}, ${row.images}`
    const alike = turns.filter((turn) => turn.row === row)
    const ratify = figuresOf(alike.filter(({ role }) => role === 'ratify'))
    for (const [name, role] of new Map(alike.map((turn) => [turn.name, turn.role]))) {
      const own = figuresOf(
        alike.filter((turn) => turn.name === name),
        count && TARIFF.gbSecondOfProvisioned,
      )
      const bill = [own.billedMsPerPod.toFixed(0), own.dollarsPerMillion.toFixed(2)]
      if (count) bill.push(priceProvisioned(count).toFixed(0))
      printLine(label.padEnd(30) + name, beside(own.median, ratify.median, 0), [
        own.p99.toFixed(0),
        own.elapsedMs.toFixed(0),
        ...(role === 'ratify' ? [own.registry.toFixed(1)] : [...formatCounts(own), ...bill]),
      ])
    }
  }
}

/** Prints what the pings cost the functions of this name. No row of Pods includes that. */
export function printPings(turns: readonly Turn[], name: string): void {
  const pings = turns.flatMap((turn) => (turn.name === name && turn.pings) || [])
  const first = average(pings.map((each) => each.first))
  const hour = average(pings.map((each) => each.hour))
  const format = (counts: Counts) => [counts.billedMs.toFixed(0), ...formatCounts(counts)]
  console.log('\nThe pings of both functions')
  printLine('', 'invocations', ['billed ms', ...COUNTED, '$/month'])
  printLine('the first', first.invocations.toFixed(0), format(first))
  const monthly = (priceOf(hour) * HOURS_PER_MONTH).toFixed(3)
  printLine('those of the hour after it', hour.invocations.toFixed(0), [...format(hour), monthly])
}
