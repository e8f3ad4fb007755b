import { CONTAINER_LISTS } from '../../admission/workloads.ts'
import type { CallNode, Node } from '../../cel/ast.ts'
import { getChildren, getFirstPart, getText } from '../../cel/tree.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import {
  ANY,
  descend,
  type FieldRead,
  type Origin,
  Reader,
  type Scope,
  startsWith,
} from '../field-reads.ts'
import type { CompiledPolicy } from '../types.ts'
import {
  isHost,
  isRepositoryPart,
  isRepositoryPattern,
  isRepositoryPrefix,
} from './repository-texts.ts'

type Path = readonly string[]

/**
 * False only if the expression certainly gives the same whatever tags and digests the images have.
 * It may test their registries and repositories, compare them with those of `oldObject`, and return
 * their names as they are. What it or one of `extractors` returns counts as the name of an image too.
 */
export function mayTestTagOrDigest(
  expression: CheckedExpression,
  variables: CompiledPolicy['variables'] = [],
  extractors: CompiledPolicy['images'] = [],
): boolean {
  const lists = [expression, ...extractors.map((each) => each.expression)]
  const returned = lists.flatMap((each) =>
    each.type === 'bool' ? [] : new NameReader(variables, NAME_PATHS).listReturned(each.ast),
  )
  const reader = new NameReader(variables, [...NAME_PATHS, ...returned.flatMap(inBothObjects)])
  reader.listReturned(expression.ast)
  return [...reader.reads.values()].some((read) => reader.isAboutName(read))
}

const POD_SPECS = [
  'spec',
  'template.spec',
  'spec.template.spec',
  'spec.jobTemplate.spec.template.spec',
]

/** Where a Pod or a workload names its images, and the variable `images` of an image policy. */
const NAME_PATHS: readonly Path[] = POD_SPECS.flatMap((spec) =>
  [...CONTAINER_LISTS.map((list) => `${list}.*.image`), 'volumes.*.image.reference'].flatMap(
    (field) => inBothObjects(`object.${spec}.${field}`.split('.')),
  ),
).concat([['images', ANY, ANY]])

function inBothObjects(path: Path): Path[] {
  const [root, ...rest] = path
  return root === 'object' || root === 'oldObject'
    ? [
        ['object', ...rest],
        ['oldObject', ...rest],
      ]
    : [path]
}

/** The path of a literal text is this mark and the text. That of a computed value is `@` and its node's id. */
const LITERAL = '"'

const TEXT_TESTS = new Map([
  ['startsWith', isRepositoryPrefix],
  ['contains', isRepositoryPart],
  ['matches', isRepositoryPattern],
])

/** Records no use of a name that leaves its tag and digest alone. Literals and computed values have origins too. */
class NameReader extends Reader {
  readonly #names: readonly Path[]

  constructor(variables: CompiledPolicy['variables'], names: readonly Path[]) {
    super(variables)
    this.#names = names
  }

  /** Visits an expression, and returns where the items of its list come from. Their order does not matter. */
  listReturned(ast: Node): Path[] {
    if (isCall(ast, 'distinct', 'sort') && ast.target) return this.listReturned(ast.target)
    return descend(this.visit(ast, new Map(), 0), ANY)
      .map(({ path }) => path)
      .filter((path) => !path[0]?.startsWith(LITERAL))
  }

  isAboutName({ path, use }: FieldRead): boolean {
    if (use === 'value') return this.#holdsName(path)
    if (use === 'size') return this.#isName(path)
    // The reader takes `'app:1' in list` for the test of a key.
    return this.#isName(path) && /[:@]/.test(path.at(-1) ?? '')
  }

  override visit(node: Node, scope: Scope, sign: number): readonly Origin[] {
    const text = getText(node)
    if (text !== undefined) return [at(LITERAL + text)]
    const known = node.k === 'call' ? this.#visitCall(node, scope) : undefined
    const origins = known ?? super.visit(node, scope, sign)
    if (origins.length > 0) return origins
    if (node.k === 'ident' && !scope.has(node.name)) return [at(node.name.replace(/^\./, ''))]
    return getChildren(node).length > 0 ? [at(`@${node.id}`)] : []
  }

