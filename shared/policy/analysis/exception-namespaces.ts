import { type RuleTarget, ruleMismatch } from '../../admission/rule.ts'
import type { Node } from '../../cel/ast.ts'
import { toChain } from '../../cel/chains.ts'
import { hasNames } from '../match.ts'
import type { CompiledException, CompiledPolicy, ResourceRule } from '../types.ts'

// What the text of an exception's conditions proves about where they hold. Only `&&` and `||` are
// followed, so no comparison is read inside a macro, whose variable could hide `request`.

type Conditions = Pick<CompiledException, 'matchConditions'>

/** A request about a Namespace has that Namespace's name here, although the object is cluster-scoped. */
const OF_REQUEST = 'request.namespace'

/**
 * The API server makes these equal to the request's namespace before admission. A cluster-scoped
 * object has none of them, whatever its manifest says.
 */
const OF_OBJECT = [
  'object.metadata.namespace',
  'oldObject.metadata.namespace',
  'namespaceObject.metadata.name',
]

const KIND = 'request.kind.kind'

/**
 * Returns the only namespaces in which the conditions can hold, or undefined if they do not plainly
 * say. An empty name stands for cluster-scoped objects.
 */
export function listNamedNamespaces(exception: Conditions): string[] | undefined {
  return listPossibleValues(exception, [OF_REQUEST, ...OF_OBJECT])
}

/** True if the conditions plainly hold for no request about a Namespace. */
export function excludesNamespaceObjects(exception: Conditions): boolean {
  return (
    listPossibleValues(exception, OF_OBJECT)?.includes('') === false ||
    listPossibleValues(exception, [KIND])?.includes('Namespace') === false ||
    exception.matchConditions.some(({ expression }) => saysNoNamespace(expression.ast))
  )
}

const NAMESPACE_REQUESTS = ['', 'status', 'finalize'].flatMap((subresource) =>
  ['CREATE', 'UPDATE', 'DELETE'].map(
    (operation): RuleTarget => ({
      group: '',
      version: 'v1',
      resource: 'namespaces',
      subresource,
      operation,
      isNamespaced: false,
    }),
  ),
)

/** True if the policy's rules match some request about a Namespace. */
export function matchesNamespaceObjects({ matchConstraints }: CompiledPolicy): boolean {
  return NAMESPACE_REQUESTS.some((target) => {
    const matches = (rule: ResourceRule) => ruleMismatch(rule, target) === undefined
    return (
      matchConstraints.resourceRules.some(matches) &&
      !matchConstraints.excludeResourceRules.some((rule) => matches(rule) && !hasNames(rule))
    )
  })
}

/** The values that the fields can have while all conditions hold. Undefined stands for any. */
function listPossibleValues({ matchConditions }: Conditions, fields: readonly string[]) {
  return intersect(matchConditions.map(({ expression }) => readValues(expression.ast, fields)))
}

function readValues(node: Node, fields: readonly string[]): string[] | undefined {
  if (node.k !== 'call') return undefined
  if (node.fn === '_&&_') return intersect(node.args.map((each) => readValues(each, fields)))
  if (node.fn === '_||_') return unite(node.args.map((each) => readValues(each, fields)))
  const [left, right] = node.args
  if (left === undefined || right === undefined) return undefined
  const isField = (side: Node) => fields.includes(readPath(withoutEmptyDefault(side)) ?? '')
  if (node.fn === '_==_' && isField(right)) return readText(left)
  if (!isField(left)) return undefined
  if (node.fn === '_==_') return readText(right)
  return node.fn === '@in' && right.k === 'list' ? unite(right.elements.map(readText)) : undefined
}

function saysNoNamespace(node: Node): boolean {
  if (node.k !== 'call') return false
  if (node.fn === '_&&_') return node.args.some(saysNoNamespace)
  const [left, right] = node.args
  return node.fn === '_!=_' && readPath(left) === KIND && readText(right)?.[0] === 'Namespace'
}

/** Any other default would give cluster-scoped objects a namespace. */
function withoutEmptyDefault(node: Node): Node | undefined {
  const hasEmptyDefault =
    node.k === 'call' && node.fn === 'orValue' && readText(node.args[0])?.[0] === ''
  return hasEmptyDefault ? node.target : node
}

/** Returns `a.b.c` for that selection, also if it is written with `.?` or `["b"]`. */
function readPath(node: Node | undefined): string | undefined {
  const chain = node && toChain(node)
  if (chain === undefined || chain.test) return undefined
  const keys = chain.steps.map(({ key }) => key)
  // A quoted field may have a dot, and would then read like two fields.
  const isPlain = keys.every((key) => key?.includes('.') === false)
  return isPlain ? [chain.root, ...keys].join('.') : undefined
}

function readText(node: Node | undefined): [string] | undefined {
  return node?.k === 'const' && 'string' in node.value ? [node.value.string] : undefined
}

function intersect(lists: readonly (string[] | undefined)[]): string[] | undefined {
  const [first, ...others] = lists.filter((each) => each !== undefined)
  return first?.filter((value) => others.every((each) => each.includes(value)))
}

function unite(lists: readonly (string[] | undefined)[]): string[] | undefined {
  return lists.every((each) => each !== undefined) ? [...new Set(lists.flat())] : undefined
}
