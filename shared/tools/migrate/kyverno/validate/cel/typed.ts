import { compile } from '#shared/cel/compile/compile.ts'
import { createEnvironment, type Environment } from '#shared/cel/compile/environment.ts'
import { throwUntranslatable } from '../untranslatable.ts'

const VARIABLES = ['object', 'oldObject', 'request', 'namespaceObject', 'variables']

let environment: Environment | undefined

/**
 * Returns the expression in a form that the type checkers of Kyverno and the API server accept too.
 * They infer the item type of `orValue([])` from its first use, so `dyn` is added where they would
 * infer it wrongly.
 */
export function ensureTypes(cel: string): string {
  const loose = cel.replaceAll(/\.orValue\((\[\]|\{\})\)/g, '.orValue(dyn($1))')
  return (
    [cel, loose].find(compiles) ??
    throwUntranslatable('a rule whose values have types that CEL cannot compare')
  )
}

function compiles(cel: string): boolean {
  environment ??= createEnvironment({
    profile: 'kyverno',
    variables: Object.fromEntries(VARIABLES.map((name) => [name, 'dyn'])),
  })
  return compile(cel, environment).ok
}