  /** Undefined for a call that needs no knowledge of names. Each operand is visited once. */
  #visitCall(node: CallNode, scope: Scope): readonly Origin[] | undefined {
    const visit = (operand: Node | undefined) => (operand ? this.visit(operand, scope, 0) : [])
    const [first, second] = getChildren(node)
    const untagged = getFirstPart(getFirstPart(node, ':'), '@')
    if (untagged || isCall(node, 'registry', 'repository', 'isImage'))
      return this.record(visit(untagged ?? first), 'presence')
    if (isCall(node, 'image', 'parseImageReference', 'lowerAscii', 'string')) return visit(first)
    if (isCall(node, 'first', 'last')) return descend(visit(first), ANY)
    if (isCall(node, '_[_]') && second?.k === 'ident') {
      // The reader takes the keys of a loop over a map for its values.
      const [values, keys] = [descend(visit(first), ANY), visit(second)]
      if (JSON.stringify(keys) !== JSON.stringify(values)) this.record(keys, 'value')
      return values
    }
    if (isCall(node, '_==_', '_!=_') || (node.fn === '@in' && getText(first) === undefined))
      return this.#compare(node, visit)
    const isHarmless = TEXT_TESTS.get(node.fn)
    if (isHarmless) {
      const [tested, texts] = [visit(first), visit(second)]
      return this.record(areLiterals(texts, isHarmless) ? [] : [...tested, ...texts], 'value')
    }
    if (!isCall(node, '_+_', 'reverse', 'slice')) return undefined
    const operands = getChildren(node).flatMap(visit)
    const isText =
      node.overloads?.join() === 'add_string' ||
      operands.some((each) => each.lists === 0 && (isLiteral(each) || this.#isName(each.path)))
    if (!isText) return operands
    this.record(operands, 'value')
    // Whatever stands before a slash is no tag. The bar keeps this text from passing as a pattern.
    return getText(second)?.endsWith('/') ? [at(`${LITERAL}|/`)] : []
  }

  #compare(node: CallNode, visit: (operand: Node | undefined) => readonly Origin[]): Origin[] {
    const hosts = node.args.map((each) => getFirstPart(each, '/'))
    const [left = [], stored = []] = node.args.map((each, index) => visit(hosts[index] ?? each))
    const right = node.fn === '@in' ? descend(stored, ANY) : stored
    const isHarmless = (other: readonly Origin[], index: number) =>
      areLiterals(other, (text) => text === '' || (hosts[index] !== undefined && isHost(text)))
    const isUpdate = !hosts.some(Boolean) && this.#isUpdate(left, right)
    if (isUpdate || isHarmless(right, 0) || isHarmless(left, 1)) return []
    return this.record([...left, ...right], 'value')
  }

  /** True if one side is from `object`, and the other has the same fields or other images of `oldObject`. */
  #isUpdate(...sides: [readonly Origin[], readonly Origin[]]): boolean {
    const [left = [], right = []] = sides.map((side) =>
      side.filter(({ path }) => path[0] !== LITERAL).map(({ path }) => path),
    )
    const field = (path: Path) => path.slice(1).join('.')
    const isFrom = (root: string, own: Path[], other: Path[]) =>
      own.every(
        (path) =>
          path[0] === root && (this.#holdsName(path) || other.map(field).includes(field(path))),
      )
    const goes = (from: Path[], to: Path[]) =>
      isFrom('oldObject', from, to) && isFrom('object', to, from)
    return goes(left, right) || goes(right, left)
  }

  #isName(path: Path): boolean {
    return this.#names.some((name) => startsWith(path, name))
  }

  #holdsName(path: Path): boolean {
    return this.#isName(path) || this.#names.some((name) => startsWith(name, path))
  }
}

function at(root: string): Origin {
  return { path: [root], lists: 0 }
}

function isLiteral({ path }: Origin): boolean {
  return path[0]?.startsWith(LITERAL) === true
}

/** Also true without any origin, which is the case for null, a number and an empty list. */
function areLiterals(origins: readonly Origin[], test: (text: string) => boolean): boolean {
  return origins.every((each) => isLiteral(each) && test(each.path[0]?.slice(1) ?? ''))
}

function isCall<Name extends string>(
  node: Node | undefined,
  ...names: Name[]
): node is CallNode & { fn: Name } {
  return node?.k === 'call' && names.some((name) => name === node.fn)
}
