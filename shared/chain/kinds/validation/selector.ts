import type { JsonObject } from '../../../json.ts'
import type { FieldError } from '../../status.ts'
import { ObjectField } from './field.ts'
import { labelValueErrors, qualifiedNameErrors } from './names.ts'

/** What is wrong with a `metav1.LabelSelector` at this path. */
export function validateLabelSelector(selector: JsonObject, path: string): FieldError[] {
  const field = new ObjectField(selector, path)
  checkSelector(field)
  return field.errors
}

export function checkLabels(labels: ObjectField): void {
  for (const [key, value] of labels.entries) {
    labels.satisfies(qualifiedNameErrors, key)
    labels.satisfies(labelValueErrors, value.text)
  }
}

export function checkSelector(selector: ObjectField): void {
  checkLabels(selector.at('matchLabels'))
  for (const requirement of selector.at('matchExpressions').items) checkRequirement(requirement)
}

function checkRequirement(requirement: ObjectField): void {
  const operator = requirement.at('operator')
  const values = requirement.at('values')
  if (['In', 'NotIn'].includes(operator.text)) {
    values.require("must be specified when `operator` is 'In' or 'NotIn'")
  } else if (['Exists', 'DoesNotExist'].includes(operator.text)) {
    values.ifFilled?.forbidden("may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
  } else operator.invalid('not a valid selector operator', operator.text)
  requirement.at('key').satisfies(qualifiedNameErrors)
  for (const value of values.items) value.satisfies(labelValueErrors)
}
