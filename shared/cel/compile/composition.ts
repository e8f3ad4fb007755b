import { setOwn } from '../../json.ts'
import type { CompileResult, TypeName } from '../types.ts'
import { compile } from './compile.ts'
import type { Environment } from './environment.ts'
import { printType, type Type } from './type.ts'

/** A policy's compiled variables, and the environment that declares all of them. */
export interface Composition {
  variables: readonly { name: string; result: CompileResult }[]
  environment: Environment
  /** Another environment with the same `variables`. */
  declareIn(other: Environment): Environment
}

/**
 * Compiles a policy's variables in order, as the API server's variable composition does: each sees
 * the earlier ones as typed fields of `variables`. One that fails to compile is declared `dyn`.
 */
export function compose(
  environment: Environment,
  variables: readonly { name: string; expression: string }[],
  typeName: TypeName = 'kubernetes.variables',
): Composition {
  const fields: Record<string, TypeName> = {}
  const compiled: { name: string; result: CompileResult }[] = []
  const declareIn = (other: Environment) =>
    other.extend({ variables: typeName }, { [typeName]: fields })
  for (const { name, expression } of variables) {
    // A new environment each time, because one remembers the type of a name that may come again.
    const visible = declareIn(environment)
    const result = compile(expression, visible)
    compiled.push({ name, result })
    setOwn(fields, name, result.ok ? declaredType(visible.type(result.checked.type)) : 'dyn')
  }
  return { variables: compiled, environment: declareIn(environment), declareIn }
}

const DECLARABLE: ReadonlySet<Type['kind']> = new Set<Type['kind']>([
  'any',
  'bool',
  'bytes',
  'double',
  'duration',
  'int',
  'null',
  'string',
  'timestamp',
  'uint',
])

/** A variable's field type keeps scalars, lists and maps; anything else becomes `dyn`. */
function declaredType(type: Type): TypeName {
  if (DECLARABLE.has(type.kind)) return printType(type)
  const params = type.params.map(declaredType).join(', ')
  return type.kind === 'list' || type.kind === 'map' ? `${type.kind}(${params})` : 'dyn'
}
