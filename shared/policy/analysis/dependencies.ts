import type { Node } from '../../cel/ast.ts'
import { findAllChains } from '../../cel/chains.ts'

/** Finds which of some names an expression depends on, directly or through the policy's variables. */
export class Dependencies {
  readonly #names: readonly string[]
  readonly #variables = new Map<string, ReadonlySet<string>>()

  constructor(names: readonly string[]) {
    this.#names = names
  }

  /** Declares a variable for the expressions that follow. */
  variable(name: string, ast: Node): void {
    this.#variables.set(name, this.of(ast))
  }

  of(ast: Node): Set<string> {
    const found = new Set(this.#names.filter((name) => findAllChains(ast, name).length > 0))
    for (const { steps } of findAllChains(ast, 'variables')) {
      // Without a literal name, it can be any variable.
      const known = this.#variables.get(steps[0]?.key ?? '')
      const through = known === undefined ? [...this.#variables.values()] : [known]
      for (const name of through.flatMap((names) => [...names])) found.add(name)
    }
    return found
  }
}
