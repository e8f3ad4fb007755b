import { describeVariable } from '../cel/run/variables.ts'
import { type ErrorParts, typeName } from '../cel/values.ts'

const WRONG_TYPE = 'a value has the wrong type'

/**
 * Words an error of a policy's expression for whoever reads the denial. cel-go's own words name
 * overloads, comprehensions, and functions that only its macros call, such as `cel.@mapInsert`.
 */
export function describeError({ message, fault, operands = [], variable }: ErrorParts): string {
  if (variable) return describeVariable(variable.name, describeError(variable.error))
  if (fault?.kind === 'range') return `cannot loop over ${fault.type}`
  if (fault?.kind !== 'overload') return message
  // Operators are called `_>_`, `!_` or `@in`.
  const name = fault.name?.replace(/^_|_$|^@(?=in$)/g, '')
  return !name || name.includes('@') || operands.length === 0
    ? WRONG_TYPE
    : `cannot apply '${name}' to ${operands.map(typeName).join(' and ')}`
}
