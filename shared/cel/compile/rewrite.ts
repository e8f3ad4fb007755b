import type { Node } from '../ast.ts'
import { type ChainStep, findChains } from '../chains.ts'
import { spellField } from './parse/lexer.ts'

/**
 * Rewrites the source so that every chain starting with `from` (a variable and its fields) starts
 * with `to` instead. From the first `.?` of the replaced prefix on, the new selections are optional
 * too. Chains are skipped where `keep` accepts the field after the prefix. All other text is
 * preserved, including comments and white space.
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
  for (const chain of findChains(ast, root).reverse()) {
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
