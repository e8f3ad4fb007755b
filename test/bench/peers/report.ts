import { median } from '../measure.ts'
import type { Case } from './cases.ts'
import type { Role } from './contender.ts'

/** What one contender did in one case. */
export interface Sample {
  name: string
  role: Role
  /** One for each Pod. */
  latenciesMs: readonly number[]
  requestsByTurn: readonly number[]
  /** Over all Pods. */
  cpuMs: number
  adapterCpuMs: number
}

export interface Verdict {
  text: string
  isMet: boolean
}

const MOST_BURST_REQUESTS = 6

export function p99(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.ceil(values.length * 0.99) - 1] ?? Number.NaN
}

/** Milliseconds and requests for one Pod. */
export function figuresOf({ latenciesMs, requestsByTurn, cpuMs, adapterCpuMs }: Sample) {
  const pods = latenciesMs.length
  return {
    median: median(latenciesMs),
    p99: p99(latenciesMs),
    cpu: cpuMs / pods,
    adapterCpu: adapterCpuMs / pods,
    requests: requestsByTurn.reduce((sum, count) => sum + count, 0) / pods,
  }
}

/** The targets of a case, for each Countersign in it. One that cannot be checked is missed. */
export function verdictsOf(kind: Case['kind'], samples: readonly Sample[]): Verdict[] {
  const ratify = samples.find(({ role }) => role === 'ratify')
  const ours = samples.filter(({ role }) => role === 'countersign')
  if (ours.length === 0) return [{ text: 'Countersign did not run', isMet: false }]
  if (kind === 'burst') {
    return ours.map(({ name, requestsByTurn }) => {
      const most = Math.max(...requestsByTurn)
      const text = `${name}: registry requests ≤ ${MOST_BURST_REQUESTS} in every burst: ${most}`
      return { text, isMet: most <= MOST_BURST_REQUESTS }
    })
  }
  if (ratify === undefined) return [{ text: 'Ratify did not run', isMet: false }]
  return ours.map((sample) => {
    const ratio = figuresOf(sample).median / figuresOf(ratify).median
    const text = `${sample.name}: latency below Ratify's: ${ratio.toFixed(2)}×`
    // A figure of 0 means that nothing was measured.
    return { text, isMet: ratio > 0 && ratio < 1 }
  })
}

/** A figure, and its ratio to Ratify's where there is one. */
export function beside(value: number, ratify: number | undefined, digits: number): string {
  return `${value.toFixed(digits)}${ratify ? ` (×${(value / ratify).toFixed(2)})` : ''}`
}

export function printRow(name: string, cells: readonly string[]): void {
  console.log(`  ${name.padEnd(28)}${cells.map((cell) => cell.padStart(17)).join('')}`)
}

export function printCase(
  { name, title, kind, podsPerTurn }: Case,
  samples: readonly Sample[],
): void {
  const ratify = samples.find(({ role }) => role === 'ratify')
  const base = ratify && figuresOf(ratify)
  const [pods, unit] = kind === 'burst' ? [podsPerTurn, 'burst'] : [1, 'Pod']
  console.log(`\n${title} (${name}), ${samples[0]?.latenciesMs.length} Pods each`)
  printRow('', ['median ms', 'p99 ms', 'CPU ms/Pod', `requests/${unit}`])
  for (const sample of samples) {
    const { median, p99, cpu, requests } = figuresOf(sample)
    printRow(sample.name, [
      beside(median, base?.median, 1),
      beside(p99, base?.p99, 1),
      beside(cpu, base?.cpu, 2),
      beside(requests * pods, base && base.requests * pods, 2),
    ])
  }
  if (base) printRow("Ratify's adapter, left out", ['', '', beside(base.adapterCpu, base.cpu, 2)])
}

/** Returns true when all are met. */
export function printVerdicts(verdicts: readonly Verdict[]): boolean {
  for (const { text, isMet } of verdicts) console.log(`  ${text}, ${isMet ? 'met' : 'MISSED'}`)
  return verdicts.every(({ isMet }) => isMet)
}
