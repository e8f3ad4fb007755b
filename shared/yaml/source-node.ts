import { type JsonObject, type JsonValue, setOwn } from '../json.ts'

/** A value and where it is written, as offsets in its text. */
export interface SourceNode {
  value: JsonValue
  start: number
  /** Only scalars and aliases have a length. */
  end: number
  /** Both are -1 for the root and for the items of a list. */
  keyStart: number
  keyEnd: number
  children: Map<string, SourceNode> | SourceNode[] | undefined
  /** What an alias stands for. */
  anchored: SourceNode | undefined
}

export function createNode(
  value: JsonValue,
  start: number,
  end: number,
  children?: SourceNode['children'],
): SourceNode {
  return { value, start, end, keyStart: -1, keyEnd: -1, children, anchored: undefined }
}

export function createListNode(items: SourceNode[], start: number): SourceNode {
  const values = items.map(({ value }) => value)
  return createNode(values, start, start, items)
}

/** A map that is being read. */
export class SourceNodeFields {
  readonly #value: JsonObject = {}
  readonly #children = new Map<string, SourceNode>()

  set(name: string, child: SourceNode, keyStart: number, keyEnd: number): void {
    child.keyStart = keyStart
    child.keyEnd = keyEnd
    setOwn(this.#value, name, child.value)
    this.#children.set(name, child)
  }

  toNode(start: number): SourceNode {
    return createNode(this.#value, start, start, this.#children)
  }
}

export function getChild({ children }: SourceNode, step: string | number): SourceNode | undefined {
  if (Array.isArray(children)) return typeof step === 'number' ? children[step] : undefined
  return typeof step === 'string' ? children?.get(step) : undefined
}

/** The value at a path, or else its nearest parent. */
export function descend(
  root: SourceNode,
  path: readonly (string | number)[],
): { node: SourceNode; isFound: boolean } {
  let node = root
  for (const step of path) {
    const child = getChild(node, step)
    if (child === undefined) return { node, isFound: false }
    node = child
  }
  return { node, isFound: true }
}
