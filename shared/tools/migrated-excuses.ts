import type { Node } from '../cel/ast.ts'
import type { CheckedExpression } from '../cel/types.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import { APPLIES, APPLIES_TO_USER } from './migrated-conditions.ts'

// `migrate` writes one validation for each check of a rule, so that each has its own message, and
// repeats in all of them why a request need not pass. A match condition has no variables, so its
// copy of a rule with 12 checks would hold the 12 checks of the old object 12 times.

export const EXISTING_VIOLATION = 'existingViolation'

const EXCUSES = [
  { name: APPLIES, isNegated: true },
  { name: APPLIES_TO_USER, isNegated: true },
  { name: EXISTING_VIOLATION, isNegated: false },
]

type Excuse = (typeof EXCUSES)[number]

export interface ExcusedValidation {
  /** If one of these is true, this validation and all later ones pass. */
  excuses: CheckedExpression[]
  /** The validation without these excuses, and without those of the earlier validations. */
  expression: CheckedExpression
}

/** Returns the validations as they are written. */
export function keepExcuses({ validations }: CompiledPolicy): ExcusedValidation[] {
  return validations.map(({ expression }) => ({ excuses: [], expression }))
}

/**
 * Rewrites the validations `a || excuse` and `b || excuse` as `excuse || (a && b)`. In CEL, both
 * forms are true for the same requests, even if some of the three end in an error.
 */
export function splitOffExcuses(policy: CompiledPolicy): ExcusedValidation[] {
  const split = keepExcuses(policy)
  // An audit annotation has to be evaluated for an excused request too.
  if (policy.auditAnnotations.length > 0) return split
  for (const excuse of EXCUSES) {
    const cuts = split.map((each) => ({ each, cut: cutOut(excuse, each.expression) }))
    // The first validations of a rule report its errors, which an existing violation does not excuse.
    const last = cuts.slice(cuts.findLastIndex(({ cut }) => cut === undefined) + 1)
    if (last.length < 2) continue
    for (const [at, { each, cut }] of last.entries()) {
      if (cut === undefined) continue
      each.expression = cut.rest
      if (at === 0) each.excuses.push(cut.excuse)
    }
  }
  return split
}

/**
 * Divides `… || excuse || …` into the excuse and the rest. The text of both is padded, because the
 * nodes of their trees keep their positions.
 */
function cutOut({ name, isNegated }: Excuse, whole: CheckedExpression) {
  const { ast, source } = whole
  const text = `${isNegated ? '!' : ''}variables.${name}`
  const found = findAlternative(ast, ({ pos }) => source.slice(...pos) === text)
  if (found === undefined) return undefined
  const [start, end] = found.node.pos
  const blanked = `${source.slice(0, start)}${'false'.padEnd(end - start)}${source.slice(end)}`
  return {
    excuse: { ...whole, source: text.padStart(end), ast: found.node },
    rest: { ...whole, source: blanked, ast: found.rest },
  }
}

function findAlternative(
  node: Node,
  isWanted: (alternative: Node) => boolean,
): { node: Node; rest: Node } | undefined {
  const [left, right] = node.k === 'call' && node.fn === '_||_' ? node.args : []
  if (node.k !== 'call' || left === undefined || right === undefined) return undefined
  if (isWanted(left)) return { node: left, rest: right }
  if (isWanted(right)) return { node: right, rest: left }
  const inLeft = findAlternative(left, isWanted)
  if (inLeft) return { ...inLeft, rest: { ...node, args: [inLeft.rest, right] } }
  const inRight = findAlternative(right, isWanted)
  return inRight && { ...inRight, rest: { ...node, args: [left, inRight.rest] } }
}
