import { CONTAINER_LISTS } from '../../admission/workloads.ts'
import type { CallNode, FoldNode, Node } from '../../cel/ast.ts'
import { macroShape } from '../../cel/macro-shape.ts'
import { getChildren, getText } from '../../cel/tree.ts'
import type { CompiledPolicy } from '../types.ts'

/** How a value depends on the CEL variable `images`, or in the same way on a Pod's containers. */
type Use =
  /** It does not depend on the images. */
  | 'none'
  /** It is `images` itself, whose keys do not depend on the images. */
  | 'images'
  /** It is the Pod, or its spec, whose other fields do not depend on the containers. */
  | 'pod'
  | 'spec'
  /** It is a list, and each of its items comes from one image at most. */
  | 'list'
  /** It is a fixed number of such lists. */
  | 'lists'
  /** It is the size of such a list. */
  | 'size'
  /** It is true if a test holds for each image by itself. */
  | 'all'
  /** It combines such tests with `||`, so fewer images cannot make it false. */
  | 'either'
  /** It is true if a test holds for any image by itself. */
  | 'any'
  /** It is a text that names or counts images, and that fewer images cannot turn into an error. */
  | 'text'
  /** It may relate images to each other, or its form is not known here. */
  | 'joint'

/** The uses of the names that an expression can read. A policy's variable is `variables.NAME`. */
type Scope = ReadonlyMap<string, Use>

/**
 * True if the policy passes a set of images exactly when it passes each of them. Only then can an
 * image be left out without changing the verdict on the others. For example,
 * `images.containers.exists(…) || images.ephemeralContainers.all(…)` needs all of them.
 */
export function checksEachImage(policy: CompiledPolicy): boolean {
  const scope = createScope(['images', 'images'], policy.variables)
  const useOf = ({ expression }: { expression: { ast: Node } }) => findUse(expression.ast, scope)
  const ofAttestors = policy.attestors.flatMap((each) =>
    each.kind === 'unresolved' ? each.expressions : [],
  )
  return (
    areAll(policy.validations.map(useOf), 'all') &&
    areAll(ofAttestors.map(useOf), 'none') &&
    areAll(
      policy.auditAnnotations.map(({ valueExpression }) => findUse(valueExpression.ast, scope)),
      'text',
    )
  )
}

/**
 * True if a validation asks something of each container, and so has a meaning for one by itself. One
 * that counts or compares containers, or looks for a sidecar, needs the whole Pod.
 */
export function checksEachContainer(ast: Node, variables: CompiledPolicy['variables']): boolean {
  return isOfAll(findUse(ast, createScope(['object', 'pod'], variables)))
}

function isOfAll(use: Use): boolean {
  return use === 'all' || use === 'either'
}

function createScope(root: [string, Use], variables: CompiledPolicy['variables']): Scope {
  const scope = new Map([root])
  for (const { name, expression } of variables)
    scope.set(`variables.${name}`, findUse(expression.ast, scope))
  return scope
}

/** The use of a field of the Pod or of its spec. */
function findUseOfField(owner: 'pod' | 'spec', field: string | undefined): Use {
  if (field === undefined) return 'joint'
  if (owner === 'pod') return field === 'spec' ? 'spec' : 'none'
  return CONTAINER_LISTS.some((list) => list === field) ? 'list' : 'none'
}

/** True if each value has this use, or does not depend on the images. */
function areAll(uses: readonly Use[], wanted: Use): boolean {
  return uses.every((use) => use === wanted || use === 'none')
}

/**
 * Returns the use of an operation's result: `none` if no operand depends on the images, the use in
 * `kept` that all dependent operands share, or else `joint`.
 */
function keep(uses: readonly Use[], ...kept: Use[]): Use {
  return ['none' as const, ...kept].find((wanted) => areAll(uses, wanted)) ?? 'joint'
}

function findUse(node: Node, scope: Scope): Use {
  switch (node.k) {
    case 'ident':
      // A leading dot escapes a loop variable, and `variables` as a whole may hold anything.
      return scope.get(node.name) ?? (/^\.|^variables$/.test(node.name) ? 'joint' : 'none')
    case 'select': {
      if (node.operand.k === 'ident' && node.operand.name === 'variables')
        if (!scope.has('variables')) return scope.get(`variables.${node.field}`) ?? 'joint'
      const use = findUse(node.operand, scope)
      if (use === 'pod' || use === 'spec')
        return node.test ? 'none' : findUseOfField(use, node.field)
      if (use !== 'images') return keep([use])
      return node.test ? 'none' : 'list'
    }
    case 'call':
      return findUseOfCall(node, scope)
    case 'fold':
      return findUseOfLoop(node, scope)
    default: {
      const use = keep(findUsesOfChildren(node, scope), 'list')
      if (use !== 'list') return use
      return node.k === 'list' ? 'lists' : 'joint'
    }
  }
}

