import { tokenize } from '../../../cel/compile/parse/lexer.ts'
import type { Difference } from './find.ts'

/** Replaces a range of an expression's source. An empty range inserts the text. */
export interface Edit {
  pos: [number, number]
  text: string
}

/** Sorts edits so that applying one moves none of the later ones. */
export function orderEdits(edits: readonly Edit[]): Edit[] {
  return [...edits].sort((a, b) => b.pos[0] - a.pos[0] || b.pos[1] - a.pos[1])
}

export function applyEdit(source: string, { pos, text }: Edit): string {
  return source.slice(0, pos[0]) + text + source.slice(pos[1])
}

/**
 * Turns each `a == b` that may end in an error into `!(a != b)`, which has the functions' result in
 * every version.
 */
export function rewriteEqualities(source: string, differences: readonly Difference[]): Edit[] {
  const nodes = differences.flatMap(({ kind, node }) => (kind === 'equality' ? [node] : []))
  const operators = nodes.length > 0 ? tokenize(source).filter(({ kind }) => kind === '==') : []
  return nodes.flatMap((node): Edit[] => {
    const [start, end] = node.pos
    const leftEnd = (node.k === 'call' && node.args[0]?.pos[1]) || start
    const operator = operators.find((token) => token.start >= leftEnd)
    if (operator === undefined) throw new TypeError(`no == in ${source.slice(start, end)}`)
    return [
      { pos: [start, start], text: '!(' },
      { pos: [operator.start, operator.end], text: '!=' },
      { pos: [end, end], text: ')' },
    ]
  })
}
