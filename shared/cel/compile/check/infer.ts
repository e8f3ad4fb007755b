import { CEL_MAX_TYPE_SIZE } from '../../../limits/cel.ts'
import { DYN, isDyn, sameType, type Type, toParamType, withParams } from '../type.ts'

/** Type comparisons per expression. The largest real policies need a few thousand. */
const CEL_MAX_TYPE_STEPS = 10_000_000

/** Rejects an expression whose types grow too large. It never leaves the compiler. */
export class TypeLimit extends Error {
  constructor() {
    super('expression is too complex: the types in it are too large')
  }
}

/**
 * The bindings of type variables during a check. Follows cel-go down to the order in which
 * variables are bound, because that order decides which overloads match.
 */
export class Substitution {
  readonly #bound: (Type | undefined)[] = []
  /** The undo log, for rolling back a failed unification. */
  readonly #trail: { index: number; before: Type | undefined }[] = []
  #count = 0
  #steps = 0

  /** A new, unbound type variable. */
  fresh(): Type {
    return toParamType(`_var${this.#count}`, this.#count++)
  }

  /** Allocates `count` type variables and returns the index of the first. */
  reserve(count: number): number {
    const base = this.#count
    this.#count += count
    return base
  }

  /** True if `from` can be used as `to`. Type variables are bound only on success. */
  assignable(from: Type, to: Type): boolean {
    const mark = this.#trail.length
    return this.#assign(from, to) || this.#undo(mark)
  }

  /** `assignable` for each pair, all or nothing. */
  allAssignable(from: readonly Type[], to: readonly Type[]): boolean {
    const mark = this.#trail.length
    return this.#assignAll(from, to) || this.#undo(mark)
  }

  /** The type with bound variables replaced; with `closed`, unbound ones by `dyn`. */
  apply(type: Type, closed: boolean): Type {
    if (!type.open) return type
    if (type.kind === 'param') {
      const bound = this.#bound[type.index]
      if (bound !== undefined) return this.apply(bound, closed)
      return closed ? DYN : type
    }
    this.#spend(1)
    const applied = withParams(
      type,
      type.params.map((param) => this.apply(param, closed)),
    )
    if (applied.size > CEL_MAX_TYPE_SIZE) throw new TypeLimit()
    return applied
  }

  #spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > CEL_MAX_TYPE_STEPS) throw new TypeLimit()
  }

  #bind(variable: Type, type: Type): void {
    this.#trail.push({ index: variable.index, before: this.#bound[variable.index] })
    this.#bound[variable.index] = type
  }

  #undo(mark: number): false {
    while (this.#trail.length > mark) {
      const change = this.#trail.pop()
      if (change !== undefined) this.#bound[change.index] = change.before
    }
    return false
  }

  #assignAll(from: readonly Type[], to: readonly Type[]): boolean {
    if (from.length !== to.length) return false
    for (let i = 0; i < from.length; i++) {
      // Both have the same length.
      if (!this.#assign(from[i] as Type, to[i] as Type)) return false
    }
    return true
  }

  #assign(from: Type, to: Type): boolean {
    this.#spend(1)
    if (to.kind === 'param') {
      const { valid, bound } = this.#bindable(from, to)
      if (valid) return true
      if (bound) return false
    }
    if (from.kind === 'param') return this.#bindable(to, from).valid
    if (isDynOrError(from) || isDynOrError(to)) return true
    if (from.kind === 'null') return isNullable(to)
    if (to.kind === 'null') return isNullable(from)
    switch (from.kind) {
      case 'type':
        return to.kind === 'type'
      case 'opaque':
      case 'list':
      case 'map':
        return (
          from.kind === to.kind && from.name === to.name && this.#assignAll(from.params, to.params)
        )
      default:
        return from.kind === to.kind && from.name === to.name
    }
  }

  /** Whether `variable` can stand for `type`; binds it, or widens what it is bound to. */
  #bindable(type: Type, variable: Type): { valid: boolean; bound: boolean } {
    if (sameType(type, variable)) return { valid: true, bound: true }
    const bound = this.#bound[variable.index]
    if (bound === undefined) {
      const valid = !this.#occurs(variable, type)
      if (valid) this.#bind(variable, type)
      return { valid, bound: false }
    }
    this.#spend(Math.min(type.size, bound.size))
    if (sameType(type, bound)) return { valid: true, bound: true }
    if (!this.#assign(type, bound)) return { valid: false, bound: true }
    const general = mostGeneral(type, bound)
    if (!this.#occurs(variable, general)) this.#bind(variable, general)
    return { valid: true, bound: true }
  }

  #occurs(variable: Type, within: Type): boolean {
    if (!within.open) return false
    this.#spend(1)
    if (within.kind !== 'param') return within.params.some((param) => this.#occurs(variable, param))
    if (within.index === variable.index) return true
    const bound = this.#bound[within.index]
    return bound !== undefined && this.#occurs(variable, bound)
  }
}

/** The more general of two types that are known to unify. */
export function mostGeneral(a: Type, b: Type): Type {
  return isEqualOrLessSpecific(a, b) ? a : b
}

function isEqualOrLessSpecific(a: Type, b: Type): boolean {
  if (isDyn(a) || a.kind === 'param') return true
  if (isDyn(b) || b.kind === 'param') return false
  if (a.kind !== b.kind) return false
  switch (a.kind) {
    case 'opaque':
      if (a.name !== b.name || a.params.length !== b.params.length) return false
      return a.params.every((param, i) => isEqualOrLessSpecific(param, b.params[i] ?? DYN))
    case 'list':
    case 'map':
      return a.params.every((param, i) => isEqualOrLessSpecific(param, b.params[i] ?? DYN))
    case 'type':
      return true
    default:
      return sameType(a, b)
  }
}

function isDynOrError(type: Type): boolean {
  return isDyn(type) || type.kind === 'error'
}

function isNullable(type: Type): boolean {
  switch (type.kind) {
    case 'any':
    case 'duration':
    case 'null':
    case 'opaque':
    case 'struct':
    case 'timestamp':
      return true
    default:
      return type.nullable
  }
}

/** Replaces local type variables (0, 1, …) with those of a substitution, from `base` on. */
export function instantiate(type: Type, base: number): Type {
  if (!type.open) return type
  if (type.kind === 'param') return toParamType(`_var${base + type.index}`, base + type.index)
  return withParams(
    type,
    type.params.map((param) => instantiate(param, base)),
  )
}
