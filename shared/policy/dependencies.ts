import type { Node } from '../cel/ast.ts'
import { findAllChains } from '../cel/chains.ts'

/** Finds which of some names an expression depends on, directly or through the policy's variables. */
export class Dependencies {
  readonly #names: readonly string[]
  readonly #reads: (ast: Node, name: string) => boolean
  readonly #variables = new Map<string, ReadonlySet<string>>()

  /** `reads` says which uses of a name count; by default, all do. */
  constructor(
    names: readonly string[],
    reads = (ast: Node, name: string) => findAllChains(ast, name).length > 0,
  ) {
    this.#names = names
    this.#reads = reads
  }

  /** Declares a variable for the expressions that follow. */
  variable(name: string, ast: Node): void {
    this.#variables.set(name, this.of(ast))
  }

  of(ast: Node): Set<string> {
    const found = new Set(this.#names.filter((name) => this.#reads(ast, name)))
    for (const { steps } of findAllChains(ast, 'variables')) {
      // Without a literal name, it can be any variable.
      const known = this.#variables.get(steps[0]?.key ?? '')
      const through = known === undefined ? [...this.#variables.values()] : [known]
      for (const name of through.flatMap((names) => [...names])) found.add(name)
    }
    return found
  }
}
