import {
  CelError,
  type CelResult,
  type CelValue,
  NONE,
  Optional,
  type TypeValue,
  typeName,
} from '../values.ts'
import { type Apply, type FieldPath, fieldPath } from './field-path.ts'
import type { Frame, Step } from './frame.ts'
import { noSuchOverload } from './frame.ts'
import { qualify, qualifyIfPresent, testPresence } from './qualify.ts'

/**
 * As in cel-go, a variable or computed value with its qualifiers (selections and indexes). Each
 * qualifier costs 1, and evaluating the attribute as a whole costs 1 more. The planner appends
 * qualifiers as it goes.
 */
export interface Attribute {
  readonly root: Root
  readonly qualifiers: Qualifier[]
}

type Root =
  | { kind: 'name'; name: string }
  | { kind: 'candidates'; names: readonly string[]; types: ReadonlyMap<string, TypeValue> }
  | { kind: 'local'; read: Step }
  | { kind: 'relative'; step: Step }
  | { kind: 'conditional'; condition: Step; truthy: Attribute; falsy: Attribute }

/** One `.field`, `[key]`, `.?field` or `[?key]`; `test` is the last step of `has()`. */
export type Qualifier = (
  | { kind: 'key'; key: CelValue; optional: boolean; test: boolean }
  | { kind: 'computed'; key: Attribute; optional: boolean }
) & {
  /** The cost charged when it fails inside an optional chain; 0 by default. */
  errorCost?: number
}

/** Adds a qualifier; a conditional passes it on to both its branches. */
export function addQualifier(attribute: Attribute, qualifier: Qualifier): void {
  if (attribute.root.kind === 'conditional') {
    addQualifier(attribute.root.truthy, qualifier)
    addQualifier(attribute.root.falsy, qualifier)
  } else attribute.qualifiers.push(qualifier)
}

/**
 * The step that resolves an attribute. It charges for the qualifiers and then `own`, which is 1 for
 * a standalone attribute and 0 for a branch of a conditional or an index.
 */
export function attributeStep(attribute: Attribute, own: number): Step {
  const { root, qualifiers } = attribute
  if (root.kind === 'conditional') return paying(conditional(root), own)
  if (root.kind === 'candidates') return paying(candidates(root, qualifiers), own)
  return qualified(rootStep(root), qualifiers, own)
}

function paying(step: Step, own: number): Step {
  if (own === 0) return step
  return (frame) => {
    const value = step(frame)
    frame.spend(own)
    return value
  }
}

/** The step that applies the qualifiers to what the base gives. */
function qualified(base: Step, qualifiers: readonly Qualifier[], own: number): Step {
  if (qualifiers.length === 0) return paying(base, own)
  // With the spread last, all qualifiers share one hidden class.
  const compiled = qualifiers.map((each) => ({
    errorCost: each.errorCost ?? 0,
    ...compileQualifier(each),
  }))
  const slow: Apply = (frame, value, from) => apply(frame, value, compiled, from)
  const fields = fieldNames(qualifiers)
  if (fields !== undefined) return fieldPath(base, fields, own, slow)
  return paying((frame) => slow(frame, base(frame), 0), own)
}

/**
 * Applies the qualifiers from index `from` on. An optional qualifier makes the rest of the chain
 * optional, and so does an optional root value, which is unwrapped.
 */
function apply(
  frame: Frame,
  start: CelResult,
  qualifiers: readonly CompiledQualifier[],
  from: number,
): CelResult {
  let value = start
  if (value instanceof CelError) return value
  let optional = false
  if (from === 0 && value instanceof Optional) {
    if (value.value === undefined) return value
    value = value.value
    optional = true
  }
  for (let i = from; i < qualifiers.length; i++) {
    // i is below the length.
    const qualifier = qualifiers[i] as CompiledQualifier
    if (optional || qualifier.optional) {
      optional = true
      const next = qualifier.find(frame, value)
      if (next === undefined) return NONE
      if (next instanceof CelError) frame.spend(qualifier.errorCost ?? 0)
      value = next
    } else value = qualifier.get(frame, value)
    if (value instanceof CelError) return value
  }
  return optional ? new Optional(value) : value
}

/** The qualifiers as a `FieldPath`; undefined unless all are plain field selections. */
function fieldNames(qualifiers: readonly Qualifier[]): FieldPath | undefined {
  const names: string[] = []
  let test = false
  for (const qualifier of qualifiers) {
    if (qualifier.kind !== 'key' || qualifier.optional || test) return undefined
    if (typeof qualifier.key !== 'string') return undefined
    names.push(qualifier.key)
    test = qualifier.test
  }
  return { names, test }
}

