import type { CallNode, FoldNode, IdentNode, Node, SelectNode } from '../../../cel/ast.ts'
import { macroShape } from '../../../cel/macro-shape.ts'
import type { Program } from '../../../cel/run/program.ts'
import { unescapeName } from '../../../cel/run/variables.ts'
import { getChildren } from '../../../cel/tree.ts'

/** What a term depends on besides literals and the object's kind, as bits. */
export const READS = { fields: 1, params: 2, request: 4, authorizer: 8 } as const

/** A planned expression of any kind of policy. */
export interface PolicyExpression {
  program: Pick<Program, 'checked'> | { error: string }
}

type PolicyVariables = ReadonlyMap<string, PolicyExpression>

/** A subexpression that can be evaluated on its own. */
export interface Term {
  node: Node
  form: TermForm
  operands: readonly Term[]
  reads: number
  /** Planned when its value is first needed. */
  program: Program | undefined
}

/** A macro. `key` and `item` are the names of its variables; only two-variable forms have a key. */
export interface LoopForm {
  type: 'all' | 'exists' | 'one' | 'collect'
  range: Term
  key: string | undefined
  item: string
  predicate: Term | undefined
  element: Term | undefined
}

export type TermForm =
  | LoopForm
  | { type: 'object' | 'list' | 'and' | 'or' | 'other' }
  | { type: 'local'; name: string }
  | { type: 'bind'; name: string; value: Term; body: Term }
  | { type: 'select' | 'has'; of: Term; key: string }
  | { type: 'variable' | 'not' | 'same' | 'hasValue' | 'size' | 'flatten'; of: Term }
  | { type: 'index' | 'fallback' | 'add' | 'in'; left: Term; right: Term }
  | { type: 'compare'; operator: string; left: Term; right: Term }
  | { type: 'choice'; condition: Term; ifTrue: Term; ifFalse: Term }

const UNARY_FORMS = new Map<string, 'not' | 'same' | 'hasValue' | 'size' | 'flatten'>([
  ['!_', 'not'],
  ['dyn', 'same'],
  ['value', 'same'],
  ['optional.of', 'same'],
  ['hasValue', 'hasValue'],
  ['size', 'size'],
  ['flatten', 'flatten'],
])
const BINARY_FORMS = new Map<string, 'index' | 'fallback' | 'add' | 'in'>([
  ['_[_]', 'index'],
  ['_[?_]', 'index'],
  ['_?._', 'index'],
  ['or', 'fallback'],
  ['orValue', 'fallback'],
  ['_+_', 'add'],
  ['@in', 'in'],
])
const COMPARISONS = new Set(['_==_', '_!=_', '_<_', '_<=_', '_>_', '_>=_'])
const OTHER = { type: 'other' } as const

type Scope = ReadonlyMap<string, { name: string; reads: number }>

/**
 * The terms of one policy. Loop variables get names that are unique in the policy, so one activation
 * holds them all and none hides `object` or is taken for a type.
 */
export class PolicyTerms {
  readonly #variables: PolicyVariables
  readonly #known = new Map<PolicyExpression, Term | undefined>()
  #locals = 0

  constructor(variables: PolicyVariables) {
    this.#variables = variables
  }

  /** Undefined for an expression that does not compile, and for a variable within itself. */
  of(expression: PolicyExpression | undefined): Term | undefined {
    if (expression === undefined || 'error' in expression.program) return undefined
    if (!this.#known.has(expression)) {
      this.#known.set(expression, undefined)
      const copy: Node = JSON.parse(JSON.stringify(expression.program.checked.ast))
      this.#known.set(expression, this.#term(copy, new Map()))
    }
    return this.#known.get(expression)
  }

  #term(node: Node, scope: Scope): Term {
    if (node.k === 'ident') return identTerm(node, scope)
    if (node.k === 'select') return this.#select(node, this.#term(node.operand, scope))
    if (node.k === 'fold') return this.#fold(node, scope)
    const operands = getChildren(node).map((child) => this.#term(child, scope))
    if (node.k === 'call') return callTerm(node, operands)
    return getTerm(node, node.k === 'list' && !node.optional ? { type: 'list' } : OTHER, operands)
  }

