import { median } from '../measure.ts'
import type { Verdict } from '../peers/report.ts'

/** What one project cost in each round. */
export interface Series {
  name: string
  values: readonly number[]
}

export interface Cost {
  title: string
  unit: string
  /** The highest ratio to the first series that meets the target. */
  maxRatio: number
}

export function nameCount(vendors: number): string {
  return `${vendors.toLocaleString('en')} vendors`
}

/** Measures each project once in each round, in an order that alternates, so that a busy machine slows all alike. */
export async function measureInTurns<T extends { name: string }>(
  projects: readonly T[],
  rounds: number,
  measure: (project: T) => Promise<number>,
): Promise<Series[]> {
  const all = projects.map((project) => ({ project, values: [] as number[] }))
  for (let round = 0; round < rounds; round++) {
    for (const { project, values } of round % 2 === 0 ? all : all.toReversed())
      values.push(await measure(project))
  }
  return all.map(({ project, values }) => ({ name: project.name, values }))
}

/** Prints the medians, and holds each series to the target by the median of its rounds' ratios to the first. */
export function compareWithFirst(
  { title, unit, maxRatio }: Cost,
  all: readonly Series[],
): Verdict[] {
  const first = all[0]!
  console.log(`\n${title}`)
  const verdicts = all.map(({ name, values }) => {
    const ratio = median(values.map((value, round) => value / first.values[round]!))
    const figure = median(values).toLocaleString('en', { maximumFractionDigits: 2 })
    console.log(`  ${name.padEnd(20)} ${figure.padStart(10)} ${unit}  ×${ratio.toFixed(2)}`)
    const text = `${title}, ${name}: ${ratio.toFixed(2)} times ${first.name}, at most ${maxRatio}`
    return { text, isMet: ratio > 0 && ratio <= maxRatio }
  })
  return verdicts.slice(1)
}
