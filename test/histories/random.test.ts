import { fork } from 'node:child_process'
import { once } from 'node:events'
import { availableParallelism } from 'node:os'
import { expect, test } from 'vitest'
import { listSeeds, scale } from '#test/runner/random.ts'
import { listPossiblePairs } from './coverage.ts'
import { LIMITS } from './limits.ts'
import type { Played } from './worker.ts'

const HISTORIES = 100

/** For each unit of TEST_SCALE above 1. A full run then takes about 40 minutes on two cores. */
const SCALED_HISTORIES = 1500

/** From this many histories on, even the rarest two features have met. */
const LONG_RUN = 7500

/** The work is spread over thousands of functions, and makes much short-lived garbage. */
const V8_FLAGS = ['--max-semi-space-size=64', '--no-turbo-inlining']

/** Plays the histories on all cores, and stops at the first that fails. */
async function playAll(seeds: number[]): Promise<Played[]> {
  const all: Played[] = []
  async function work(): Promise<void> {
    const worker = fork(new URL('./worker.ts', import.meta.url), { execArgv: V8_FLAGS })
    worker.once(
      'exit',
      (code) => code && worker.emit('error', new Error(`a worker has ended with code ${code}`)),
    )
    await once(worker, 'message')
    while (seeds.length > 0) {
      worker.send(seeds.shift()!)
      const [played] = await once(worker, 'message')
      all.push(played)
      if (played.failure) seeds.length = 0
    }
    worker.disconnect()
  }
  await Promise.all(Array.from({ length: availableParallelism() }, work))
  return all
}

function summarize(all: readonly Played[], seconds: number, unmet: readonly string[]): string {
  const sum = (count: (played: Played) => number) =>
    all.reduce((total, each) => total + count(each), 0)
  const uses = Object.keys(LIMITS).map(
    (name) =>
      `${String(sum(({ excuses }) => excuses.filter((each) => each === name).length)).padStart(7)}  ${name}`,
  )
  const possible = listPossiblePairs().length
  return [
    `${all.length} histories in ${Math.round(seconds)} s, with ${sum((each) => each.requests)} requests, of which ${sum((each) => each.refused)} were refused.`,
    `The what-if has said of ${sum((each) => each.nothingNew)} changes that they let in nothing new.`,
    `${possible - unmet.length} of ${possible} pairs of features have met. Requests that a limit has excused:`,
    ...uses,
  ].join('\n')
}

test('random histories keep every promise', { timeout: scale(900_000) }, async () => {
  const began = performance.now()
  const all = await playAll(listSeeds(SCALED_HISTORIES, HISTORIES))
  const met = new Set(all.flatMap(({ pairs }) => pairs))
  const unmet = listPossiblePairs().filter((pair) => !met.has(pair))
  console.log(summarize(all, (performance.now() - began) / 1000, unmet))
  const failure = all.find((each) => each.failure)?.failure
  if (failure) expect.fail(failure)
  // A what-if that is never certain would keep its promise too.
  if (all.length >= HISTORIES) expect(all.some(({ nothingNew }) => nothingNew > 0)).toBe(true)
  if (all.length >= LONG_RUN) expect(unmet, 'the pairs of features that have never met').toEqual([])
})
