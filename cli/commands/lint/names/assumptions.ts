import type { CallNode, FoldNode, Node } from '#shared/cel/ast.ts'
import { getChildren } from '#shared/cel/tree.ts'
import type { CheckedExpression } from '#shared/cel/types.ts'
import { findFieldReads } from '#shared/policy/analysis/field-reads.ts'
import { readSelection } from '../mistakes/mistake.ts'
import { isImageField, type Rule, readsImages, type Variables } from './rule.ts'

// A test of an image's name often matters only together with another, as in
// `c.image in allowed || !privileged`. No single Pod makes that so for every policy. So each test
// that reads no image is replaced by a name, which can be given either result.

/** Each result multiplies the evaluations. This many cover any two changes among eight tests. */
const MAX_ASSUMPTIONS = 40

/** The fields that are the same whenever an object of one kind is created. Their tests are evaluated. */
const GIVEN = /^(object\.(kind|apiVersion)|oldObject|operation|(request)?(sub)?(kind|resource))\b/i

/** A result for each test that was replaced, by its name. */
export type Assumption = Readonly<Record<string, boolean>>

/** The loop variables whose values may come from an image's name. */
type Scope = ReadonlySet<string>

/** Replaces the tests that read no image, and lists the results to assume for them. */
export function assumeOtherTests(written: Rule): { rule: Rule; assumptions: Assumption[] } {
  const replacer = new Replacer(written.variables)
  const expressions = written.expressions.map((each) => replacer.rewrite(each, true))
  const likely = Object.fromEntries(replacer.tests.values())
  const names = Object.keys(likely).slice(0, MAX_ASSUMPTIONS)
  const pairs = names.flatMap((name, at) => names.slice(0, at).map((other) => [name, other]))
  const changes = [[], ...names.map((name) => [name]), ...pairs].slice(0, MAX_ASSUMPTIONS)
  return {
    rule: { expressions, variables: replacer.reached },
    assumptions: changes.map((changed) => ({
      ...likely,
      ...Object.fromEntries(changed.map((name) => [name, !likely[name]])),
    })),
  }
}

class Replacer {
  /** Each distinct test's name, and the result with which it leaves the decision to its neighbour. */
  readonly tests = new Map<string, [name: string, likely: boolean]>()
  /** The variables that are still read, with their tests replaced. */
  readonly reached: Variables[number][] = []
  readonly #variables: Variables
  readonly #unread: Set<Variables[number]>
  readonly #ofImages: ReadonlySet<string>

  constructor(variables: Variables) {
    this.#variables = variables
    this.#unread = new Set(variables)
    const ofImages = variables.filter((each) =>
      readsImages({ expressions: [each.expression], variables }),
    )
    this.#ofImages = new Set(ofImages.map(({ name }) => name))
  }

  rewrite(expression: CheckedExpression, likely?: boolean): CheckedExpression {
    return { ...expression, ast: this.#visit(expression.ast, new Set(), likely) }
  }

  /** @param likely is set where the node has to be true or false */
  #visit(node: Node, scope: Scope, likely?: boolean): Node {
    if (likely !== undefined && this.#isOtherTest(node, scope)) return this.#replace(node, likely)
    this.#reach(getVariableName(node))
    const visit = (each: Node) => this.#visit(each, scope)
    switch (node.k) {
      case 'select':
        return { ...node, operand: visit(node.operand) }
      case 'call':
        return this.#visitCall(node, scope, likely)
      case 'list':
        return { ...node, elements: node.elements.map(visit) }
      case 'map':
        return {
          ...node,
          entries: node.entries.map((each) => ({
            ...each,
            key: visit(each.key),
            value: visit(each.value),
          })),
        }
      case 'fold': {
        const inner = this.#enter(node, scope)
        const [range, accuInit] = [visit(node.range), visit(node.accuInit)]
        const step = this.#visit(node.step, inner)
        return { ...node, range, accuInit, step, result: this.#visit(node.result, inner, likely) }
      }
      default:
        return node
    }
  }

  #visitCall(node: CallNode, scope: Scope, likely: boolean | undefined): Node {
    const results = this.#listLikely(node, scope, likely)
    const args = node.args.map((each, at) => this.#visit(each, scope, results[at]))
    return { ...node, args, ...(node.target && { target: this.#visit(node.target, scope) }) }
  }

  /** Lists the likely result of each operand that is a test. */
  #listLikely({ fn, args }: CallNode, scope: Scope, likely: boolean | undefined) {
    if (fn === '_&&_' || fn === '_||_') return args.map(() => fn === '_&&_')
    if (fn === '!_') return [!likely]
    if (fn !== '_?_:_') return []
    const [, ifTrue, ifFalse] = args.map((each) => this.#readsImage(each, scope))
    return [ifTrue || !ifFalse, likely, likely]
  }

  #isOtherTest(node: Node, scope: Scope): boolean {
    const isNegation = node.k === 'call' && node.fn === '!_'
    // A macro keeps its result so far in a variable that no expression can name.
    const isOfMacro = node.k === 'ident' && node.name.startsWith('@')
    if (node.k === 'const' || isNegation || isOfMacro || this.#readsImage(node, scope)) return false
    const reads = findFieldReads(node, this.#variables)
    return reads.length === 0 || !reads.every(({ path }) => GIVEN.test(path.join('.')))
  }

  #replace(node: Node, likely: boolean): Node {
    const key = JSON.stringify(node, (name, value) => (/^(id|pos)$/.test(name) ? undefined : value))
    const test = this.tests.get(key) ?? [`@assumed${this.tests.size}`, likely]
    this.tests.set(key, test)
    return { k: 'ident', id: node.id, pos: node.pos, name: test[0] }
  }

  #reach(name: string | undefined): void {
    for (const each of this.#unread) {
      if (each.name !== name) continue
      this.#unread.delete(each)
      this.reached.push({ name, expression: this.rewrite(each.expression) })
    }
  }

  #readsImage(node: Node, scope: Scope): boolean {
    if (isImageField(node)) return true
    const variable = getVariableName(node)
    if (variable !== undefined) return this.#ofImages.has(variable)
    // A name has no fields, so this is another field of a container, even of one chosen by its image.
    if (readSelection(node)?.operand.k === 'ident') return false
    if (node.k === 'ident') return scope.has(node.name)
    const inner = node.k === 'fold' ? this.#enter(node, scope) : scope
    return getChildren(node).some((each) => this.#readsImage(each, inner))
  }

  #enter({ range, iterVar, iterVar2, accuVar, accuInit }: FoldNode, scope: Scope): Scope {
    const items = this.#readsImage(range, scope) ? [iterVar, iterVar2 ?? iterVar] : []
    const bound = this.#readsImage(accuInit, scope) ? [accuVar] : []
    return new Set([...scope, ...items, ...bound])
  }
}

function getVariableName(node: Node): string | undefined {
  const selection = readSelection(node)
  const isVariable = selection?.operand.k === 'ident' && selection.operand.name === 'variables'
  return isVariable ? selection.key : undefined
}
