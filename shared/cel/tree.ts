import type {
  ConstNode,
  FoldNode,
  IdentNode,
  ListNode,
  MapNode,
  Node,
  SelectNode,
  StructNode,
} from './ast.ts'

/**
 * Allocates the node ids of one tree and records the source offset at which each node's errors are
 * reported. As in cel-go, that may be the node's operator or bracket rather than its start.
 */
export class Places {
  /** By node id. */
  readonly #nodes: number[] = []
  readonly #fields = new Map<StructNode['fields'][number], number>()

  /** A new id, reported at this UTF-16 offset. */
  add(offset: number): number {
    if (this.#nodes.length === 0) this.#nodes.push(0)
    return this.#nodes.push(offset) - 1
  }

  /** Nodes made so far. */
  get count(): number {
    return Math.max(0, this.#nodes.length - 1)
  }

  /** The UTF-16 offset a node is reported at. */
  of(node: Node): number {
    return this.#nodes[node.id] ?? node.pos[0]
  }

  /** Remembers the offset of the colon of a message field. */
  addField(field: StructNode['fields'][number], offset: number): void {
    this.#fields.set(field, offset)
  }

  /** The UTF-16 offset a message field is reported at. */
  ofField(field: StructNode['fields'][number]): number {
    return this.#fields.get(field) ?? field.value.pos[0]
  }
}

/**
 * The node factory for macro expansion. New nodes get the range and error offset of the macro call.
 */
export class Builder {
  readonly #places: Places
  readonly #pos: [number, number]
  readonly #place: number

  constructor(places: Places, pos: [number, number], place: number) {
    this.#places = places
    this.#pos = pos
    this.#place = place
  }

  literal(value: ConstNode['value']): ConstNode {
    return { k: 'const', id: this.#id(), pos: this.#pos, value }
  }

  ident(name: string): IdentNode {
    return { k: 'ident', id: this.#id(), pos: this.#pos, name }
  }

  call(fn: string, ...args: Node[]): Node {
    return { k: 'call', id: this.#id(), pos: this.#pos, fn, args }
  }

  member(fn: string, target: Node, ...args: Node[]): Node {
    return { k: 'call', id: this.#id(), pos: this.#pos, fn, target, args }
  }

  /** `has()` of a selection, with the range of the selection. */
  presence({ operand, field, pos }: SelectNode): Node {
    return { k: 'select', id: this.#id(), pos, operand, field, test: true }
  }

  list(...elements: Node[]): ListNode {
    return { k: 'list', id: this.#id(), pos: this.#pos, elements }
  }

  emptyMap(): MapNode {
    return { k: 'map', id: this.#id(), pos: this.#pos, entries: [] }
  }

  fold(parts: Omit<FoldNode, 'k' | 'id' | 'pos'>): FoldNode {
    return { k: 'fold', id: this.#id(), pos: this.#pos, ...parts }
  }

  /** A deep copy with fresh ids. */
  copy(node: Node): Node {
    const id = this.#places.add(this.#places.of(node))
    switch (node.k) {
      case 'const':
      case 'ident':
        return { ...node, id }
      case 'select':
        return { ...node, id, operand: this.copy(node.operand) }
      case 'call': {
        const target = node.target === undefined ? {} : { target: this.copy(node.target) }
        return { ...node, id, ...target, args: node.args.map((arg) => this.copy(arg)) }
      }
      case 'list':
        return { ...node, id, elements: node.elements.map((element) => this.copy(element)) }
      case 'map':
        return { ...node, id, entries: node.entries.map((entry) => this.#copyEntry(entry)) }
      case 'struct':
        return { ...node, id, fields: node.fields.map((field) => this.#copyField(field)) }
      case 'fold':
        return {
          ...node,
          id,
          range: this.copy(node.range),
          accuInit: this.copy(node.accuInit),
          condition: this.copy(node.condition),
          step: this.copy(node.step),
          result: this.copy(node.result),
        }
    }
  }

  #copyEntry(entry: MapNode['entries'][number]): MapNode['entries'][number] {
    return { ...entry, key: this.copy(entry.key), value: this.copy(entry.value) }
  }

  #copyField(field: StructNode['fields'][number]): StructNode['fields'][number] {
    const copied = { ...field, value: this.copy(field.value) }
    this.#places.addField(copied, this.#places.ofField(field))
    return copied
  }

  #id(): number {
    return this.#places.add(this.#place)
  }
}

/** The nodes directly under a node, in source order as far as there is one. */
export function getChildren(node: Node): readonly Node[] {
  switch (node.k) {
    case 'const':
    case 'ident':
      return []
    case 'select':
      return [node.operand]
    case 'call':
      return node.target === undefined ? node.args : [node.target, ...node.args]
    case 'list':
      return node.elements
    case 'map':
      return node.entries.flatMap((entry) => [entry.key, entry.value])
    case 'struct':
      return node.fields.map((field) => field.value)
    case 'fold':
      return [node.range, node.accuInit, node.condition, node.step, node.result]
  }
}

/** Nodes in a tree, counting no further than `limit + 1`. */
export function countNodes(node: Node, limit: number): number {
  let count = 1
  for (const child of getChildren(node)) {
    if (count > limit) return count
    count += countNodes(child, limit - count)
  }
  return count
}

/** Visits every node in pre-order; the last of `ancestors` is the node's parent. */
export function walk(
  node: Node,
  visit: (node: Node, ancestors: readonly Node[]) => void,
  ancestors: Node[] = [],
): void {
  visit(node, ancestors)
  if (node.k === 'const' || node.k === 'ident') return
  ancestors.push(node)
  if (node.k === 'select') walk(node.operand, visit, ancestors)
  else if (node.k === 'call') {
    if (node.target !== undefined) walk(node.target, visit, ancestors)
    for (const arg of node.args) walk(arg, visit, ancestors)
  } else for (const child of getChildren(node)) walk(child, visit, ancestors)
  ancestors.pop()
}

/** True for the identifier `variables`, unless a loop variable in `scope` hides it. */
export function isVariables(node: Node, scope?: { has(name: string): boolean }): boolean {
  return node.k === 'ident' && /^\.?variables$/.test(node.name) && !scope?.has(node.name)
}

/** The text of a string literal. */
export function getText(node: Node | undefined): string | undefined {
  return node?.k === 'const' && 'string' in node.value ? node.value.string : undefined
}

/** The `text` of `text.split(separator)[0]`, also with a limit of two parts. */
export function getFirstPart(node: Node | undefined, separator: string): Node | undefined {
  const [split, index] = node?.k === 'call' && node.fn === '_[_]' ? node.args : []
  if (split?.k !== 'call' || split.fn !== 'split' || !isInt(index, '0')) return undefined
  const [by, limit] = split.args
  return getText(by) === separator && (!limit || isInt(limit, '2')) ? split.target : undefined
}

function isInt(node: Node | undefined, digits: string): boolean {
  return node?.k === 'const' && 'int' in node.value && node.value.int === digits
}
