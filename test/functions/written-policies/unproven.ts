import { decide, type Expression, type Policy, type Template } from './oracle.ts'

/**
 * True if the policy passes whatever the unreadable keys would say, but in one of the two forms for
 * which the functions cannot prove that. They may then deny with an error.
 *
 * 1. It passes only because of what a condition on an unreadable key's payload means, as in
 *    `c || !c` or `c ? true : true`, and not because another operand outweighs that condition.
 * 2. A payload decides whether an attestation is verified, as in `result == 'PASSED' ? verify… : …`,
 *    and the verdict depends on a payload that is read after an unreadable one.
 */
export function isUnproven(policy: Policy, template: Template, unreadable: readonly string[]) {
  const hides = policy.validations.some((each) => branchesOnPayload(each, policy))
  return (
    decide(policy, template, unreadable, hides ? 'later' : 'unreadable')?.verdict !== 'admitted'
  )
}

function listParts(node: Expression, { variables }: Policy): Expression[] {
  if (node.is === 'variable') return [variables[node.name]!]
  return Object.values(node).filter((part): part is Expression => Object.hasOwn(part, 'is'))
}

/** `&&` and `||` go on after an operand that is not known, so they are no such branch. */
function branchesOnPayload(node: Expression, policy: Policy): boolean {
  const has = (each: Expression, test: (part: Expression) => boolean): boolean =>
    test(each) || listParts(each, policy).some((part) => has(part, test))
  const reads = (each: Expression) => has(each, ({ is }) => is === 'payload')
  const verifies = (each: Expression) =>
    has(each, (part) => part.is === 'count' && !!part.attestation)
  return has(node, (each) => {
    if (each.is === '&&' || each.is === '||') return false
    const parts = listParts(each, policy)
    const deciding = each.is === '?:' ? [each.test] : parts
    return deciding.some(
      (one) => reads(one) && parts.some((other) => other !== one && verifies(other)),
    )
  })
}