/**
 * A name of an unchecked tree. `a.b.c` may be a variable of that whole name, or field `c` of the
 * variable `a.b`, and so on: the longest name that exists wins, and what became part of the name
 * costs nothing.
 */
function candidates(
  root: Extract<Root, { kind: 'candidates' }>,
  qualifiers: readonly Qualifier[],
): Step {
  const attempts: { name: string; rest: Step }[] = []
  for (let count = nameParts(qualifiers).length; count >= 0; count--) {
    const suffix = nameParts(qualifiers).slice(0, count)
    for (const name of root.names) {
      const full = [name, ...suffix].join('.')
      const base: Step = (frame) => {
        const value = frame.resolve(full)
        return value === undefined ? (root.types.get(full) ?? new CelError(full)) : value
      }
      attempts.push({ name: full, rest: qualified(base, qualifiers.slice(count), 0) })
    }
  }
  return (frame) => {
    const known = attempts.find(
      ({ name }) => frame.resolve(name) !== undefined || root.types.has(name),
    )
    return known?.rest(frame) ?? new CelError(`no such attribute(s): ${root.names.join(', ')}`)
  }
}

/** The leading selections that could be part of a name. */
function nameParts(qualifiers: readonly Qualifier[]): string[] {
  const out: string[] = []
  for (const qualifier of qualifiers) {
    if (qualifier.kind !== 'key' || qualifier.optional || qualifier.test) break
    if (typeof qualifier.key !== 'string') break
    out.push(qualifier.key)
  }
  return out
}

function rootStep(root: Exclude<Root, { kind: 'conditional' | 'candidates' }>): Step {
  if (root.kind === 'local') return root.read
  if (root.kind === 'relative') return root.step
  const { name } = root
  return (frame) => {
    const value = frame.resolve(name)
    return value === undefined ? new CelError(`no such attribute(s): ${name}`) : value
  }
}

function conditional(root: Extract<Root, { kind: 'conditional' }>): Step {
  const { condition } = root
  const truthy = attributeStep(root.truthy, 0)
  const falsy = attributeStep(root.falsy, 0)
  return (frame) => {
    const chosen = condition(frame)
    if (chosen === true) return truthy(frame)
    if (chosen === false) return falsy(frame)
    return chosen instanceof CelError ? chosen : noSuchOverload()
  }
}

interface CompiledQualifier {
  readonly optional: boolean
  readonly errorCost?: number
  /** The value, or an error when there is none. */
  get(frame: Frame, value: CelValue): CelResult
  /** The value, undefined when there is none, or an error. */
  find(frame: Frame, value: CelValue): CelResult | undefined
}

function compileQualifier(qualifier: Qualifier): CompiledQualifier {
  if (qualifier.kind === 'computed') return computed(qualifier.key, qualifier.optional)
  const { key, optional } = qualifier
  if (qualifier.test) return presence(key, optional)
  return {
    optional,
    get: (frame, value) => {
      const found = qualify(frame, value, key)
      frame.spend(1)
      return found
    },
    find: (frame, value) => paidIfPresent(frame, qualifyIfPresent(frame, value, key)),
  }
}

function paidIfPresent(frame: Frame, found: CelResult | undefined): CelResult | undefined {
  if (found !== undefined && !(found instanceof CelError)) frame.spend(1)
  return found
}

/**
 * The last qualifier of `has()`. Inside an optional chain it is an ordinary lookup, whose result
 * `stepOf` turns into a bool.
 */
function presence(key: CelValue, optional: boolean): CompiledQualifier {
  return {
    optional,
    get: (frame, value) => {
      const present = testPresence(frame, value, key)
      frame.spend(1)
      return present
    },
    find: (frame, value) => paidIfPresent(frame, qualifyIfPresent(frame, value, key)),
  }
}

function computed(attribute: Attribute, optional: boolean): CompiledQualifier {
  const step = attributeStep(attribute, 0)
  return {
    optional,
    get: (frame, value) => {
      const key = step(frame)
      const error = key instanceof CelError ? key : invalidKey(key)
      const found = error ?? qualify(frame, value, key as CelValue)
      frame.spend(1)
      return found
    },
    find: (frame, value) => {
      const key = step(frame)
      if (key instanceof CelError) return key
      return invalidKey(key) ?? paidIfPresent(frame, qualifyIfPresent(frame, value, key))
    },
  }
}

/** The error for a value whose type cannot be a key, or undefined. */
export function invalidKey(key: CelValue): CelError | undefined {
  switch (typeof key) {
    case 'string':
    case 'number':
    case 'bigint':
    case 'boolean':
      return undefined
    default:
      return isNumericObject(key) ? undefined : new CelError('invalid qualifier type')
  }
}

function isNumericObject(key: CelValue): boolean {
  const name = typeName(key)
  return name === 'uint' || name === 'double'
}
