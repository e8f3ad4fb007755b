import type { Node } from '../../../../cel/ast.ts'
import { findAllChains } from '../../../../cel/chains.ts'
import { getChildren, walk } from '../../../../cel/tree.ts'
import type { CheckedExpression } from '../../../../cel/types.ts'
import { CEL_MAX_EXPRESSION_CHARS } from '../../../../limits/cel.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { splitOffExcuses } from '../../../migrated-excuses.ts'
import {
  describeOwnedRequests,
  findDifferences,
  mayGivePart,
  type Requests,
} from '../../differences/find.ts'
import { applyEdit, type Edit, orderEdits, rewriteEqualities } from '../../differences/rewrite.ts'
import { findPlainOrValue } from '../../or-value.ts'
import * as causes from './causes.ts'
import { and, bind, compact, or, TRUE } from './text.ts'

/** The names that a copied expression reads, which its own loops must not hide. */
const RESERVED = /^(object|oldObject|request|variables|variables_.*)$/

/**
 * Writes CEL that is true if the policy admits a request that its rules match and no exception
 * skips. It ends in an error only where the functions deny. Throws `NotCopied`.
 */
export function copyValidations(policy: CompiledPolicy, split = splitOffExcuses): string {
  const requests = describeOwnedRequests(policy.variables)
  const variables = new Variables(policy, requests)
  const conditions = policy.matchConditions.map(({ expression }, at) => {
    const text = variables.copy(expression, `spec.matchConditions[${at}].expression`)
    if (expression.type === 'bool') return text
    return mayGivePart(expression.ast, requests) ? `(true == ${text})` : `(${text} == true)`
  })
  const validations = split(policy).map(({ excuses, expression }, at) => ({
    excuses: excuses.map((each) => variables.copy(each, `spec.validations[${at}].expression`)),
    bindings: variables.bindNeeded(expression),
    text: variables.copy(expression, `spec.validations[${at}].expression`),
  }))
  // An audit annotation's value does not affect the verdict. But the functions deny if it ends in
  // an error, or is neither a string nor null.
  const annotations = policy.auditAnnotations
    .map(({ valueExpression }, at) => ({ valueExpression, at }))
    .filter(({ valueExpression: { ast, type } }) => ast.k !== 'const' || type !== 'string')
    .map(({ valueExpression, at }) => {
      const value = variables.copy(valueExpression, `spec.auditAnnotations[${at}].valueExpression`)
      return bind('value', `dyn(${value})`, 'value == null || type(value) == string')
    })
  const passes = validations.reduceRight(
    (later, { excuses, bindings, text }) =>
      or(
        ...excuses,
        bindings.reduceRight((body, [name, value]) => bind(name, value, body), and(text, later)),
      ),
    and(...annotations),
  )
  return conditions.length === 0 ? passes : `(${and(...conditions)} ? ${passes} : ${TRUE})`
}

/**
 * Translates a policy's variables. The functions evaluate a variable lazily, but `bind` evaluates
 * it at once, which could raise an error that the functions never see. So a variable is inlined
 * until the first validation that would certainly end in its error anyway, and is bound from there
 * on.
 */
class Variables {
  readonly #policy: CompiledPolicy
  readonly #requests: Requests
  readonly #needs = new Map<string, string[]>()
  readonly #bound = new Set<string>()
  readonly #texts = new Map<string, string>()

  constructor(policy: CompiledPolicy, requests: Requests) {
    this.#policy = policy
    this.#requests = requests
    for (const { name, expression } of policy.variables)
      this.#needs.set(name, listNeeded(expression.ast, this.#needs))
  }

