// The kinds of value that the sections of the config are made of. Each carries, as metadata, the
// JSON Schema keywords that zod cannot derive from a refinement, so that editors check the same.

import * as z from 'zod'
import { withPlainPort } from '#shared/image/spelling.ts'
import { isRecord } from '#shared/json.ts'
import { describeValue } from '../schema-errors.ts'

/** A string that matches a pattern. The hint states the fix, here and in editors. */
export function text(pattern: RegExp, hint: string) {
  return z.string().regex(pattern, hint).meta({ patternErrorMessage: hint })
}

/** A string that a function checks. Editors ignore a format that they do not know. */
export function formatted(format: string, isValid: (text: string) => boolean, hint: string) {
  return z.string().refine(isValid, hint).meta({ format, patternErrorMessage: hint })
}

export function file(example: string) {
  return text(/\S/, `expected a file, such as ${example}`)
}

/** A whole number. `z.int()` is not used, because a fraction would stop the checks of its parents. */
export function integer(minimum: number, maximum: number) {
  const error = ({ input }: { input?: unknown }) => {
    const fix = typeof input === 'string' && /^-?\d+$/.test(input) ? ': remove the quotes' : ''
    return `expected a whole number from ${minimum} to ${maximum}, found ${describeValue(input)}${fix}`
  }
  return z
    .number({ error })
    .refine((value) => Number.isInteger(value) && value >= minimum && value <= maximum)
    .meta({ type: 'integer', minimum, maximum })
}

/** A list of distinct strings. */
export function set<Item extends z.ZodType<string>>(item: Item) {
  return z
    .array(item)
    .check(noRepeats([], (value) => value))
    .meta({ uniqueItems: true })
}

/** A list of objects, no two of which have the same value at one of these keys. */
export function listBy<Item extends z.ZodObject>(keys: string[], item: Item) {
  const checks = keys.map((key) => noRepeats([key], (value) => isRecord(value) && value[key]))
  return z
    .array(item)
    .check(...checks)
    .meta({ 'x-uniqueKeys': keys })
}

function noRepeats(below: string[], identify: (item: unknown) => unknown) {
  return checkList((items) =>
    items.map(identify).flatMap((value, index, values) => {
      const first = values.indexOf(value)
      if (typeof value !== 'string' || first === index) return []
      return [{ path: [index, ...below], message: 'repeats', params: { repeats: first, below } }]
    }),
  )
}

/** An object that has exactly one of these sets of keys. */
export function either<Schema extends z.ZodObject>(
  oneOf: { required: string[]; maxProperties?: number }[],
  schema: Schema,
) {
  const message = `give either ${oneOf.map(({ required }) => required.join(' and ')).join(', or ')}`
  const check = checkFields((fields) => {
    const keys = Object.keys(fields)
    const met = oneOf.filter(
      ({ required, maxProperties = keys.length }) =>
        keys.length <= maxProperties && required.every((key) => keys.includes(key)),
    )
    return met.length === 1 ? [] : [{ path: [], message }]
  })
  return schema.check(check).meta({ oneOf })
}

/** What a check has found, at a path below the value that it was given. */
export type Issue = Pick<z.core.$ZodIssueCustom, 'path' | 'message' | 'params'>

/** A check across the fields of an object. It also runs if some are invalid, so they may be anything. */
export function checkFields(find: (fields: Record<string, unknown>) => Issue[]) {
  return checkWhen(isRecord, find)
}

/** A check across the items of a list. It also runs if some are invalid, so they may be anything. */
export function checkList(find: (items: unknown[]) => Issue[]) {
  return checkWhen((value) => Array.isArray(value), find)
}

function checkWhen<Value>(
  applies: (value: unknown) => value is Value,
  find: (value: Value) => Issue[],
) {
  return z.superRefine<unknown>(
    (value, context) => {
      if (!applies(value)) return
      for (const issue of find(value)) context.addIssue({ code: 'custom', ...issue })
    },
    // By default zod skips a refinement after a type error, and the user would need a second run.
    { when: () => true },
  )
}

/** Checks that an object has the fields of its kind, such as `provider: azure`, and no others. */
export function checkFieldsOfKind(
  kind: string,
  fields: Record<string, unknown>,
  expected: { known: readonly string[]; required: readonly string[] },
): Issue[] {
  const { known, required } = expected
  const missing = required.filter((name) => !Object.hasOwn(fields, name))
  const foreign = Object.keys(fields).filter((name) => !known.includes(name))
  return [
    ...missing.map((name) => ({ path: [name], message: `is required by ${kind}` })),
    ...foreign.map((name) => ({
      path: [name],
      message: `is not for ${kind}, which has ${known.join(', ')}`,
    })),
  ]
}

/** The name of the variable that holds a secret. */
export const ENV_NAME = text(
  /^[A-Z_][A-Z0-9_]{0,127}$/,
  'expected the NAME of an environment variable or binding (A-Z, 0-9, _); do not put secrets in this file',
)

/** A host with an optional port. */
export const HOST = text(
  /^(\[[0-9a-f:]+\]|[a-z0-9]([a-z0-9.-]*[a-z0-9])?)(:[0-9]{1,5})?$/,
  'expected host or host:port in lower case, without https:// and without a path',
).overwrite(withPlainPort)

/** The address of a service, without a path. */
export const ORIGIN = text(
  /^(https:\/\/[a-z0-9.[\]:-]+|http:\/\/(localhost|127\.0\.0\.1|\[::1\])(:[0-9]{1,5})?)$/,
  'expected https://host[:port] without a path (http:// only for localhost)',
)

/** The address of an API server. EKS writes its host in upper case, and Rancher's has a path. */
export const API_SERVER = text(
  /^https:\/\/([a-zA-Z0-9]([a-zA-Z0-9.-]*[a-zA-Z0-9])?|\[[0-9a-fA-F:]+\])(:[0-9]{1,5})?(\/[\w~:@-][\w.~:@-]*)*\/?$/,
  'expected https://host[:port][/path] without user, query or fragment',
)

/** A URL that the functions call. */
export const HTTPS_URL = text(
  /^(https:\/\/[a-zA-Z0-9.[\]:-]+|http:\/\/(localhost|127\.0\.0\.1|\[::1\])(:[0-9]{1,5})?)(\/[^?#@\s]*)?$/,
  'expected https://host[:port][/path] without user, query or fragment (http:// only for localhost)',
)

/** The name of a Kubernetes object, with or without its namespace. */
export const OBJECT_NAME =
  /^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\/)?[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/

export const AWS_REGION = text(
  /^([a-z]{2}|eusc)(-[a-z]+)+-[0-9]+$/,
  'expected an AWS region such as eu-central-1',
)

export const KMS_KEY = text(
  /^awskms:\/\/\S+$/,
  'expected awskms:///<key id, key ARN or alias/name>, or awskms://host/<…>',
)

/** Why a schema rejects a value, or undefined if it accepts it. */
export function getRejection(schema: z.ZodString, value: string): string | undefined {
  return schema.safeParse(value).error?.issues[0]?.message
}
