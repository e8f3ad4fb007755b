import { findChains } from '../../cel/chains.ts'
import { parse } from '../../cel/compile/parse/parse.ts'
import { remember } from '../../remember.ts'
import type { SourceExpression } from '../document/expressions.ts'
import type { Diagnostics } from '../document/shape.ts'
import { requestEnvironment } from './environment.ts'

/** A use of one variable in another. */
interface Use {
  name: string
  /** UTF-16 offset in the expression. */
  offset: number
}

/** Detects forward references and cycles among `spec.variables`. Ignores other expressions. */
export class VariableOrder {
  /** In document order. For a duplicate name, which is reported elsewhere, the first wins. */
  readonly #uses = new Map<string, readonly Use[]>()
  readonly #seen = new Set<string>()

  constructor(expressions: readonly SourceExpression[]) {
    for (const { name, source } of expressions) {
      if (name !== undefined && !this.#uses.has(name)) this.#uses.set(name, findUsesOnce(source))
    }
  }

  /** Adds an error for each use of a variable that comes later, naming the cycle if there is one, and says whether there was any. */
  addErrors({ name, path }: SourceExpression, errors: Diagnostics): boolean {
    if (name === undefined || this.#seen.has(name)) return false
    this.#seen.add(name)
    const early = (this.#uses.get(name) ?? []).filter(
      (use) => this.#uses.has(use.name) && (use.name === name || !this.#seen.has(use.name)),
    )
    for (const use of early) {
      const cycle = this.#pathTo(name, use.name)
      const message =
        cycle === undefined
          ? `variable ${JSON.stringify(use.name)} is defined later, and a variable can use only the variables before it`
          : `variables depend on each other: ${[name, ...cycle].join(' → ')}`
      errors.report({ code: 'CEL_CHECK', path, message, offset: use.offset })
    }
    return early.length > 0
  }

  /** The dependency path from `from` to `target`, inclusive. Undefined if there is none. */
  #pathTo(target: string, from: string, passed = new Set<string>()): string[] | undefined {
    if (from === target) return [from]
    if (passed.has(from)) return undefined
    passed.add(from)
    for (const { name } of this.#uses.get(from) ?? []) {
      const way = this.#pathTo(target, name, passed)
      if (way !== undefined) return [from, ...way]
    }
    return undefined
  }
}

const findUsesOnce = remember(findUses, (source) => [source])

/** The first use of each variable. */
function findUses(source: string): readonly Use[] {
  const parsed = parse(source, requestEnvironment().macros)
  if (!parsed.ok) return []
  const uses = new Map<string, Use>()
  for (const { steps } of findChains(parsed.ast, 'variables')) {
    const [first] = steps
    if (first?.key === undefined || uses.has(first.key)) continue
    const isDot = !first.index
    const offset = isDot ? first.pos[1] - first.key.length : first.pos[0]
    uses.set(first.key, { name: first.key, offset })
  }
  return [...uses.values()]
}
