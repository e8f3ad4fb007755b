import { fieldAt, stringAt } from '../json/fields.ts'
import { copyJson, type JsonObject } from '../json.ts'
import { unescapePointer } from './pointer.ts'

/** Reads the fields that an operation depends on, so that an observer records them. */
export function readTargets(operation: JsonObject, shown: JsonObject | null): void {
  const { op } = operation
  const stepsOf = (member: string) =>
    stringAt(operation, member).split('/').slice(1).map(unescapePointer)
  const path = stepsOf('path')
  if (op === 'copy' || op === 'move') copyJson(fieldAt(shown, ...stepsOf('from')) ?? null)
  if (op === 'test') copyJson(fieldAt(shown, ...path) ?? null)
  // These need their target to exist. The others need only its parent.
  else fieldAt(shown, ...(op === 'replace' || op === 'remove' ? path : path.slice(0, -1)))
}
