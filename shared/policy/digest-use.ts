import type { CallNode, Node } from '../cel/ast.ts'
import { getChildren, getFirstPart, getText, isVariables, walk } from '../cel/tree.ts'
import type { CheckedExpression } from '../cel/types.ts'
import { IMAGE_CALLS } from './host-functions.ts'
import type { CompiledPolicy } from './types.ts'

/** What an expression says about digests, itself or through the variables that it reads. */
export interface DigestUse {
  /** It tests for any digest, as a rule that requires one does. */
  testsAny: boolean
  /** The digests that it spells out, whole or by their start, without `sha256:`. */
  spelled: readonly string[]
  /** It calls a function that asks a registry, the cluster or a service. */
  callsHost: boolean
  /** The names that it reads, such as `exceptions`. */
  identifiers: ReadonlySet<string>
}

type Variables = CompiledPolicy['variables']

export const NO_VARIABLES: Variables = []

/** Policies share equal expressions, and the same expression may read other variables in each. */
const known = new WeakMap<Variables, WeakMap<CheckedExpression, DigestUse>>()

export function findDigestUse(root: CheckedExpression, variables = NO_VARIABLES): DigestUse {
  const uses = known.get(variables) ?? new WeakMap<CheckedExpression, DigestUse>()
  const use = uses.get(root) ?? analyze(root, variables)
  known.set(variables, uses.set(root, use))
  return use
}

/** The expression, followed by those of the variables that it may read. */
export function listReached(root: CheckedExpression, variables: Variables): CheckedExpression[] {
  const reached = new Set([root])
  for (const { ast } of reached)
    walk(ast, (node, ancestors) => {
      if (!isVariables(node)) return
      const key = getField(ancestors.at(-1))
      const read = variables.filter(({ name }) => name === key)
      for (const { expression } of read.length > 0 ? read : variables) reached.add(expression)
    })
  return [...reached]
}

/** A whole digest, its start after `sha256:`, or the 12 digits that Docker shows as a text of their own. */
const SPELLED = /@?sha256:([0-9a-f]+)|([0-9a-f]{64}|^(?!\d+$)[0-9a-f]{12}$)/g

function analyze(root: CheckedExpression, variables: Variables): DigestUse {
  const expressions = listReached(root, variables)
  const spelled: string[] = []
  const identifiers = new Set<string>()
  for (const { ast } of expressions)
    walk(ast, (node) => {
      if (node.k === 'ident') identifiers.add(node.name.replace(/^\./, ''))
      for (const [, start, whole] of getText(node)?.matchAll(SPELLED) ?? [])
        spelled.push(start ?? whole ?? '')
    })
  const callsHost = expressions.some(({ needs }) => needs.some((need) => need !== 'regex'))
  const tracer = new Tracer(variables)
  tracer.trace(root.ast, new Map())
  return { testsAny: tracer.testsAny, spelled, callsHost, identifiers }
}

/** What a value may be made of: the name of one of the request's images, or a text about digests. */
type Source = 'image' | 'digest'

/** An `@` that a word follows is that of an email address, and `sha256-` starts a tag. */
const ANY_DIGEST = /sha(256|512)(?![\w-])|sha\(|\{64\}|@(?=sha|$|[^\w-])/

/** `[^@]` cuts a digest off. */
const NEGATED_CLASS = /\[\^[^\]]*\]/g

const IMAGE_ROOTS = /^\.?(object|oldObject|request|images)$/

/** Nothing below these fields names an image. */
const OTHER_FIELDS = ['userInfo', 'metadata', 'namespace']

/** These hold a digest in a payload, or in what a registry says about an image. */
const DIGEST_FIELDS = ['digest', 'sha256', 'resolvedImage']

/** Follows values through variables and loops, to find a call that gets an image and a text about digests. */
class Tracer {
  testsAny = false
  readonly #variables: Variables
  readonly #traced = new Map<string, Source[]>()

  constructor(variables: Variables) {
    this.#variables = variables
  }

  /** `scope` has the sources of the loop variables. */
  trace(node: Node, scope: ReadonlyMap<string, Source[]>): Source[] {
    return [...new Set(this.#trace(node, scope))]
  }

  #trace(node: Node, scope: ReadonlyMap<string, Source[]>): Source[] {
    const text = getText(node)?.replace(SPELLED, ' ').replace(NEGATED_CLASS, ' ')
    if (text !== undefined) return ANY_DIGEST.test(text) ? ['digest'] : []
    if (isVariables(node, scope)) return this.#traceVariables(undefined)
    if (node.k === 'ident')
      return scope.get(node.name) ?? (IMAGE_ROOTS.test(node.name) ? ['image'] : [])
    if (node.k === 'fold') {
      const [items, start] = [this.trace(node.range, scope), this.trace(node.accuInit, scope)]
      const inLoop = new Map(scope).set(node.accuVar, start).set(node.iterVar, items)
      const collected = this.trace(node.step, inLoop.set(node.iterVar2 ?? node.iterVar, items))
      return this.trace(node.result, new Map(scope).set(node.accuVar, collected))
    }
    const [operand] = getChildren(node)
    const field = getField(node)
    if (operand && field !== undefined) {
      if (isVariables(operand, scope)) return this.#traceVariables(field)
      const sources = this.trace(operand, scope)
      if (DIGEST_FIELDS.includes(field)) return [...sources, 'digest']
      return OTHER_FIELDS.includes(field) ? [] : sources
    }
    const uncut = getFirstPart(node, '@')
    if (uncut) return this.trace(uncut, scope)
    const operands = getChildren(node).map((each) => this.trace(each, scope))
    return node.k === 'call' ? this.#traceCall(node, operands) : operands.flat()
  }

  #traceCall({ fn }: CallNode, operands: readonly Source[][]): Source[] {
    // What a registry says about an image is the same under both of its names.
    if (fn === '_&&_' || fn === '_||_' || IMAGE_CALLS.has(fn)) return []
    if (fn === '_?_:_') return operands.slice(1).flat()
    const meetsDigest = (own: Source[]) =>
      fn === 'containsDigest' ||
      fn === 'digest' ||
      operands.some((other) => other !== own && other.includes('digest'))
    this.testsAny ||= operands.some((each) => each.includes('image') && meetsDigest(each))
    return operands.flat()
  }

  /** Traces the variable of this name, or all of them. */
  #traceVariables(only: string | undefined): Source[] {
    return this.#variables.flatMap(({ name, expression }) => {
      if (only !== undefined && name !== only) return []
      if (!this.#traced.has(name)) {
        // A variable that uses `variables` as a whole reaches itself.
        this.#traced.set(name, [])
        this.#traced.set(name, this.trace(expression.ast, new Map()))
      }
      return this.#traced.get(name) ?? []
    })
  }
}

/** The field that a node selects, in any of the ways to write that. */
function getField(node: Node | undefined): string | undefined {
  if (node?.k === 'select') return node.field
  const isSelection = node?.k === 'call' && ['_?._', '_[_]', '_[?_]'].includes(node.fn)
  return isSelection ? getText(node.args[1]) : undefined
}
