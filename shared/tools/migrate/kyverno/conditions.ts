import { textAt, valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { and, not, or, quoted } from '../expression.ts'
import { type Origin, toText } from '../notes.ts'
import type { SourceVersion } from '../plan.ts'
import { fitsCel, hasWildcard } from '../wildcards.ts'
import { hasVariables } from './shapes.ts'

/** One of Kyverno's conditions, with its operator in lower case and in the singular. */
export interface KyvernoCondition {
  key: unknown
  operator: string
  value: unknown
  /** The condition as the policy has it, or null for a malformed part of the block. */
  written: unknown
  origin: Origin
}

/** Walks `{any, all}` or a plain list. A part that is neither goes to `one` without an operator. */
export function foldConditions<T>(
  block: unknown,
  at: Origin,
  fold: { one: (condition: KyvernoCondition) => T; all: (of: T[]) => T; any: (of: T[]) => T },
): T {
  const one = (each: unknown, origin: Origin) => {
    const operator = (textAt(each, 'operator') ?? '').toLowerCase().replace(/equals$/, 'equal')
    const [key, value] = [valueAt(each, 'key'), valueAt(each, 'value')]
    return fold.one({ key, operator, value, written: each, origin })
  }
  const listed = (list: unknown, origin: Origin) =>
    Array.isArray(list)
      ? list.map((each, index) => one(each, origin.at(index)))
      : [one(null, origin)]
  if (!isRecord(block)) return fold.all(listed(block, at))
  return fold.all(
    Object.entries(block)
      .filter(([, list]) => list !== null)
      .map(([name, list]) => {
        if (name !== 'any' && name !== 'all') return one(null, at.at(name))
        // This is false in Kyverno, but absent once the rule has been written as JSON.
        if (name === 'any' && Array.isArray(list) && list.length === 0)
          return one(null, at.at(name))
        return fold[name](listed(list, at.at(name)))
      }),
  )
}

/** A key that is one variable with a plain path, and perhaps a default: `{{ a."b/c" || 'd' }}`. */
export function parseVariable(key: unknown): { path: string[]; fallback?: string } | undefined {
  const found = /^\{\{\s*([^|{}]*?)\s*(?:\|\|\s*'([^'\\]*)'\s*)?\}\}$/.exec(toText(key))
  const [, written = '', fallback] = found ?? []
  const steps = written.match(/[A-Za-z_]\w*|"[^"\\]+"/g) ?? []
  if (typeof key !== 'string' || steps.length === 0 || steps.join('.') !== written) return undefined
  const path = steps.map((step) => step.replaceAll('"', ''))
  return { path, ...(fallback !== undefined && { fallback }) }
}

/** Kyverno compares such a string as a quantity or a duration, so that `1k` equals `1000`. */
export function isAmount(text: string): boolean {
  return /^[-+]?([\d.]+([numkMGTPE]|[KMGTPE]i|[eE][-+]?\d+)?|([\d.]+([nuµm]?s|[mh]))+)$/.test(text)
}

/** Lists the strings that a key is compared with. Operators differ in how they read wildcards. */
export function getMembers(value: unknown): string[] | undefined {
  if (!Array.isArray(value) || hasVariables(value)) return undefined
  const texts = value.filter((each) => typeof each === 'string')
  return texts.length === value.length && !texts.some(hasWildcard) ? texts : undefined
}

export const ORDER: Readonly<Record<string, string>> = {
  greaterthan: '>',
  greaterthanorequal: '>=',
  lessthan: '<',
  lessthanorequal: '<=',
}

/** Kyverno's own variables, which a predicate's fields do not replace. */
const BUILT_IN = /^(request|images?|element(Index)?|serviceAccount(Name|Namespace))$/

/**
 * The conditions of an attestation as CEL about `predicate`. `taken` names the rule's own
 * variables. A value of another type than the condition expects fails it.
 */
export function predicateCel(
  blocks: readonly unknown[],
  taken: readonly string[],
  version: SourceVersion | undefined,
  at: Origin,
) {
  const needed: string[] = []
  const field = (key: unknown) => {
    const { path = [], fallback } = parseVariable(key) ?? {}
    const [first] = path
    if (first === undefined || BUILT_IN.test(first) || taken.includes(first)) return undefined
    if (fallback !== undefined) return undefined
    const cel = `predicate${path.map((step) => `[${quoted(step)}]`).join('')}`
    needed.push(`${cel} != null`)
    return cel
  }
  const one = (condition: KyvernoCondition) => {
    const cel = hasVariables(condition.value) ? undefined : conditionCel(condition, field, version)
    if (cel !== undefined) return cel
    const message =
      'this condition cannot be translated exactly: write it in CEL; until then it is false'
    condition.origin.report('closed', message)
    return 'false'
  }
  const cel = and(
    blocks.map((block, index) => foldConditions(block, at.at(index), { one, all: and, any: or })),
  )
  // Kyverno fails on a missing field even where another alternative holds.
  return cel.includes('||') ? and([...needed, cel]) : cel
}

function conditionCel(
  { key, operator, value }: KyvernoCondition,
  field: (key: unknown) => string | undefined,
  version: SourceVersion | undefined,
): string | undefined {
  const order = Object.hasOwn(ORDER, operator) ? ORDER[operator] : undefined
  const [, since] =
    /^\{\{\s*time_since\(\s*'',\s*'(\{\{.*\}\})',\s*''\s*\)\s*\}\}$/.exec(toText(key)) ?? []
  if (since !== undefined) {
    const time = field(since)
    if (!time || !order || !/^([\d.]+[smh])+$/.test(toText(value))) return undefined
    return `time.now() - timestamp(${time}) ${order} duration(${quoted(toText(value))})`
  }
  const [, pattern, subject] =
    /^\{\{\s*regex_match\(\s*'([^'{]*)',\s*'(\{\{.*\}\})'\s*\)\s*\}\}$/.exec(toText(key)) ?? []
  if (pattern !== undefined) {
    const text = field(subject)
    if (!text || operator !== 'equal' || typeof value !== 'boolean') return undefined
    // JMESPath gives a doubled backslash a meaning of its own.
    if (pattern.includes('\\\\')) return undefined
    return `${value ? '' : '!'}${text}.matches(${quoted(pattern)})`
  }
  const cel = field(key)
  if (cel === undefined) return undefined
  if (order !== undefined) return typeof value === 'number' ? `${cel} ${order} ${value}` : undefined
  if (operator === 'equal' || operator === 'notequal')
    return equality(cel, operator === 'equal', value, version)
  return membership(cel, operator, value)
}

function equality(
  cel: string,
  isEqual: boolean,
  value: unknown,
  version: SourceVersion | undefined,
): string | undefined {
  if (typeof value === 'boolean') return `${cel} == ${isEqual ? value : !value}`
  if (typeof value === 'number') {
    return isEqual ? `${cel} == ${value}` : `(${cel} < ${value} || ${cel} > ${value})`
  }
  if (typeof value !== 'string') return undefined
  if (isEqual && !hasWildcard(value)) return `${cel} == ${quoted(value)}`
  if (isAmount(value)) return undefined
  const isString = `type(${cel}) == string`
  // A key that Kyverno can read as a quantity fits no text, and before 1.19 differs from none.
  const isText = `!isQuantity(${cel})`
  const mayDiffer = value === '' || (version?.minor ?? 0) >= 19
  if (!isEqual) return and([isString, mayDiffer ? 'true' : isText, not(fitsCel(cel, [value]))])
  return and([isString, /^[A-Za-z]/.test(value) ? 'true' : isText, fitsCel(cel, [value])])
}

function membership(cel: string, operator: string, value: unknown): string | undefined {
  const [, quantifier, negation] = /^(any|all)(not)?in$/.exec(operator) ?? []
  const members = getMembers(value)
  if (quantifier === undefined || members === undefined) return undefined
  const among = fitsCel('item', members)
  // Kyverno also reads wildcards in the key.
  const test = negation ? and(["!item.matches('[*?]')", not(among)]) : among
  const items = `(type(${cel}) == list ? ${cel} : [${cel}])`
  return `${items}.${quantifier === 'any' ? 'exists' : 'all'}(item, ${test})`
}
