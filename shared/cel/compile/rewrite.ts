import type { Node } from '../ast.ts'
import { type ChainStep, chainsOf } from '../chains.ts'
import { spellField } from './parse/lexer.ts'

/**
 * The source with every chain that starts with `from` (a variable and its fields) starting with `to` instead. Added fields
 * are selected as the last replaced one is: after `.?` everything is optional. What is not such a chain is left as it is,
 * comments and white space included; so is a chain whose next field `keep` says so of.
 */
export function rewritePrefix(
  source: string,
  ast: Node,
  from: readonly [string, ...string[]],
  to: readonly [string, ...string[]],
  keep: (next: string | undefined) => boolean = () => false,
): string {
  const [root, ...fields] = from
  let text = source
  for (const chain of chainsOf(ast, root).reverse()) {
    const prefix = chain.steps.slice(0, fields.length)
    if (prefix.length < fields.length || prefix.some((step, i) => step.key !== fields[i])) continue
    if (keep(chain.steps[fields.length]?.key)) continue
    const [start, end] = prefix.at(-1)?.pos ?? chain.rootPos
    text = text.slice(0, start) + selection(to, prefix) + text.slice(end)
  }
  return text
}

function selection(
  [root, ...fields]: readonly [string, ...string[]],
  like: readonly ChainStep[],
): string {
  const optionalFrom = like.findIndex((step) => step.optional)
  const optional = (i: number) => optionalFrom >= 0 && i >= optionalFrom
  return root + fields.map((field, i) => step(field, optional(i))).join('')
}

function step(field: string, optional: boolean): string {
  const name = spellField(field)
  if (name !== undefined) return optional ? `.?${name}` : `.${name}`
  const key = JSON.stringify(field)
  return optional ? `[?${key}]` : `[${key}]`
}
