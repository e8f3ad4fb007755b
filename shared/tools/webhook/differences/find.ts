import type { CallNode, FoldNode, Node } from '../../../cel/ast.ts'
import { listNamedResources } from '../../../policy/analysis/resource-rules.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { compareShapes } from './equality.ts'
import { declareNames, inferShape, type Names } from './infer.ts'
import { dropUnknown, getItems, NOTHING, type Shape, unwrap } from './shapes.ts'

// Some expressions have another result in some versions of Kubernetes than in the functions. A
// cluster may be newer than its config says, and a patch release may undo such a change, so these
// are found whatever version is stated.

/** What an expression does, what a version makes of that, and how to write it instead. */
export const DIFFERENCES = {
  equality: {
    does: 'uses == on a map or list and a value that may be of another type',
    effect: 'is an error in Kubernetes 1.37',
    fix: 'write !(a != b) for a == b',
  },
  comparison: {
    does: 'compares whole objects or lists of them',
    effect: 'can have another result in Kubernetes 1.37',
    fix: 'compare their strings and numbers one by one',
  },
  key: {
    does: 'looks up a key that may not be a string',
    effect: 'is an error in Kubernetes 1.37',
    fix: 'convert the key with string()',
  },
  index: {
    does: 'uses an index that may not be an int',
    effect: 'is an error in Kubernetes 1.37',
    fix: 'convert the index with int()',
  },
  zero: {
    does: 'calls optional.ofNonZeroValue on a map or list',
    effect: 'keeps an empty one in Kubernetes 1.37',
    fix: 'test its size() instead',
  },
  optional: {
    does: 'calls or or orValue on a value that may not be optional',
    effect: 'is an error from Kubernetes 1.37 on',
    fix: 'select the field with .? before that call',
  },
  range: {
    does: 'calls lists.range with a number that may be negative',
    effect: 'is an error from Kubernetes 1.37 on',
    fix: 'give it a size() or a constant, and filter its result',
  },
  format: {
    does: 'may format a number with %e',
    effect: 'gives another text from Kubernetes 1.33 on',
    fix: 'use a constant format with %f',
  },
  loop: {
    does: 'loops over a value that may be an empty string',
    effect: 'is no longer an error from Kubernetes 1.38 on',
    fix: "write [] or {} for ''",
  },
  nan: {
    does: 'orders a number that double() reads from a string',
    effect: "is no longer an error for 'NaN' from Kubernetes 1.38 on",
    fix: 'read the number with int() or quantity()',
  },
} as const

export interface Difference {
  kind: keyof typeof DIFFERENCES
  node: Node
}

/** What is known about the requests for which an expression is evaluated. */
export interface Requests {
  names: Names
  /** A field that the built-in types lack may be a list, map or struct of a newer Kubernetes. */
  suspectsUnknown: boolean
}

const OWNED_TYPES = ['core/v1.Pod', 'apps/v1.ReplicaSet', 'batch/v1.Job']

/** The requests for which a copied validation or exception is evaluated. */
export function describeOwnedRequests(variables: CompiledPolicy['variables'] = []): Requests {
  return { names: declareNames(OWNED_TYPES, variables), suspectsUnknown: true }
}

/**
 * The requests for which a policy's match conditions are evaluated. Unknown fields are usually those
 * of custom resources, which the API server does not read by reflection.
 */
export function describeMatchedRequests({ matchConstraints }: CompiledPolicy): Requests {
  const resources = matchConstraints.resourceRules.flatMap(({ apiGroups, resources }) =>
    resources.flatMap((entry) => listNamedResources(apiGroups, entry)),
  )
  const typeNames = [...new Set(resources.map(({ typeName }) => typeName))]
  return { names: declareNames(typeNames, []), suspectsUnknown: false }
}

/** Lists the places in an expression whose result may depend on the version of Kubernetes. */
export function findDifferences(ast: Node, { names, suspectsUnknown }: Requests): Difference[] {
  const found: Difference[] = []
  inferShape(ast, names, (node, all) => {
    const operands = suspectsUnknown || isAlternative(node) ? all : all.map(dropUnknown)
    const kind = node.k === 'fold' ? checkLoop(operands) : checkCall(node, operands)
    if (kind) found.push({ kind, node })
  })
  return found
}

/** True if the expression may give a list, map or struct of the request. */
export function mayGivePart(ast: Node, { names }: Requests): boolean {
  return inferShape(ast, names, () => {}).parts.length > 0
}

type Found = Difference['kind'] | false

function isAlternative(node: CallNode | FoldNode): boolean {
  return node.k === 'call' && (node.fn === 'or' || node.fn === 'orValue')
}

function checkLoop([range = NOTHING]: readonly Shape[]): Found {
  return range.texts.includes('') && 'loop'
}

function checkCall(node: CallNode, operands: readonly Shape[]): Found {
  const [first = NOTHING, second = NOTHING] = operands
  switch (node.fn) {
    case '_==_':
    case '_!=_': {
      const equality = compareShapes(first, second)
      if (equality === 'differs') return 'comparison'
      return equality === 'fails' && node.fn === '_==_' && 'equality'
    }
    case '@in':
      return checkSearch(first, getItems(second)) || checkKey(second, first)
    case 'indexOf':
    case 'lastIndexOf':
      return checkSearch(second, getItems(first))
    case 'includes':
      return checkSearch(second, getItems(first)) || checkSearch(second, first)
    case 'distinct':
      return checkSearch(getItems(first), getItems(first))
    case 'sets.contains':
    case 'sets.equivalent':
    case 'sets.intersects':
      return checkSearch(getItems(first), getItems(second))
    case '_[_]':
    case '_[?_]': {
      // Without an optional, a key that is not a string is an error in every version.
      const isOptional = node.fn === '_[?_]' || first.kinds.includes('optional')
      return checkIndex(unwrap(first), second) || (isOptional && checkKey(unwrap(first), second))
    }
    case 'optional.ofNonZeroValue':
      return first.parts.length > 0 && 'zero'
    case 'or':
    case 'orValue': {
      const { kinds, texts, parts } = first
      const isPlain = texts.length + parts.length > 0 || kinds.some((kind) => kind !== 'optional')
      return isPlain && 'optional'
    }
    case 'lists.range':
      return !isNeverNegative(node.args[0]) && 'range'
    case 'format': {
      const mayHaveE = first.kinds.length > 0 || first.texts.some((text) => /%[.\d]*e/.test(text))
      return mayHaveE && 'format'
    }
    default:
      return /^_[<>]=?_$/.test(node.fn) && operands.some((o) => o.kinds.includes('nan')) && 'nan'
  }
}

/** Whether the item or the wanted value is the left operand depends on who has built the list. */
function checkSearch(wanted: Shape, items: Shape): Found {
  const results = [compareShapes(wanted, items), compareShapes(items, wanted)]
  return results.includes('differs') && 'comparison'
}

function checkKey({ parts }: Shape, key: Shape): Found {
  const isString = key.parts.length === 0 && key.kinds.every((kind) => kind === 'string')
  return !isString && parts.some(({ type }) => type?.form !== 'list') && 'key'
}

function checkIndex({ parts }: Shape, index: Shape): Found {
  const isList = parts.some(({ type }) => type === undefined || type.form === 'list')
  return isList && index.kinds.includes('fraction') && 'index'
}

function isNeverNegative(node: Node | undefined): boolean {
  if (node?.k === 'const') return 'int' in node.value && !node.value.int.startsWith('-')
  if (node?.k !== 'call') return false
  return node.fn === 'size' || (node.fn === '_+_' && node.args.every(isNeverNegative))
}
