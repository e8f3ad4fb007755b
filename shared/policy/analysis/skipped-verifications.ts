import type { Node } from '../../cel/ast.ts'
import { unescapeName } from '../../cel/run/variables.ts'
import { getChildren, isVariables } from '../../cel/tree.ts'
import type { CompiledPolicy } from '../types.ts'

/** Whether an expression may extract a payload, and whether it may verify an attestation. */
interface Effects {
  reads: boolean
  verifies: boolean
}

const BOTH: Effects = { reads: true, verifies: true }

/**
 * True if an error in place of a payload may keep an attestation from being verified, as in
 * `payload.isRelease ? verify(…) : …`. Nothing then tells whose payload a later call would read.
 * `&&`, `||`, `all` and `exists` go on after an error, so they skip nothing.
 */
export function maySkipVerification(policy: CompiledPolicy): boolean {
  const ofVariables = new Map<string, Effects>()
  let maySkip = false
  const visit = (node: Node): Effects => {
    if (node.k === 'select' && isVariables(node.operand))
      return ofVariables.get(unescapeName(node.field)) ?? BOTH
    if (isVariables(node)) return BOTH
    const fn = node.k === 'call' ? node.fn : undefined
    const parts = getChildren(node).map(visit)
    const own = {
      reads: fn === 'extractPayload' || parts.some(({ reads }) => reads),
      verifies: fn === 'verifyAttestationSignatures' || parts.some(({ verifies }) => verifies),
    }
    maySkip ||= own.reads && own.verifies && stopsAtError(fn, parts)
    return own
  }
  for (const { name, expression } of policy.variables) ofVariables.set(name, visit(expression.ast))
  for (const { expression } of policy.validations) visit(expression.ast)
  for (const { valueExpression } of policy.auditAnnotations) visit(valueExpression.ast)
  return maySkip
}

/** True if the error of one part of a node may skip the verification of another, or its own. */
function stopsAtError(fn: string | undefined, parts: readonly Effects[]): boolean {
  if (fn === '_&&_' || fn === '_||_') return false
  // `transformMap` evaluates no more entries after an error.
  if (fn === 'verifyAttestationSignatures' || fn === 'cel.@mapInsert') return true
  const deciding = fn === '_?_:_' ? parts.slice(0, 1) : parts
  return deciding.some(
    ({ reads }, at) => reads && parts.some(({ verifies }, other) => verifies && other !== at),
  )
}
