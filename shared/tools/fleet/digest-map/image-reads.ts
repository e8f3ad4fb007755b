import type { Node } from '../../../cel/ast.ts'
import { findChains } from '../../../cel/chains.ts'
import { macroShape } from '../../../cel/macro-shape.ts'
import { getChildren, walk } from '../../../cel/tree.ts'
import { ANY, findFieldReads, startsWith } from '../../../policy/analysis/field-reads.ts'

// A line of the digest map serves Pods that no refresh has seen. So it is not enough to try a condition
// on one Pod. These functions find the parts of a condition that depend on one image's name and nothing
// else. If each gives the same for a tag with and without its digest, so does the condition, in any Pod.

/** The variable by which an `ImageRead` gets the image's name. No expression can spell it. */
export const IMAGE_VARIABLE = '@image'

/** A part of a condition whose only input is the name of one image. */
export interface ImageRead {
  ast: Node
  /** 1 if its turning true can only turn the condition true, -1 if only false, otherwise 0. */
  sign: number
}

const IMAGE_PATHS = [
  ['object', 'spec', 'containers', ANY, 'image'],
  ['object', 'spec', 'initContainers', ANY, 'image'],
  ['object', 'spec', 'volumes', ANY, 'image', 'reference'],
]

interface Options {
  /** True for a part that has the same value for every new Pod. */
  isFixed: (part: Node) => boolean
  /** It is a policy's extractor, which decides what images to return, and may return them as they are. */
  isExtractor: boolean
}

/**
 * Finds the parts through which a condition reads a Pod's images. Undefined if it also reads them in
 * another way, as when it compares one with a label.
 */
export function findImageReads(
  condition: Node,
  { isFixed, isExtractor }: Options,
): ImageRead[] | undefined {
  if (!mayReadImage(condition) || isFixed(condition)) return []
  const images = findImages(condition)
  const reads: ImageRead[] = []
  const explained = new Map<Node, Node>()
  let isJoined = false
  const visit = (node: Node, sign: number): void => {
    const own = images.filter((image) => includesNode(node, image))
    const ast = toImageRead(node, own)
    if (ast) reads.push({ ast, sign })
    if (ast || (sign !== 0 && isFixed(node)))
      explained.set(node, toPresenceTest(node, ast ? own : []))
    else {
      // `findFieldReads` takes a text that is joined to an image for that image.
      isJoined ||= isCall(node, '_+_') && getChildren(node).some((each) => images.includes(each))
      for (const [child, factor] of listSignedChildren(node)) visit(child, sign * factor)
    }
  }
  visit(condition, isExtractor ? 0 : 1)
  const rest = replaceNodes(condition, explained)
  const isUnknown = isJoined || mayReadImage(isExtractor ? toPresenceTest(rest, [rest]) : rest)
  return isUnknown ? undefined : reads
}

function mayReadImage(ast: Node): boolean {
  return findFieldReads(ast, []).some(({ path, use }) =>
    IMAGE_PATHS.some(
      (image) =>
        (use === 'value' && startsWith(image, path)) ||
        (use !== 'presence' && use !== 'required' && startsWith(path, image)),
    ),
  )
}

/** No field has this name. Selecting it from a node shows where the node's value comes from. */
const PROBE = '@probe'

/** The outermost nodes whose value may be the name of an image. */
function findImages(condition: Node, node = condition): Node[] {
  const isValue =
    node.k === 'ident' || node.k === 'select' || isCall(node, '_[_]', 'orValue', 'value')
  if (isValue && !isOptional(node) && isImage(condition, node)) return [node]
  return getChildren(node).flatMap((child) => findImages(condition, child))
}

function isImage(condition: Node, node: Node): boolean {
  const probe: Node = {
    k: 'select',
    id: node.id,
    pos: node.pos,
    operand: { ...node },
    field: PROBE,
  }
  const origins = findFieldReads(replaceNodes(condition, new Map([[node, probe]])), [])
    .filter(({ path }) => path.includes(PROBE))
    .map(({ path }) => path.slice(0, path.indexOf(PROBE)))
  const levelsAbove = origins.flatMap((path) =>
    IMAGE_PATHS.filter((image) => startsWith(image, path)).map(
      ({ length }) => length - path.length,
    ),
  )
  return levelsAbove.length > 0 && levelsAbove.every((levels) => levels === 0)
}

function isOptional(node: Node): boolean {
  if (isCall(node, '_?._', '_[?_]')) return true
  const [operand] = node.k === 'select' || isCall(node, '_[_]') ? getChildren(node) : []
  return operand !== undefined && isOptional(operand)
}

/** The node with `IMAGE_VARIABLE` for its images, if those are all the same one and its only input. */
function toImageRead(node: Node, images: readonly Node[]): Node | undefined {
  const texts = new Set(images.map(describeNode))
  if (texts.size !== 1 || images.includes(node) || (node.k !== 'call' && node.k !== 'fold'))
    return undefined
  const variable: Node = { k: 'ident', id: node.id, pos: node.pos, name: IMAGE_VARIABLE }
  const ast = replaceNodes(node, new Map(images.map((image) => [image, variable])))
  const names = new Set<string>()
  walk(ast, (each) => each.k === 'ident' && names.add(each.name))
  const inputs = [...names].filter((name) => findChains(ast, name).length > 0)
  return inputs.every((name) => name === IMAGE_VARIABLE) ? ast : undefined
}

/** Stands in for a node, and uses these values without reading them. What selects them may read others. */
function toPresenceTest({ id, pos }: Node, values: readonly Node[]): Node {
  return { k: 'call', id, pos, fn: 'type', args: [...values] }
}

/** Each child comes with the factor by which its sign differs from the node's. */
function listSignedChildren(node: Node): (readonly [Node, number])[] {
  const children = getChildren(node)
  const shape = node.k === 'fold' ? macroShape(node) : undefined
  if (node.k === 'fold' && (shape?.kind === 'all' || shape?.kind === 'exists'))
    return [
      [node.range, 0],
      [shape.predicate, 1],
    ]
  if (isCall(node, '_?_:_')) return children.map((child, at) => [child, at === 0 ? 0 : 1])
  const factor = isCall(node, '!_') ? -1 : Number(isCall(node, '_&&_', '_||_'))
  return children.map((child) => [child, factor])
}

function isCall(node: Node, ...names: string[]): boolean {
  return node.k === 'call' && names.includes(node.fn)
}

function includesNode(node: Node, wanted: Node): boolean {
  return node === wanted || getChildren(node).some((child) => includesNode(child, wanted))
}

function describeNode(node: Node): string {
  return JSON.stringify(node, (key, value) => (key === 'id' || key === 'pos' ? undefined : value))
}

function replaceNodes(ast: Node, replacements: ReadonlyMap<unknown, Node>): Node {
  return JSON.parse(JSON.stringify(ast, (_, value) => replacements.get(value) ?? value))
}
