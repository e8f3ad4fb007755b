import { EXISTING_VIOLATION } from '#shared/tools/migrated-excuses.ts'
import { findFree } from './cel/names.ts'
import type { Named, ValidatingPlan } from './plan.ts'

const COMMENTS: Readonly<Record<string, string>> = {
  subject: 'A deletion has only the old object.',
  pod: 'The Pod, or the Pod template of a controller.',
}

const EVERY_UPDATE: Named = {
  name: 'everyUpdate',
  expression: 'oldObject != null',
  comment:
    'Reads oldObject, so that every update is evaluated, even one that changes no checked field.',
}

interface Candidates {
  /** The variables that the translation defined. Some are unused once the CEL is shortened. */
  defined: ReadonlyMap<string, string>
  /** The variables of a `cel` rule. */
  copied: readonly Named[]
  /** The CEL for an existing violation, or `false`. */
  existing: string
  deniesUpdates: boolean
  /** Comments for some of the defined variables, by their CEL. */
  comments: ReadonlyMap<string, string>
}

/** The variables of a policy, each after those that it reads. */
export function listVariables(
  { defined, copied, existing, deniesUpdates, comments }: Candidates,
  parts: Pick<ValidatingPlan, 'matchConditions' | 'validations' | 'auditAnnotations'>,
): Named[] {
  const comment = 'As with allowExistingViolations, an object that failed before may be updated.'
  const excuse =
    existing === 'false' ? [] : [{ name: EXISTING_VIOLATION, expression: existing, comment }]
  const kept: Named[] = [...copied, ...excuse]
  for (const [name, expression] of [...defined].reverse()) {
    if (copied.some((each) => each.name === name)) continue
    if (!new RegExp(`variables\\.${name}\\b`).test(JSON.stringify([parts, kept]))) continue
    kept.unshift({
      name,
      expression,
      comment: Object.hasOwn(COMMENTS, name) ? COMMENTS[name] : comments.get(expression),
    })
  }
  // Kyverno evaluates every update. Countersign passes an update that changes no checked field,
  // unless the policy reads `oldObject`, so a variable that reads it may have to be added.
  const deciding = [...kept, ...parts.validations]
  const isSpared =
    reads(deciding, 'object') && !reads([...deciding, ...parts.matchConditions], 'oldObject')
  if (!deniesUpdates || !isSpared) return kept
  const taken = kept.map(({ name }) => name)
  return [...kept, { ...EVERY_UPDATE, name: findFree(EVERY_UPDATE.name, taken) }]
}

function reads(parts: readonly { expression: string }[], variable: string): boolean {
  const name = new RegExp(`(?<![\\w.?])${variable}\\b`)
  return parts.some(({ expression }) =>
    name.test(expression.replaceAll(/'[^']*'|"(?:[^"\\]|\\.)*"/g, '')),
  )
}
