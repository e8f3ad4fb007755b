import { valueAt } from '../../json/fields.ts'
import { isRecord } from '../../json.ts'
import { attestorSources } from './attestor-expressions.ts'
import { own, type Path } from './shape.ts'

/** The role of an expression, which decides its environment and its allowed types. */
export type ExpressionRole =
  | 'matchCondition'
  | 'imageReference'
  | 'image'
  | 'variable'
  | 'attestor'
  | 'validation'
  | 'message'
  | 'applyConfiguration'
  | 'jsonPatch'
  | 'auditAnnotation'

/** One expression of a spec, with its path. */
export interface SourceExpression {
  role: ExpressionRole
  path: Path
  source: string
  /** Name of the variable, for a variable. */
  name?: string
}

/** Role, list in the spec, and path in the list's items, in Kyverno's compile order. */
const PLACES: readonly [ExpressionRole, string, ...string[]][] = [
  ['matchCondition', 'matchConditions', 'expression'],
  ['imageReference', 'matchImageReferences', 'expression'],
  ['image', 'images', 'expression'],
  ['variable', 'variables', 'expression'],
  // Attestor expressions are nested more deeply: see `attestorSources`.
  ['attestor', 'attestors'],
  ['validation', 'validations', 'expression'],
  ['message', 'validations', 'messageExpression'],
  ['applyConfiguration', 'mutations', 'applyConfiguration', 'expression'],
  ['jsonPatch', 'mutations', 'jsonPatch', 'expression'],
  ['auditAnnotation', 'auditAnnotations', 'valueExpression'],
]

/**
 * Every expression of a spec, in compile order. Reads the unvalidated document, so that a misspelt
 * field does not hide a misspelt expression.
 */
export function listExpressions(spec: unknown, path: Path): SourceExpression[] {
  if (!isRecord(spec)) return []
  return PLACES.flatMap(([role, list, ...field]) => {
    const items = own(spec, list)
    if (!Array.isArray(items)) return []
    return items.flatMap((item, index): SourceExpression[] => {
      if (field.length === 0) {
        return attestorSources(item).map(({ path: below, source }) => {
          return { role, path: [...path, list, index, ...below], source }
        })
      }
      const source = valueAt(item, ...field)
      if (typeof source !== 'string' || source.trim() === '') return []
      const name = own(item, 'name')
      return [
        {
          role,
          path: [...path, list, index, ...field],
          source,
          ...(role === 'variable' && typeof name === 'string' ? { name } : {}),
        },
      ]
    })
  })
}
