import { addNote, type Diagnostics, type Path } from '../document/shape.ts'
import type { CompiledPolicy } from '../types.ts'

/** The message of a validation that `migrate` could not translate. Migrated files hold this text. */
export const UNFINISHED_MIGRATION =
  'denied until the migration of this policy is finished, as its comments say'

/**
 * Warns of each validation that is still as `migrate` left it when it found no counterpart: it has
 * that message, and its variable counts every image as failing.
 */
export function addMigrationNotes(policy: CompiledPolicy, path: Path, notes: Diagnostics): void {
  const verb = policy.validationActions.includes('Deny') ? 'denies' : 'fails'
  for (const [index, { expression, messageExpression }] of policy.validations.entries()) {
    if (!messageExpression?.source.includes(UNFINISHED_MIGRATION)) continue
    const [, name] = /^variables\.(\w+)\.size\(\) == 0$/.exec(expression.source.trim()) ?? []
    const variable = policy.variables.find((each) => each.name === name)
    if (variable?.expression.source.trim() !== 'variables.images') continue
    addNote(
      notes,
      [...path, 'validations', index],
      `the migration is not finished, so this ${verb} every image that the policy matches: do what the comments at the top of the file say, then run countersign migrate again or make variables.${name} list only the images that fail`,
    )
  }
}
