import { CEL_MAX_TYPE_SIZE } from '../../../limits/cel.ts'
import type {
  CallNode,
  FoldNode,
  ListNode,
  MapNode,
  Node,
  SelectNode,
  StructNode,
} from '../../ast.ts'
import type { Places } from '../../tree.ts'
import type { Issue } from '../../types.ts'
import type { Environment } from '../environment.ts'
import type { CheckedFunction, OverloadSignature } from '../signatures.ts'
import {
  BOOL,
  BYTES,
  DOUBLE,
  DYN,
  ERROR,
  INT,
  isDyn,
  isOptional,
  NULL,
  printType,
  STRING,
  sameType,
  type Type,
  toListType,
  toMapType,
  toOptionalType,
  UINT,
  unwrapOptional,
} from '../type.ts'
import { instantiate, mostGeneral, Substitution, TypeLimit } from './infer.ts'

/** A type error at a UTF-16 offset. */
export interface CheckError extends Pick<Issue, 'kind'> {
  offset: number
  message: string
}

/** If there are errors, the tree and its types must not be used. */
export interface CheckResult {
  /** The same tree, names resolved and overloads attached. */
  ast: Node
  /** The type of the whole expression. */
  type: Type
  /** The type of a node of the tree. */
  typeOf(node: Node): Type
  errors: readonly CheckError[]
}

/**
 * Infers the type of every node with cel-go's algorithm and resolves every name. Mutates the tree:
 * identifiers get their qualified names, calls the ids of all matching overloads.
 */
export function check(ast: Node, places: Places, environment: Environment): CheckResult {
  const checker = new Checker(places, environment)
  const typeOf = (node: Node) => checker.finalType(node)
  try {
    const checked = checker.check(ast)
    return { ast: checked, type: typeOf(checked), typeOf, errors: checker.errors }
  } catch (thrown) {
    if (!(thrown instanceof TypeLimit)) throw thrown
    const errors = [{ offset: places.of(checker.reached ?? ast), message: thrown.message }]
    return { ast, type: ERROR, typeOf, errors }
  }
}

/** The comprehension variables of one nesting level. */
type Scope = Map<string, Type>

class Checker {
  readonly errors: CheckError[] = []
  /** The node entered last, where a `TypeLimit` is reported. */
  reached: Node | undefined
  readonly #places: Places
  readonly #environment: Environment
  readonly #substitution = new Substitution()
  readonly #types: Type[] = []
  readonly #scopes: Scope[] = []

  constructor(places: Places, environment: Environment) {
    this.#places = places
    this.#environment = environment
  }

  /** Checks a node and returns the node that replaces it in the tree. */
  check(node: Node): Node {
    this.reached = node
    switch (node.k) {
      case 'const':
        return this.#typed(node, constType(node.value))
      case 'ident':
        return this.#ident(node)
      case 'select':
        return this.#select(node)
      case 'call':
        return node.fn === '_?._' ? this.#optionalSelect(node) : this.#call(node)
      case 'list':
        return this.#list(node)
      case 'map':
        return this.#map(node)
      case 'struct':
        return this.#struct(node)
      case 'fold':
        return this.#fold(node)
    }
  }

  /** The type of a checked node, type variables replaced. */
  finalType(node: Node): Type {
    return this.#substitution.apply(this.#typeOf(node), true)
  }

