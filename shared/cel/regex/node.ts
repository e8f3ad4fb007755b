import { foldings } from './case-fold.ts'
import { normalise, type Ranges } from './ranges.ts'
import { refuse, TOO_LARGE } from './syntax.ts'

/** A parsed pattern. `runes` are the characters of a literal, the ranges of a class. */
export type RegexNode = Measure &
  (
    | { op: 'literal'; runes: number[]; fold: boolean }
    | { op: 'class'; runes: Ranges }
    | { op: 'assert'; bits: number }
    | { op: 'capture'; group: number; sub: RegexNode }
    // `max` is -1 when unbounded.
    | { op: 'repeat'; sub: RegexNode; min: number; max: number; lazy: boolean }
    | { op: 'concat'; subs: readonly RegexNode[] }
    | { op: 'alternate'; subs: readonly RegexNode[] }
  )

interface Measure {
  /** The height of the subtree, in nodes. */
  height: number
  /** The number of instructions it compiles to. */
  size: number
  /** True when it can match the empty string. */
  nullable: boolean
}

/** Go's limit on nesting, in nodes. It makes recursion over the tree safe. */
const MAX_HEIGHT = 1000
/** Go's limit on instructions: 128 MB at 40 bytes each. */
const MAX_SIZE = (128 << 20) / 40
/**
 * The limit on range bounds in all classes of a pattern: 8 MB. Go allows 32 times as many, but a
 * Worker has only 128 MB in total.
 */
const MAX_CLASS_NUMBERS = 1 << 20
/** The limit on the product of nested repetition counts. */
const MAX_COPIES = 1000

/** Builds the nodes of one pattern and enforces its size limits. */
export class NodeFactory {
  readonly #pattern: string
  #classNumbers = 0

  constructor(pattern: string) {
    this.#pattern = pattern
  }

  literal(runes: number[], fold: boolean): RegexNode {
    return this.#measured({
      op: 'literal',
      runes,
      fold,
      height: 1,
      size: runes.length,
      nullable: false,
    })
  }

  class(runes: Ranges): RegexNode {
    if (runes.length === 2 && runes[0] === runes[1]) return this.literal([runes[0] ?? 0], false)
    this.#classNumbers += runes.length
    return this.#measured({ op: 'class', runes, height: 1, size: 1, nullable: false })
  }

  assert(bits: number): RegexNode {
    return { op: 'assert', bits, height: 1, size: 1, nullable: true }
  }

  capture(group: number, sub: RegexNode): RegexNode {
    const { height, size, nullable } = sub
    return this.#measured({
      op: 'capture',
      group,
      sub,
      height: height + 1,
      size: size + 2,
      nullable,
    })
  }

  repeat(sub: RegexNode, min: number, max: number, lazy: boolean): RegexNode {
    const height = sub.height + 1
    const nullable = min === 0 || sub.nullable
    const copies = max < 0 ? Math.max(min, 1) : max
    const size = Math.max(1, copies * sub.size + (max < 0 ? (min === 0 ? 2 : 1) : max - min))
    return this.#measured({ op: 'repeat', sub, min, max, lazy, height, size, nullable })
  }

  /** A concatenation. Adjacent literals are merged. */
  concat(nodes: readonly RegexNode[]): RegexNode {
    const joined: RegexNode[] = []
    let last: RegexNode | undefined
    for (const node of nodes) {
      if (node.op === 'literal' && last?.op === 'literal' && last.fold === node.fold) {
        for (const rune of node.runes) last.runes.push(rune)
        last.size = last.runes.length
        continue
      }
      joined.push(node)
      last = node
    }
    return this.#many('concat', joined)
  }

  /** An alternation, in order of preference. Adjacent single characters are merged into a class. */
  alternate(nodes: readonly RegexNode[]): RegexNode {
    const joined: RegexNode[] = []
    let run: RegexNode[] = []
    const end = () => {
      if (run.length < 2) joined.push(...run)
      else joined.push(this.class(normalise(run.flatMap((one) => toSingle(one) ?? []))))
      run = []
    }
    for (const node of nodes) {
      if (toSingle(node) !== undefined) {
        run.push(node)
        continue
      }
      end()
      joined.push(node)
    }
    end()
    return this.#many('alternate', joined)
  }

  /** Flattens children with the same operator and computes the measures of the result. */
  #many(op: 'concat' | 'alternate', nodes: readonly RegexNode[]): RegexNode {
    const [only] = nodes
    if (only !== undefined && nodes.length === 1) return this.#measured(only)
    const isConcat = op === 'concat'
    const subs: RegexNode[] = []
    let height = 1
    let size = isConcat ? 0 : nodes.length - 1
    let nullable = isConcat
    for (const node of nodes) {
      const isSame = node.op === op
      if (isSame) for (const sub of node.subs) subs.push(sub)
      else subs.push(node)
      height = Math.max(height, node.height + (isSame ? 0 : 1))
      size += node.size
      nullable = isConcat ? nullable && node.nullable : nullable || node.nullable
    }
    return this.#measured({ op, subs, height, size: Math.max(1, size), nullable })
  }

  #measured(node: RegexNode): RegexNode {
    if (node.size > MAX_SIZE || this.#classNumbers > MAX_CLASS_NUMBERS) {
      refuse(TOO_LARGE, this.#pattern)
    }
    if (node.height > MAX_HEIGHT) refuse('expression nests too deeply', this.#pattern)
    return node
  }
}

/** The ranges of a node that matches exactly one character; undefined for any other node. */
function toSingle(node: RegexNode): Ranges | undefined {
  if (node.op === 'class') return node.runes
  if (node.op !== 'literal' || node.runes.length !== 1) return undefined
  const rune = node.runes[0] ?? 0
  return node.fold ? foldings(rune) : [rune, rune]
}

/** True when the product of nested repetition counts is within Go's limit. */
export function isWithinRepeatLimit(node: RegexNode, copies = MAX_COPIES): boolean {
  let left = copies
  if (node.op === 'repeat') {
    if (node.max === 0) return true
    const times = node.max < 0 ? node.min : node.max
    if (times > left) return false
    if (times > 0) left = Math.floor(left / times)
  }
  if ('subs' in node) return node.subs.every((sub) => isWithinRepeatLimit(sub, left))
  return 'sub' in node ? isWithinRepeatLimit(node.sub, left) : true
}
