import { didYouMean } from '../../../edit-distance.ts'
import type { FieldError } from '../status.ts'

const getParent = (path: string) => path.slice(0, path.lastIndexOf('.') + 1)
const getKey = (path: string) => path.slice(path.lastIndexOf('.') + 1)

/**
 * Finds the unknown fields that stand beside a missing one, since they are probably meant to be it.
 * `others` lacks the errors that a likely misspelling accounts for.
 */
export function findMisspeltFields(
  unknownFields: readonly string[],
  errors: readonly FieldError[],
): { misspelt: { path: string; hint: string }[]; others: FieldError[] } {
  const explained = new Set<FieldError>()
  const misspelt = unknownFields.flatMap((path) => {
    const missing = errors.filter(
      (error) => error.type === 'Required value' && getParent(error.path) === getParent(path),
    )
    const suggest = (error: FieldError) => didYouMean(getKey(path), [getKey(error.path)])
    const meant = missing.find(suggest)
    // If one of two fields is required, the API server gives both the same explanation.
    for (const error of missing)
      if (error === meant || (meant?.detail && error.detail === meant.detail)) explained.add(error)
    return missing.length > 0 ? [{ path, hint: meant ? suggest(meant) : '' }] : []
  })
  return { misspelt, others: errors.filter((error) => !explained.has(error)) }
}
