/** The result of one benchmark: the median CPU time of a run, and its ratio to the baseline. */
export interface Row {
  name: string
  /** Microseconds of CPU, user and system, for one run. */
  cpuUs: number
  /** Times the baseline of the same run. */
  ratio: number
  note?: string
}

export type Bench = { name: string; run: () => unknown; note?: () => string; runs?: number }

const ROUNDS = 7

/**
 * Measures the benchmarks in interleaved rounds, so that background load affects all of them alike.
 */
export async function measure(baseline: Bench, benches: readonly Bench[]): Promise<Row[]> {
  const all = [baseline, ...benches]
  const times = new Map<Bench, number[]>(all.map((bench) => [bench, []]))
  for (const bench of all) await cpuOf(bench)
  for (let round = 0; round < ROUNDS; round++) {
    for (const bench of all) times.get(bench)?.push(await cpuOf(bench))
  }
  const base = median(times.get(baseline) ?? [])
  return all.map((bench) => {
    const cpuUs = median(times.get(bench) ?? [])
    const note = bench.note?.()
    return { name: bench.name, cpuUs, ratio: cpuUs / base, ...(note === undefined ? {} : { note }) }
  })
}

async function cpuOf({ run, runs = 200 }: Bench): Promise<number> {
  const before = process.cpuUsage()
  for (let i = 0; i < runs; i++) await run()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / runs
}

/**
 * A microbenchmark, far below a microsecond. It gets the iteration number so it can vary its input.
 */
export type MicroBench = { name: string; run: (turn: number) => unknown }

/** CPU time per round, in microseconds: long enough for the clock, short enough for many rounds. */
const MICRO_ROUND_US = 10_000
const MICRO_ROUNDS = 21
/** Rounds that are discarded while the JIT compiler warms up. */
const WARM_UP_ROUNDS = 6

/** Runs per CPU second, by name: the median of interleaved rounds. */
export function perSecond(benches: readonly MicroBench[]): Map<string, number> {
  const counts = benches.map((bench) => runsFor(bench))
  const rates = benches.map((): number[] => [])
  for (let round = 0; round < WARM_UP_ROUNDS + MICRO_ROUNDS; round++) {
    for (const [i, bench] of benches.entries()) {
      const runs = counts[i] ?? 1
      const rate = (runs / cpuOfRuns(bench, runs)) * 1e6
      if (round >= WARM_UP_ROUNDS) rates[i]?.push(rate)
    }
  }
  return new Map(benches.map(({ name }, i) => [name, median(rates[i] ?? [])]))
}

function runsFor(bench: MicroBench): number {
  for (let runs = 64; ; runs *= 2) {
    const spent = cpuOfRuns(bench, runs)
    if (spent >= MICRO_ROUND_US / 2) return Math.ceil((runs * MICRO_ROUND_US) / spent)
  }
}

/** Receives every result, so that the optimiser cannot eliminate the calls. */
export let sink: unknown

function cpuOfRuns({ run }: MicroBench, runs: number): number {
  const before = process.cpuUsage()
  for (let turn = 0; turn < runs; turn++) sink = run(turn)
  const { user, system } = process.cpuUsage(before)
  return user + system
}

/** The geometric mean; 0 for an empty list. */
export function geometricMean(values: readonly number[]): number {
  const sum = values.reduce((total, value) => total + Math.log(value), 0)
  return values.length === 0 ? 0 : Math.exp(sum / values.length)
}

export function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0
}

export function print(title: string, rows: readonly Row[]): void {
  console.log(`\n${title}`)
  for (const { name, cpuUs, ratio, note = '' } of rows) {
    const time = `${cpuUs.toFixed(1)} µs`.padStart(12)
    console.log(`  ${name.padEnd(46)} ${time} ${`×${ratio.toFixed(2)}`.padStart(8)}  ${note}`)
  }
}
