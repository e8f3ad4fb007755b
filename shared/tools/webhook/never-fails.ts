import type { Node } from '../../cel/ast.ts'

/** Fields of `request` that are always present. The API server omits others when they are empty. */
const ALWAYS: ReadonlySet<string> = new Set([
  'request.operation',
  'request.userInfo.username',
  ...['kind', 'requestKind'].flatMap((kind) =>
    ['group', 'version', 'kind'].map((part) => `request.${kind}.${part}`),
  ),
  ...['resource', 'requestResource'].flatMap((resource) =>
    ['group', 'version', 'resource'].map((part) => `request.${resource}.${part}`),
  ),
])

/** Functions that cannot fail on well-typed arguments. */
const TOTAL: ReadonlySet<string> = new Set([
  '_&&_',
  '_||_',
  '!_',
  '_?_:_',
  '_==_',
  '_!=_',
  '@in',
  'startsWith',
  'endsWith',
  'contains',
])

/**
 * True if a checked expression provably evaluates without error for every request. Few do, because
 * objects may lack any field.
 */
export function neverFails(node: Node): boolean {
  switch (node.k) {
    case 'const':
      return true
    case 'list':
      return node.optional === undefined && node.elements.every(neverFails)
    case 'select':
      return node.test ? getPath(node.operand) === 'request' : ALWAYS.has(getPath(node) ?? '')
    case 'call': {
      const { fn, target, args } = node
      if (fn === 'orValue' && target && isOfUser(target)) return args.every(neverFails)
      return TOTAL.has(fn) && [...(target ? [target] : []), ...args].every(neverFails)
    }
    default:
      return false
  }
}

/** True for `request.userInfo.?groups` and the like. Every request has a `userInfo`. */
function isOfUser(node: Node): boolean {
  const [operand] = node.k === 'call' && node.fn === '_?._' ? node.args : []
  return operand !== undefined && getPath(operand) === 'request.userInfo'
}

/** The dotted path of a field selection, such as `request.userInfo.username`, or undefined. */
export function getPath(node: Node): string | undefined {
  if (node.k === 'ident') return node.name
  if (node.k !== 'select' || node.test) return undefined
  const path = getPath(node.operand)
  return path === undefined ? undefined : `${path}.${node.field}`
}
