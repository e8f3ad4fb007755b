import { compile } from '#shared/cel/compile/compile.ts'
import { createEnvironment, type Environment } from '#shared/cel/compile/environment.ts'
import { refuse } from '../untranslatable.ts'

const VARIABLES = ['object', 'oldObject', 'request', 'namespaceObject', 'variables']

let environment: Environment | undefined

/**
 * A whole expression that also Kyverno and the API server accept. They guess the type of the items
 * in `orValue([])` from their first use, and only `dyn` keeps them from guessing wrong.
 */
export function ensureTypes(cel: string): string {
  const loose = cel.replaceAll(/\.orValue\((\[\]|\{\})\)/g, '.orValue(dyn($1))')
  return (
    [cel, loose].find(compiles) ?? refuse('a rule whose values have types that CEL cannot compare')
  )
}

function compiles(cel: string): boolean {
  environment ??= createEnvironment({
    profile: 'kyverno',
    variables: Object.fromEntries(VARIABLES.map((name) => [name, 'dyn'])),
  })
  return compile(cel, environment).ok
}