  #typed<N extends Node>(node: N, type: Type): N {
    if (type.size > CEL_MAX_TYPE_SIZE) throw new TypeLimit()
    this.#types[node.id] = type
    return node
  }

  #typeOf(node: Node): Type {
    return this.#types[node.id] ?? ERROR
  }

  #addError(node: Node, message: string, named: readonly Type[] = []): void {
    this.errors.push(createError(this.#places.of(node), message, named))
  }

  #undeclared(node: Node, name: string): void {
    const { container } = this.#environment
    const message = `undeclared reference to '${name}' (in container '${container}')`
    this.errors.push({ offset: this.#places.of(node), message, kind: 'undeclared' })
  }

  #mismatch(node: Node, expected: Type, found: Type): void {
    const types = `expected type '${printType(expected)}' but found '${printType(found)}'`
    this.#addError(node, types, [expected, found])
  }

  // --- names

  #local(name: string): Type | undefined {
    for (let i = this.#scopes.length - 1; i >= 0; i--) {
      const type = this.#scopes[i]?.get(name)
      if (type !== undefined) return type
    }
    return undefined
  }

  /** Resolves an identifier: to a comprehension variable, else to a declared name. */
  #resolve(name: string): { name: string; type: Type } | undefined {
    const local = this.#local(name)
    return local === undefined ? this.#resolveGlobal(name) : { name, type: local }
  }

  #resolveGlobal(name: string): { name: string; type: Type } | undefined {
    for (const candidate of this.#environment.candidates(name)) {
      const type = this.#environment.ident(candidate)
      if (type === undefined) continue
      // A comprehension variable shadows this name; the leading dot distinguishes them at run time.
      const hidden = this.#local(candidate) !== undefined
      return { name: hidden ? `.${candidate}` : candidate, type }
    }
    return undefined
  }

  #ident(node: Node & { k: 'ident' }): Node {
    const found = this.#resolve(node.name)
    if (found === undefined) {
      this.#undeclared(node, node.name)
      return this.#typed(node, ERROR)
    }
    node.name = found.name
    return this.#typed(node, found.type)
  }

  /** The node as a candidate qualified name `a.b.c`; undefined when it cannot be one. */
  #qualifiedName(node: Node): string | undefined {
    const root = getRoot(node)
    if (root === undefined || !this.#environment.mayQualify(root)) return undefined
    return this.#local(root) === undefined ? dottedName(node) : undefined
  }

  // --- selection

  #select(node: SelectNode): Node {
    const name = node.test ? undefined : this.#qualifiedName(node)
    const declared = name === undefined ? undefined : this.#resolveGlobal(name)
    if (declared !== undefined) {
      return this.#typed(
        { k: 'ident', id: node.id, pos: node.pos, name: declared.name },
        declared.type,
      )
    }
    node.operand = this.check(node.operand)
    const type = this.#fieldType(node, node.operand, node.field, false)
    return this.#typed(node, node.test ? BOOL : this.#substitution.apply(type, false))
  }

  #optionalSelect(node: CallNode): Node {
    const [operand, field] = node.args
    if (operand === undefined || field?.k !== 'const' || !('string' in field.value)) {
      this.#addError(node, 'unsupported optional field selection')
      return this.#typed(node, ERROR)
    }
    const checked = this.check(operand)
    node.args = [checked, this.#typed(field, STRING)]
    const type = this.#fieldType(node, checked, field.value.string, true)
    node.overloads = ['select_optional_field']
    return this.#typed(node, this.#substitution.apply(type, false))
  }

  #fieldType(node: Node, operand: Node, field: string, optional: boolean): Type {
    const operandType = this.#substitution.apply(this.#typeOf(operand), false)
    const target = unwrapOptional(operandType)
    const type = this.#fieldOf(node, target, field)
    return optional || isOptional(operandType) ? toOptionalType(type) : type
  }

  #fieldOf(node: Node, target: Type, field: string): Type {
    switch (target.kind) {
      case 'map':
        return target.params[1] ?? DYN
      case 'struct':
        return this.#declaredField(target.name, field, (message) => this.#addError(node, message))
      case 'param':
        this.#substitution.assignable(DYN, target)
        return DYN
      case 'any':
      case 'dyn':
      case 'error':
        return DYN
      default:
        this.#addError(node, `type '${printType(target)}' does not support field selection`, [
          target,
        ])
        return DYN
    }
  }

  #declaredField(typeName: string, field: string, report: (message: string) => void): Type {
    if (!this.#environment.hasFields(typeName)) {
      report(`unexpected failed resolution of '${typeName}'`)
      return ERROR
    }
    const type = this.#environment.field(typeName, field)
    if (type === undefined) report(`undefined field '${field}'`)
    return type ?? ERROR
  }

  // --- calls

  #call(node: CallNode): Node {
    node.args = node.args.map((arg) => this.check(arg))
    if (node.target === undefined) return this.#globalCall(node)
    const prefix = this.#functionPrefix(node.target)
    const qualified = prefix === undefined ? undefined : this.#function(`${prefix}.${node.fn}`)
    if (qualified !== undefined) {
      delete node.target
      node.fn = qualified.name
      return this.#resolved(node, qualified, node.args)
    }
    node.target = this.check(node.target)
    const found = this.#function(node.fn)
    if (found !== undefined) return this.#resolved(node, found, [node.target, ...node.args])
    this.#undeclared(node, node.fn)
    return this.#typed(node, ERROR)
  }

  #globalCall(node: CallNode): Node {
    const found = this.#function(node.fn)
    if (found === undefined) {
      this.#undeclared(node, node.fn)
      return this.#typed(node, ERROR)
    }
    node.fn = found.name
    return this.#resolved(node, found, node.args)
  }

  #functionPrefix(target: Node): string | undefined {
    const root = getRoot(target)
    if (root === undefined || !this.#environment.mayQualify(root)) return undefined
    return dottedName(target)
  }

  #function(name: string): CheckedFunction | undefined {
    for (const candidate of this.#environment.candidates(name)) {
      const found = this.#environment.function(candidate)
      if (found !== undefined) return found
    }
    return undefined
  }

  /** Attaches the overloads that match, or reports that none does. */
  #resolved(node: CallNode, fn: CheckedFunction, args: readonly Node[]): Node {
    if (node.fn === '_&&_' || node.fn === '_||_') return this.#logical(node, fn)
    const argTypes = args.map((arg) => this.#typeOf(arg))
    const { overloads, type } = this.#matching(fn, argTypes, node.target !== undefined)
    if (type === undefined) {
      const closed = argTypes.map((arg) => this.#substitution.apply(arg, true))
      const applied = signatureText(closed, node.target !== undefined)
      this.#addError(
        node,
        `found no matching overload for '${fn.name}' applied to '${applied}'`,
        closed,
      )
      return this.#typed(node, ERROR)
    }
    node.overloads = overloads
    return this.#typed(node, type)
  }

  #matching(
    fn: CheckedFunction,
    argTypes: readonly Type[],
    member: boolean,
  ): { overloads: string[]; type: Type | undefined } {
    const overloads: string[] = []
    let type: Type | undefined
    for (const signature of fn.signatures) {
      if (signature.member !== member) continue
      const base = this.#substitution.reserve(signature.variables)
      if (signature.args.length !== argTypes.length) continue
      if (!this.#substitution.allAssignable(argTypes, getParams(signature, base))) continue
      overloads.push(signature.id)
      const result = this.#substitution.apply(instantiate(signature.result, base), false)
      if (type === undefined) type = result
      else if (!isDyn(type) && !sameType(type, result)) type = DYN
    }
    return { overloads, type }
  }

  /** `&&` and `||` report a separate error for each operand that is not a bool. */
  #logical(node: CallNode, fn: CheckedFunction): Node {
    let ok = true
    for (const arg of node.args) {
      const type = this.#typeOf(arg)
      if (this.#substitution.assignable(type, BOOL)) continue
      this.#mismatch(arg, BOOL, this.#substitution.apply(type, false))
      ok = false
    }
    node.overloads = fn.signatures.map((signature) => signature.id)
    return this.#typed(node, ok ? BOOL : ERROR)
  }

  // --- literals

  #list(node: ListNode): Node {
    let element: Type | undefined
    node.elements = node.elements.map((child, index) => {
      const checked = this.check(child)
      const optional = node.optional?.includes(index) ?? false
      element = this.#joined(element, this.#entryType(checked, optional))
      return checked
    })
    return this.#typed(node, toListType(element ?? this.#substitution.fresh()))
  }

  #map(node: MapNode): Node {
    let key: Type | undefined
    let value: Type | undefined
    for (const entry of node.entries) {
      entry.key = this.check(entry.key)
      key = this.#joined(key, this.#typeOf(entry.key))
      entry.value = this.check(entry.value)
      value = this.#joined(value, this.#entryType(entry.value, entry.optional ?? false))
    }
    if (key === undefined || value === undefined) {
      key = this.#substitution.fresh()
      value = this.#substitution.fresh()
    }
    return this.#typed(node, toMapType(key, value))
  }

  /** The type of an element. One written with `?` must be optional and yields the wrapped type. */
  #entryType(node: Node, optional: boolean): Type {
    const type = this.#typeOf(node)
    if (!optional || isOptional(type)) return optional ? unwrapOptional(type) : type
    if (!isDyn(type)) this.#mismatch(node, toOptionalType(type), type)
    return type
  }

  /** The common type of two elements: the more general one, or `dyn` if they do not unify. */
  #joined(before: Type | undefined, type: Type): Type {
    if (before === undefined) return type
    return this.#substitution.assignable(before, type) ? mostGeneral(before, type) : DYN
  }

  #struct(node: StructNode): Node {
    const found = this.#resolveGlobal(node.name)
    if (found === undefined) {
      this.#undeclared(node, node.name)
      return this.#typed(node, ERROR)
    }
    node.name = found.name
    const type = this.#messageType(node, found.type)
    this.#typed(node, type)
    for (const field of node.fields) this.#structField(type, field)
    return node
  }

  #messageType(node: Node, declared: Type): Type {
    if (declared.kind === 'error') return ERROR
    if (declared.kind !== 'type') {
      this.#addError(node, `'${printType(declared)}' is not a type`, [declared])
      return ERROR
    }
    const target = declared.params[0] ?? ERROR
    if (target.kind === 'struct') return target
    this.#addError(node, `'${printType(target)}' is not a message type`, [target])
    return ERROR
  }

  #structField(message: Type, field: StructNode['fields'][number]): void {
    field.value = this.check(field.value)
    const report = (text: string, named: readonly Type[] = []) =>
      this.errors.push(createError(this.#places.ofField(field), text, named))
    const expected =
      message.kind === 'struct' ? this.#declaredField(message.name, field.name, report) : ERROR
    const type = this.#entryType(field.value, field.optional ?? false)
    if (this.#substitution.assignable(expected, type)) return
    const types = `'${printType(expected)}' but provided type is '${printType(type)}'`
    report(`expected type of field '${field.name}' is ${types}`, [expected, type])
  }

  // --- folds

  #fold(node: FoldNode): Node {
    node.range = this.check(node.range)
    node.accuInit = this.check(node.accuInit)
    const range = this.#substitution.apply(this.#typeOf(node.range), false)
    const accumulator = this.#typeOf(node.accuInit)
    this.#scopes.push(new Map([[node.accuVar, accumulator]]))
    this.#scopes.push(this.#loopScope(node, range))
    node.condition = this.check(node.condition)
    this.#assert(node.condition, BOOL)
    node.step = this.check(node.step)
    this.#assert(node.step, accumulator)
    this.#scopes.pop()
    node.result = this.check(node.result)
    this.#scopes.pop()
    return this.#typed(node, this.#substitution.apply(this.#typeOf(node.result), false))
  }

  #loopScope(node: FoldNode, range: Type): Scope {
    const [first, second] = this.#loopTypes(node, range)
    const scope: Scope = new Map()
    if (node.iterVar2 === undefined) return scope.set(node.iterVar, first)
    return scope.set(node.iterVar, range.kind === 'list' ? INT : first).set(node.iterVar2, second)
  }

  /** Types of the key (or element) and the value (or element) a fold goes over. */
  #loopTypes(node: FoldNode, range: Type): [Type, Type] {
    const [first = DYN, second = first] = range.params
    switch (range.kind) {
      case 'list':
      case 'map':
        return [first, second]
      case 'any':
      case 'dyn':
      case 'error':
      case 'param':
        this.#substitution.assignable(DYN, range)
        return [DYN, DYN]
      default:
        this.#addError(
          node.range,
          `expression of type '${printType(range)}' cannot be range of a comprehension (must be list, map, or dynamic)`,
          [range],
        )
        return [ERROR, ERROR]
    }
  }

  #assert(node: Node, expected: Type): void {
    const type = this.#typeOf(node)
    if (!this.#substitution.assignable(expected, type)) this.#mismatch(node, expected, type)
  }
}

