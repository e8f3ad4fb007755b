import { objectAt } from '../../../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../../../json.ts'
import { labelsIn, matchesLabels } from '../../../../policy/selector.ts'
import type { FieldError } from '../../status.ts'
import { ObjectField } from './field.ts'
import { labelValueErrors, qualifiedNameErrors } from './names.ts'
import { sortedMap } from './printed.ts'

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
  for (const requirement of selector.at('matchExpressions').items) {
    checkOperator(requirement)
    requirement.at('key').satisfies(qualifiedNameErrors)
    for (const value of requirement.at('values').items) value.satisfies(labelValueErrors)
  }
}

export function checkOperator(requirement: ObjectField): void {
  const operator = requirement.at('operator')
  const values = requirement.at('values')
  if (['In', 'NotIn'].includes(operator.text)) {
    values.require("must be specified when `operator` is 'In' or 'NotIn'")
  } else if (['Exists', 'DoesNotExist'].includes(operator.text)) {
    values.ifFilled?.forbidden("may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
  } else operator.invalid('not a valid selector operator', operator.text)
}

/** A workload's valid selector has to match its own template. A missing one matches nothing. */
export function checkSelects(spec: ObjectField): void {
  const template = spec.at('template')
  if (
    spec.has('selector') &&
    matchesLabels(objectAt(spec.value, 'selector'), labelsIn(objectAt(template.value)))
  )
    return
  const labels = template.at('metadata').at('labels')
  labels.invalid('`selector` does not match template `labels`', sortedMap(labels.value))
}

/** A selector with its members in the order in which the API server prints them. */
export function shownSelector(selector: ObjectField): JsonValue {
  if (!selector.isSet) return null
  const terms = selector.at('matchExpressions').items.map(({ value }) => sortedMap(value))
  return {
    ...(selector.has('matchLabels') && {
      matchLabels: sortedMap(selector.at('matchLabels').value),
    }),
    ...(terms.length > 0 && { matchExpressions: terms }),
  }
}