function findUsesOfChildren(node: Node, scope: Scope): Use[] {
  return getChildren(node).map((child) => findUse(child, scope))
}

function findUseOfCall(node: CallNode, scope: Scope): Use {
  const uses = findUsesOfChildren(node, scope)
  if (areAll(uses, 'none')) return 'none'
  const [first, second] = uses
  switch (node.fn) {
    case '_[_]':
    case '_[?_]':
    case '_?._':
      if (first === 'pod' || first === 'spec') return findUseOfField(first, getText(node.args[1]))
      return first === 'images' && second === 'none' ? 'list' : 'joint'
    case '_+_':
      return keep(uses, 'list', 'lists', 'text')
    case 'orValue':
    case 'dyn':
      return keep(uses, 'list', 'pod', 'spec')
    case 'distinct':
    case 'sort':
      return keep(uses, 'list')
    case 'flatten':
      return uses.length === 1 && (first === 'lists' || first === 'list') ? 'list' : 'joint'
    case 'size':
      return first === 'list' ? 'size' : 'joint'
    case 'join':
      return first === 'list' && areAll(uses.slice(1), 'none') ? 'text' : 'joint'
    case 'string':
      return first === 'size' ? 'text' : 'joint'
    case '@in':
      if (first !== 'none') return 'joint'
      return second === 'images' ? 'none' : second === 'list' ? 'any' : 'joint'
    case '!_':
      return first === 'all' ? 'any' : first === 'any' ? 'all' : 'joint'
    case '_&&_':
      if (uses.includes('either') && uses.every((use) => use === 'none' || isOfAll(use)))
        return 'either'
      return uses.includes('none') ? keep(uses, 'all', 'any') : keep(uses, 'all')
    case '_||_':
      if (uses.every(isOfAll)) return 'either'
      return uses.includes('none') ? keep(uses, 'all', 'any', 'either') : keep(uses, 'any')
    case '_?_:_':
      return first === 'none'
        ? keep(uses, 'list', 'all', 'any', 'either', 'text', 'pod', 'spec')
        : 'joint'
    default:
      return findUseOfComparison(node, first)
  }
}

/** The comparisons that ask whether a list is empty, by their operator and right operand. */
const EMPTINESS_TESTS: Readonly<Record<string, Use>> = {
  'size _==_ 0': 'all',
  'size _<_ 1': 'all',
  'list _==_ []': 'all',
  'size _!=_ 0': 'any',
  'size _>_ 0': 'any',
  'size _>=_ 1': 'any',
  'list _!=_ []': 'any',
}

export function findUseOfComparison({ fn, args: [, right] }: CallNode, left: Use | undefined): Use {
  if (right?.k === 'list' && right.elements.length === 0)
    return EMPTINESS_TESTS[`${left} ${fn} []`] ?? 'joint'
  if (right?.k === 'const' && 'int' in right.value)
    return EMPTINESS_TESTS[`${left} ${fn} ${right.value.int}`] ?? 'joint'
  return 'joint'
}

function findUseOfLoop(node: FoldNode, outer: Scope): Use {
  const range = findUse(node.range, outer)
  const scope = new Map([...outer, ...listLoopVariables(node, range)])
  const shape = macroShape(node)
  if (shape === undefined || shape.kind === 'insert') {
    const bound = findUse(node.accuInit, outer)
    // `cel.bind` is a loop over nothing, whose accumulator is the bound name.
    if (node.range.k === 'list' && node.range.elements.length === 0)
      return findUse(node.result, new Map([...outer, [node.accuVar, bound]]))
    scope.set(node.accuVar, 'none')
    return keep([range, bound, findUse(node.step, scope), findUse(node.result, scope)])
  }
  const test = shape.predicate ? findUse(shape.predicate, scope) : 'none'
  const hasFixedLength = range === 'none' || range === 'images' || range === 'lists'
  if (!hasFixedLength && range !== 'list') return 'joint'
  if (shape.kind !== 'collect') {
    const use = shape.kind === 'all' ? 'all' : 'any'
    if (hasFixedLength) return keep([test], use)
    return test === 'none' ? use : 'joint'
  }
  const element = findUse(shape.element, scope)
  if (test !== 'none') return 'joint'
  if (element === 'none') return hasFixedLength ? 'none' : 'list'
  return element === 'list' && hasFixedLength ? 'lists' : 'joint'
}

function listLoopVariables({ iterVar, iterVar2 }: FoldNode, range: Use): [string, Use][] {
  if (iterVar2 === undefined) return [[iterVar, range === 'lists' ? 'list' : 'none']]
  // The position of an image depends on the images before it.
  return [
    [iterVar, range === 'list' ? 'joint' : 'none'],
    [iterVar2, range === 'lists' || range === 'images' ? 'list' : 'none'],
  ]
}