/** The parameter types of a signature with type variables from `base` on. */
function getParams({ args, variables }: OverloadSignature, base: number): readonly Type[] {
  return variables === 0 ? args : args.map((arg) => instantiate(arg, base))
}

function constType(value: (Node & { k: 'const' })['value']): Type {
  if ('string' in value) return STRING
  if ('int' in value) return INT
  if ('bool' in value) return BOOL
  if ('double' in value) return DOUBLE
  if ('uint' in value) return UINT
  return 'bytes' in value ? BYTES : NULL
}

/** The identifier at the start of `a.b.c`; undefined for anything else. */
function getRoot(node: Node): string | undefined {
  let at = node
  while (at.k === 'select' && !at.test) at = at.operand
  return at.k === 'ident' ? at.name : undefined
}

function dottedName(node: Node): string | undefined {
  if (node.k === 'ident') return node.name
  if (node.k !== 'select' || node.test) return undefined
  const prefix = dottedName(node.operand)
  return prefix === undefined ? undefined : `${prefix}.${node.field}`
}

/** `(int, string)`, or `string.(int)` for a member call. */
function signatureText(types: readonly Type[], member: boolean): string {
  const names = types.map(printType)
  return member ? `${names[0]}.(${names.slice(1).join(', ')})` : `(${names.join(', ')})`
}

/** `named` are the types that the message names. */
function createError(offset: number, message: string, named: readonly Type[]): CheckError {
  return { offset, message, kind: named.some(hasErrorType) ? 'follow-up' : undefined }
}

function hasErrorType({ kind, params }: Type): boolean {
  return kind === 'error' || params.some(hasErrorType)
}
