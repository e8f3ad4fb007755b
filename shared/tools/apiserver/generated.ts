import { MAX_PREFIX_CHARS, NAME_ALPHABET, SUFFIX_CHARS } from '../../policy/generated-name.ts'
import type { ChainContext } from './context.ts'

type Random = Pick<ChainContext, 'random'>

export function generatedName(prefix: string, source: Random): string {
  return prefix.slice(0, MAX_PREFIX_CHARS) + drawn(NAME_ALPHABET, SUFFIX_CHARS, source)
}

/** A version 4 UUID. */
export function generateUid(source: Random): string {
  const hex = (count: number) => drawn('0123456789abcdef', count, source)
  return `${hex(8)}-${hex(4)}-4${hex(3)}-${drawn('89ab', 1, source)}${hex(3)}-${hex(12)}`
}

function drawn(alphabet: string, length: number, source: Random): string {
  let text = ''
  for (let count = 0; count < length; count++)
    text += alphabet.charAt(Math.floor(source.random() * alphabet.length))
  return text
}

/** RFC 3339 has four digits for the year, while a grace period may be any number. */
const LAST_TIME = Date.UTC(9999, 11, 31)

/** Formatting a date is slow, and all requests of a scan arrive at the same time. */
let last = { epochMs: Number.NaN, text: '' }

/** `metav1.Time`, which has whole seconds. */
export function toTimestamp(epochMs: number): string {
  if (epochMs !== last.epochMs)
    last = {
      epochMs,
      text: `${new Date(Math.min(epochMs, LAST_TIME)).toISOString().slice(0, 19)}Z`,
    }
  return last.text
}

/** Park and Miller's generator with a fixed seed, so the same files give the same uids and names. */
export function fixedRandom(): () => number {
  const modulus = 2 ** 31 - 1
  let state = 1
  return () => {
    state = (state * 48_271) % modulus
    return state / modulus
  }
}