  /** The names and values to bind before this validation, beside those that are bound already. */
  bindNeeded({ ast }: CheckedExpression): [name: string, value: string][] {
    const needed = listNeeded(ast, this.#needs).filter((name) => !this.#bound.has(name))
    return this.#policy.variables
      .filter(({ name }) => needed.includes(name))
      .map(({ name }) => {
        const value = this.#read(name, 'spec.variables')
        this.#bound.add(name)
        this.#texts.clear()
        return [`variables_${name}`, value]
      })
  }

  /** Returns the expression in parentheses, rewritten so that the API server can evaluate it. */
  copy(expression: CheckedExpression, path: string): string {
    const { source, ast } = expression
    checkExpression(expression, path, this.#policy)
    const differences = findDifferences(ast, this.#requests)
    const lasting = differences.find(({ kind }) => kind !== 'equality')
    if (lasting) throw causes.dependsOnVersion(lasting, path)
    const ofVariables = findAllChains(ast, 'variables').map(({ steps: [first, second], test }) => {
      if (first?.key === undefined || first.optional || (test && second === undefined))
        throw causes.readsVariablesWhole(path)
      return { pos: first.pos, text: this.#read(first.key, path) }
    })
    // `request.object` and `request.oldObject` exist only in Kyverno, so the prefix is dropped.
    const ofRequest = findAllChains(ast, 'request').flatMap(({ steps: [first, second], test }) => {
      const isObject = first?.key === 'object' || first?.key === 'oldObject'
      return isObject && !first.optional && (second || !test)
        ? [{ pos: first.pos, text: String(first.key) }]
        : []
    })
    const edits = orderEdits([
      ...ofVariables,
      ...ofRequest,
      ...rewriteFlatten(expression),
      ...rewriteEqualities(source, differences),
    ])
    let text = source
    for (const edit of edits) {
      text = applyEdit(text, edit)
      // Variables that read each other can double the text with each step.
      if (text.length > 2 * CEL_MAX_EXPRESSION_CHARS) throw causes.isTooLarge()
    }
    return `(${compact(text)})`
  }

  #read(name: string, path: string): string {
    if (this.#bound.has(name)) return `variables_${name}`
    const { variables } = this.#policy
    const at = variables.findIndex((each) => each.name === name)
    const variable = variables[at]
    if (variable === undefined) throw causes.readsVariablesWhole(path)
    const text =
      this.#texts.get(name) ?? this.copy(variable.expression, `spec.variables[${at}].expression`)
    this.#texts.set(name, text)
    return text
  }
}

/**
 * Policies that `migrate` of 0.5.0 wrote have `[value].flatten()` for a value that may be a list,
 * and the API server accepts `flatten` only from Kubernetes 1.35 on.
 */
function rewriteFlatten({ ast, source }: CheckedExpression): Edit[] {
  const edits = new Map<number, Edit[]>()
  walk(ast, (node) => {
    if (node.k !== 'call' || node.fn !== 'flatten' || node.target?.k !== 'list') return
    const { elements, optional, pos } = node.target
    const end: Edit['pos'] = [pos[1] - 1, node.pos[1]]
    if (elements.length !== 1 || optional || compact(source.slice(...end)) !== '].flatten()') return
    edits.set(pos[0], [
      { pos: [pos[0], pos[0] + 1], text: '[dyn(' },
      { pos: end, text: ')].map(one, type(one) == type([]) ? one : [one])[0]' },
    ])
  })
  return [...edits.values()].flat()
}

function checkExpression(
  { ast, needs }: CheckedExpression,
  path: string,
  { variables }: CompiledPolicy,
): void {
  const need = needs.find((each) => each !== 'regex')
  if (need !== undefined) throw causes.readsOutside(need, path)
  if (findAllChains(ast, 'exceptions').length > 0) throw causes.readsExceptions(path)
  if (findPlainOrValue(ast, variables)) throw causes.hasPlainOrValue(path)
  walk(ast, (node) => {
    const names = node.k === 'fold' ? [node.iterVar, node.iterVar2 ?? '', node.accuVar] : []
    const hidden = names.find((name) => RESERVED.test(name))
    if (hidden !== undefined) throw causes.hidesName(hidden, path)
  })
}

type Needs = ReadonlyMap<string, readonly string[]>

/** These calls may have a result although an operand after the first ends in an error. */
const LAZY = ['or', 'orValue', '_[_]', '_[?_]', '_?._']

/** Lists the variables for which an error certainly makes this expression end in an error too. */
function listNeeded(node: Node, needs: Needs): string[] {
  const ofChild = (child: Node) => listNeeded(child, needs)
  if (node.k === 'select' && node.operand.k === 'ident' && node.operand.name === 'variables')
    return [node.field, ...(needs.get(node.field) ?? [])]
  if (node.k === 'fold') return ofChild(node.range)
  const [first = [], ...others] = getChildren(node).map(ofChild)
  const fn = node.k === 'call' ? node.fn : ''
  if (fn === '_&&_' || fn === '_||_') return intersect([first, ...others])
  if (fn === '_?_:_') return [...first, ...intersect(others)]
  return LAZY.includes(fn) ? first : [...new Set([first, ...others].flat())]
}

function intersect([first = [], ...others]: readonly string[][]): string[] {
  return first.filter((name) => others.every((each) => each.includes(name)))
}