  #select(node: SelectNode, of: Term): Term {
    const { field: key, test } = node
    if (of.form.type === 'object' && (key === 'kind' || key === 'apiVersion')) {
      return getTerm(node, OTHER, [])
    }
    const isVariable = of.node.k === 'ident' && of.node.name === 'variables'
    const body = isVariable && this.of(this.#variables.get(unescapeName(key)))
    if (body) return getTerm(node, test ? OTHER : { type: 'variable', of: body }, [body])
    return getTerm(node, { type: test ? 'has' : 'select', of, key }, [of])
  }

  #fold(node: FoldNode, outer: Scope): Term {
    const isBinding = node.condition.k === 'const' && node.step.k === 'ident'
    const source = this.#term(isBinding ? node.accuInit : node.range, outer)
    const scope = new Map(outer)
    const declare = (written: string) => {
      const name = `#${this.#locals++}`
      scope.set(written, { name, reads: source.reads })
      return name
    }
    if (!isBinding) {
      node.iterVar = declare(node.iterVar)
      if (node.iterVar2 !== undefined) node.iterVar2 = declare(node.iterVar2)
      return this.#loop(node, source, scope)
    }
    node.accuVar = declare(node.accuVar)
    const body = this.#term(node.result, scope)
    return getTerm(node, { type: 'bind', name: node.accuVar, value: source, body }, [source, body])
  }

  #loop(node: FoldNode, range: Term, scope: Scope): Term {
    const shape = macroShape(node) ?? countingShape(node)
    if (shape === undefined || shape.kind === 'insert') {
      return getTerm(node, OTHER, [range], this.#term(node.step, scope).reads)
    }
    const predicate = shape.predicate && this.#term(shape.predicate, scope)
    const element = shape.kind === 'collect' ? this.#term(shape.element, scope) : undefined
    const key = node.iterVar2 && node.iterVar
    const item = node.iterVar2 ?? node.iterVar
    const form = { type: shape.kind, range, key, item, predicate, element }
    return getTerm(node, form, [range], (predicate?.reads ?? 0) | (element?.reads ?? 0))
  }
}

/** `exists_one`, the only macro whose step is a condition and which builds no list or map. */
function countingShape({ step }: FoldNode) {
  if (step.k !== 'call' || step.fn !== '_?_:_') return undefined
  return { kind: 'one', predicate: step.args[0] } as const
}

function getTerm(node: Node, form: TermForm, operands: readonly Term[], ownReads = 0): Term {
  const reads = operands.reduce((all, each) => all | each.reads, ownReads)
  return { node, form, operands, reads, program: undefined }
}

function identTerm(node: IdentNode, scope: Scope): Term {
  const local = scope.get(node.name)
  node.name = local?.name ?? node.name.replace(/^\./, '')
  if (local) return getTerm(node, { type: 'local', name: local.name }, [], local.reads)
  if (node.name === 'object') return getTerm(node, { type: 'object' }, [], READS.fields)
  if (node.name.startsWith('authorizer'))
    return getTerm(node, OTHER, [], READS.request | READS.authorizer)
  return getTerm(node, OTHER, [], node.name === 'params' ? READS.params : READS.request)
}

function callTerm(node: CallNode, operands: Term[]): Term {
  if (node.fn !== '_&&_' && node.fn !== '_||_') {
    return getTerm(node, callForm(node.fn, operands), operands)
  }
  const type = node.fn === '_&&_' ? 'and' : 'or'
  const flat = operands.flatMap((each) => (each.form.type === type ? each.operands : [each]))
  return getTerm(node, { type }, flat)
}

function callForm(fn: string, [left, right, third]: Term[]): TermForm {
  if (left === undefined) return OTHER
  if (right === undefined) {
    const type = UNARY_FORMS.get(fn)
    return type ? { type, of: left } : OTHER
  }
  if (fn === '_?_:_' && third)
    return { type: 'choice', condition: left, ifTrue: right, ifFalse: third }
  if (COMPARISONS.has(fn)) return { type: 'compare', operator: fn, left, right }
  const type = BINARY_FORMS.get(fn)
  return type ? { type, left, right } : OTHER
}
