import type { TypeName } from '../../types.ts'

/** One signature. The evaluator finds its implementation by the id, which is upstream's. */
export interface OverloadDeclaration {
  id: string
  /** Argument types, the receiver first. */
  args: readonly TypeName[]
  result: TypeName
  /** Called as `target.name(…)`. */
  member?: boolean
  /** Names in `args` and `result` that are type variables. */
  typeParams?: readonly string[]
}

export interface FunctionDeclaration {
  name: string
  /** Marks a host function: an expression that calls it lists this string in its `needs`. */
  host?: string
  overloads: readonly OverloadDeclaration[]
}

/** A function and its overloads. */
export function fn(name: string, ...overloads: OverloadDeclaration[]): FunctionDeclaration {
  return { name, overloads }
}

/** A host function, listed in `needs` under its own name. */
export function hostFn(name: string, ...overloads: OverloadDeclaration[]): FunctionDeclaration {
  return { name, host: name, overloads }
}

/** A host function, listed in `needs` under the name of the port that serves it. */
export function portFn(
  port: string,
  name: string,
  ...overloads: OverloadDeclaration[]
): FunctionDeclaration {
  return { name, host: port, overloads }
}

/**
 * A global overload, `name(args) → result`. A capital letter with an optional digit is a type
 * variable.
 */
export function overload(
  id: string,
  args: readonly TypeName[],
  result: TypeName,
): OverloadDeclaration {
  const typeParams = typeParamsIn([...args, result])
  return typeParams.length === 0 ? { id, args, result } : { id, args, result, typeParams }
}

/** A member overload, `target.name(rest) → result`. */
export function member(
  id: string,
  args: readonly TypeName[],
  result: TypeName,
): OverloadDeclaration {
  return { ...overload(id, args, result), member: true }
}

function typeParamsIn(types: readonly TypeName[]): string[] {
  return [...new Set(types.flatMap((type) => type.match(/\b[A-Z]\d?\b(?!\.)/g) ?? []))]
}
