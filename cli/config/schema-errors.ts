// Turns zod's issues into messages that name the path and the fix. No message quotes a string of
// the config, because it may be a secret that was pasted in place of its variable's name.

import * as z from 'zod'
import { didYouMean } from '#shared/edit-distance.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { quote } from '#shared/truncate.ts'

type Path = readonly PropertyKey[]

interface ConfigError {
  path: Path
  message: string
  /** The value that is wrong: for an unknown, missing or repeated member, its object or list. */
  owner: Path
}

/** The messages for issues that the schema has no message of its own for. */
export const describeIssue: z.core.$ZodErrorMap = (issue) => {
  switch (issue.code) {
    case 'invalid_type':
      return issue.expected === 'string'
        ? `expected a string, found ${describeNonString(issue.input)}`
        : `expected ${TYPE_NAMES[issue.expected]}, found ${describeValue(issue.input)}`
    case 'invalid_key':
      return issue.issues[0]?.message
    case 'invalid_value':
      return `expected ${issue.values.map((value) => JSON.stringify(value)).join(' or ')}`
    case 'too_small':
      return `expected at least ${issue.minimum} entries, found ${Object(issue.input).length}`
    case 'too_big':
      return `expected at most ${issue.maximum} entries, found ${Object(issue.input).length}`
    case 'unrecognized_keys': {
      // zod has one issue for all unknown keys of an object, so each key gets a line.
      const known = issue.inst instanceof z.ZodObject ? Object.keys(issue.inst.shape) : []
      const hint = (key: string) => didYouMean(key, known) || `; known keys: ${known.join(', ')}`
      return issue.keys.map((key) => `unknown key${hint(key)}`).join('\n')
    }
    default:
      return undefined
  }
}

const TYPE_NAMES: Readonly<Record<string, string>> = {
  array: 'a list',
  boolean: 'true or false',
  object: 'an object',
  record: 'an object',
}

export function describeValue(value: unknown): string {
  if (value === null) return 'nothing'
  if (Array.isArray(value)) return 'a list'
  if (typeof value === 'number' || typeof value === 'boolean') return String(value)
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}

function describeNonString(value: unknown): string {
  if (typeof value === 'number') return 'a number: put it in quotes'
  return typeof value === 'boolean' ? 'true or false: put it in quotes' : describeValue(value)
}

/** Lists issues from the outside in: zod has those of an object after those of its members. */
export function listErrors(issues: readonly z.core.$ZodIssue[]): Diagnostic[] {
  const sorted: ConfigError[] = []
  for (const issue of issues.flatMap(resolveUnion)) {
    const errors = expand(issue)
    // An unknown key is often a misspelt one, and then explains why another is missing.
    const depth = issue.code === 'unrecognized_keys' ? 0 : 1
    const owner = errors[0]?.owner ?? []
    const at = sorted.findIndex(
      (other) =>
        other.owner.length >= owner.length + depth &&
        owner.every((key, index) => key === other.owner[index]),
    )
    sorted.splice(at === -1 ? sorted.length : at, 0, ...errors)
  }
  return sorted.map(({ path, message }) => ({ path: formatPath(path), message }))
}

/** The alternatives of a union differ in type, so only the one of the value's type is reported. */
function resolveUnion(issue: z.core.$ZodIssue): z.core.$ZodIssue[] {
  if (issue.code !== 'invalid_union') return [issue]
  const fitting = issue.errors.find((issues) => issues.some(({ path }) => path.length > 0))
  return fitting?.map((each) => ({ ...each, path: [...issue.path, ...each.path] })) ?? [issue]
}

function expand(issue: z.core.$ZodIssue): ConfigError[] {
  const { path, message, input } = issue
  if (input === undefined && path.length > 0) {
    const isOfCommand = /^clusters(\[\d+\]\.tokens)?$/.test(formatPath(path))
    const advice = isOfCommand ? '; `countersign clusters add` writes it' : ''
    return [{ path, message: `is required${advice}`, owner: path.slice(0, -1) }]
  }
  switch (issue.code) {
    case 'unrecognized_keys': {
      const lines = message.split('\n')
      return issue.keys.map((key, at) => ({
        path: [...path, key],
        message: lines[at] ?? message,
        owner: path,
      }))
    }
    case 'invalid_union':
      return [{ path, message: `${message}, found ${describeValue(input)}`, owner: path }]
    case 'too_small':
    case 'too_big':
      // zod also measures a string that stands in place of a list.
      return Array.isArray(input) ? [{ path, message, owner: path }] : []
    case 'custom': {
      const { repeats, below = [] }: { repeats?: number; below?: Path } = issue.params ?? {}
      if (repeats === undefined) return [{ path, message, owner: path }]
      const list = path.slice(0, -1 - below.length)
      const first = formatPath([...list, repeats, ...below])
      return [{ path, message: `${message} ${first}`, owner: list }]
    }
    default:
      return [{ path, message, owner: path }]
  }
}

/** An odd key is cut, so that a pasted certificate does not fill the screen. */
const MAX_KEY_CHARS = 80

function formatPath(path: Path): string {
  const parts = path.map((key) => {
    if (typeof key !== 'string') return `[${String(key)}]`
    const isPlain = /^[A-Za-z_$][\w$-]*$/.test(key)
    return isPlain ? `.${key}` : `[${quote(key, MAX_KEY_CHARS)}]`
  })
  return parts.join('').replace(/^\./, '') || '(document)'
}
