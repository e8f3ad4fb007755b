import { toHex, utf8 } from '../../bytes.ts'
import { canonicalJson, isRecord, type JsonValue } from '../../json.ts'
import type { HashPort } from '../../ports.ts'

/** A value as JSON, or `HIDDEN` and its hash. A list of texts has that for each item. */
export type Setting = string | readonly string[]

/** Settings by their paths, such as `webhooks.forceIgnore`. */
export type Settings = Readonly<Record<string, Setting>>

export const HIDDEN = '#'

/** A longer value would bury the line that names it. */
const MAX_SHOWN_CHARS = 160

/** The hash of a token, or a URL that may have a credential in it. */
const PRIVATE = /^"[0-9a-f]{64}"$|:\/\/[^"]*[?@]/

/** It has 128 bits, so that the author of a change cannot find two values with the same hash. */
export function hashOf(value: unknown, hash: HashPort): string {
  return toHex(hash.sha256(utf8(toJson(value)))).slice(0, 32)
}

function toJson(value: unknown): string {
  // A checkout on Windows has other line ends in its PEM files.
  if (typeof value === 'string') return JSON.stringify(value.replaceAll('\r\n', '\n'))
  // Policies and configs are JSON by construction.
  return canonicalJson(value as JsonValue)
}

/** Lists every member of `object`, whatever its name, apart from the paths in `leftOut`. */
export function toSettings(
  object: object,
  hash: HashPort,
  leftOut: readonly string[] = [],
): Settings {
  const toText = (value: unknown) => {
    const json = toJson(value)
    return json.length > MAX_SHOWN_CHARS || PRIVATE.test(json) ? HIDDEN + hashOf(value, hash) : json
  }
  const listMembers = (of: object, prefix: string): [string, Setting][] =>
    Object.entries(of).flatMap(([key, value]: [string, unknown]): [string, Setting][] => {
      const path = prefix + key
      if (value === undefined || leftOut.includes(path)) return []
      if (isRecord(value) && Object.keys(value).length > 0) return listMembers(value, `${path}.`)
      const isTexts = Array.isArray(value) && value.every((each) => typeof each === 'string')
      return [[path, isTexts ? value.map(toText) : toText(value)]]
    })
  return Object.fromEntries(listMembers(object, ''))
}
