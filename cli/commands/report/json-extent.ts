import { REPORT_MAX_NESTING } from '#shared/limits/events.ts'

/** Where a JSON value ends: at its last bracket, at an invalid character, or past the text. */
export interface Extent {
  kind: 'closed' | 'broken' | 'open'
  end: number
}

const [QUOTE, BACKSLASH, SPACE] = [0x22, 0x5c, 0x20]
const BETWEEN_STRINGS = /[\w\s.+:,-]/

/** Finds the end of the object at `start` by its strings and brackets. It does not validate it. */
export function findExtent(text: string, start: number): Extent {
  let depth = 0
  let last = ','
  for (let at = start; at < text.length; at++) {
    const character = text.charAt(at)
    if (character === ' ' || character === '\n') continue
    if (character === '"') {
      at = findStringEnd(text, at + 1)
      if (at < text.length && text.charCodeAt(at) !== QUOTE) return { kind: 'broken', end: at }
    } else if (character === '{' || character === '[') {
      if (!':,['.includes(last) || ++depth > REPORT_MAX_NESTING) return { kind: 'broken', end: at }
    } else if (character === '}' || character === ']') {
      if (--depth === 0) return { kind: 'closed', end: at + 1 }
    } else if (!BETWEEN_STRINGS.test(character)) {
      return { kind: 'broken', end: at }
    }
    if (character !== '\t') last = character
  }
  return { kind: 'open', end: text.length }
}

/** The position of the quote that ends a string, of a control character, or of the text's end. */
export function findStringEnd(text: string, from: number): number {
  for (let at = from; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === QUOTE || code < SPACE) return at
    if (code === BACKSLASH && text.charCodeAt(at + 1) >= SPACE) at++
  }
  return text.length
}

/** Returns undefined for invalid JSON. */
export function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
