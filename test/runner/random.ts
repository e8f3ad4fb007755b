import { randomInt } from 'node:crypto'
import { IS_FULL } from './full.ts'

/** The generators keep 31 or 32 bits, and tests add the number of a case to the seed. */
const MAX_SEED = 1_000_000_000

/** How many times as many cases a full run tries. */
const FULL_SCALE = 5

function readSetting(name: string): number | undefined {
  const text = process.env[name]
  if (!text) return undefined
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw new Error(`${name} is "${text}": set it to a whole number from 1 to ${MAX_SEED - 1}`)
}

/** The seed of every random test. */
export const SEED = readSetting('TEST_SEED') ?? (IS_FULL ? randomInt(1, MAX_SEED) : 1)

const SCALE = readSetting('TEST_SCALE') ?? (IS_FULL ? FULL_SCALE : 1)

/** Whether this run has more variants or cases than an ordinary one. */
export const IS_SCALED = IS_FULL || SCALE > 1

/** The variables that make another process draw the same cases as this one. */
export const RANDOM_ENV = { TEST_SEED: String(SEED), TEST_SCALE: String(SCALE) }

/** The number of cases for this run. Where cases are slow, an ordinary run takes only `few`. */
export function scale(cases: number, few = cases): number {
  return SCALE === 1 ? few : cases * SCALE
}

/** One seed for each case, for tests that make a generator for each. */
export function listSeeds(cases: number, few = cases): number[] {
  return Array.from({ length: scale(cases, few) }, (_, at) => SEED + at)
}
