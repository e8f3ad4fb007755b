import type { CallNode, Node } from '../cel/ast.ts'
import { getChildren, isVariables, walk } from '../cel/tree.ts'
import type { CheckedExpression } from '../cel/types.ts'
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
  const use = uses.get(root) ?? analyze(listReached(root, variables))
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

const SPELLED = /@?sha256:([0-9a-f]+)|([0-9a-f]{64})/g

/** An `@` that a word follows is that of an email address, and `[^@]` cuts a digest off. */
const ANY_DIGEST = /sha(256|512):|@(?=sha|$|[^\w-])/
const NEGATED_CLASS = /\[\^[^\]]*\]/g

/** Nothing below these fields names an image. */
const OTHER_FIELDS = ['userInfo', 'metadata']

function analyze(expressions: readonly CheckedExpression[]): DigestUse {
  const spelled: string[] = []
  const identifiers = new Set<string>()
  let testsAny = false
  for (const { ast } of expressions)
    walk(ast, (node, ancestors) => {
      if (node.k === 'ident') identifiers.add(node.name.replace(/^\./, ''))
      const rest = getText(node)?.replace(SPELLED, (_, start?: string, whole?: string) => {
        spelled.push(start ?? whole ?? '')
        return ' '
      })
      const mentionsDigest =
        rest === undefined
          ? ['digest', 'sha256'].includes(getField(node) ?? '')
          : ANY_DIGEST.test(rest.replace(NEGATED_CLASS, ' '))
      testsAny ||=
        (node.k === 'call' && ['containsDigest', 'digest'].includes(node.fn)) ||
        (mentionsDigest && mayMeetImage(node, ancestors))
    })
  const callsHost = expressions.some(({ needs }) => needs.some((need) => need !== 'regex'))
  return { testsAny, spelled, callsHost, identifiers }
}

/** False if the call that takes this mention of a digest only cuts a digest off, or is given no image. */
function mayMeetImage(mention: Node, ancestors: readonly Node[]): boolean {
  const at = ancestors.findLastIndex((each) => isOperation(each))
  const [call, parent] = [ancestors[at], ancestors[at - 1]]
  // A variable may hold a pattern for digests.
  if (!isOperation(call)) return mention.k === 'const'
  if (call.fn === 'split' && parent?.k === 'call' && isZero(parent.args[1])) return false
  const own = ancestors[at + 1] ?? mention
  const others = getChildren(call).filter((each) => each !== own)
  return others.length === 0 || !others.every(isOtherText)
}

function isOperation(node: Node | undefined): node is CallNode {
  return node?.k === 'call' && getField(node) === undefined
}

function isOtherText(node: Node): boolean {
  if (node.k === 'const') return true
  if (node.k === 'list') return node.elements.every(isOtherText)
  const [operand] = getChildren(node)
  const isChain = node.k === 'select' || node.k === 'call'
  return (
    OTHER_FIELDS.includes(getField(node) ?? '') ||
    (isChain && operand !== undefined && operand.k !== 'const' && isOtherText(operand))
  )
}

/** The field that a node selects, in any of the ways to write that. */
function getField(node: Node | undefined): string | undefined {
  if (node?.k === 'select') return node.field
  const isSelection = node?.k === 'call' && ['_?._', '_[_]', '_[?_]'].includes(node.fn)
  return isSelection ? getText(node.args[1]) : undefined
}

function getText(node: Node | undefined): string | undefined {
  return node?.k === 'const' && 'string' in node.value ? node.value.string : undefined
}

function isZero(node: Node | undefined): boolean {
  return node?.k === 'const' && 'int' in node.value && node.value.int === '0'
}
