import { isRecord } from '../../json.ts'
import { isLabelValue, isQualifiedName } from '../names.ts'
import { named } from './metadata.ts'
import {
  defaulted,
  isSet,
  listOf,
  listRule,
  mapOf,
  nonBlank,
  object,
  oneOf,
  optional,
  own,
  type Path,
  required,
  type Shape,
  text,
} from './shape.ts'

const labelKey = named(isQualifiedName, 'is not a label key')

const labelValue: Shape<string> = (value, path, errors) => {
  const label = text(value, path, errors)
  if (label === undefined || isLabelValue(label)) return label
  return errors.add(path, `Invalid value: ${JSON.stringify(label)}: is not a label value`)
}

const matchLabels: Shape<Record<string, string>> = (value, path, errors) => {
  for (const key of isRecord(value) ? Object.keys(value) : []) {
    labelKey(key, [...path, key], errors)
  }
  return mapOf(labelValue)(value, path, errors)
}

const selectorTerm = object(
  {
    key: required(labelKey),
    operator: required(oneOf('In', 'NotIn', 'Exists', 'DoesNotExist')),
    values: optional(listOf(labelValue)),
  },
  (term, path, errors) => {
    const operator = own(term, 'operator')
    const needsValues = operator === 'In' || operator === 'NotIn'
    if (needsValues && !isSet(term, 'values')) {
      errors.add(
        [...path, 'values'],
        "Required value: must be specified when `operator` is 'In' or 'NotIn'",
      )
    }
    if ((operator === 'Exists' || operator === 'DoesNotExist') && isSet(term, 'values')) {
      errors.add(
        [...path, 'values'],
        "Forbidden: may not be specified when `operator` is 'Exists' or 'DoesNotExist'",
      )
    }
  },
)

export const labelSelector = object({
  matchLabels: optional(matchLabels),
  matchExpressions: optional(listOf(selectorTerm)),
})

/** A non-empty list of names in which `*`, if present, is the only entry. */
export function names(kind: string, item: Shape<string> = nonBlank): Shape<string[]> {
  return listRule(listOf(item), (items, path, errors, count) => {
    if (count === 0) errors.add(path, 'Required value')
    if (items.length > 1 && items.includes('*')) {
      errors.add(
        path,
        `Invalid value: ${JSON.stringify(items)}: if '*' is present, must not specify other ${kind}`,
      )
    }
  })
}

/** A rule's resources and subresources. No entry may be covered by a wildcard entry. */
export const resources = listRule(listOf(nonBlank), (items, path, errors, count) => {
  if (count === 0) errors.add(path, 'Required value')
  const clash = (message: string, at: Path = path) =>
    errors.add(at, `Invalid value: ${JSON.stringify(items)}: ${message}`)
  if (items.length > 1 && items.includes('*/*')) {
    clash("if '*/*' is present, must not specify other resources")
  }
  if (items.includes('*') && items.some((item) => item !== '*' && !item.includes('/'))) {
    clash("if '*' is present, must not specify other resources without subresources")
  }
  items.forEach((item, index) => {
    const covering = items.find((other) => other !== item && coversSubresource(other, item))
    if (covering !== undefined && covering !== '*/*') {
      clash(`if '${covering}' is present, must not specify ${item}`, [...path, index])
    }
  })
})

/** True if a pattern with a wildcard on either side of the slash covers the item. */
function coversSubresource(pattern: string, item: string): boolean {
  const [resource, subresource] = split(pattern)
  const [itemResource, itemSubresource] = split(item)
  if (subresource === undefined || itemSubresource === undefined) return false
  return (
    (subresource === '*' && resource === itemResource) ||
    (resource === '*' && subresource === itemSubresource)
  )
}

function split(item: string): [string, string | undefined] {
  const slash = item.indexOf('/')
  return slash < 0 ? [item, undefined] : [item.slice(0, slash), item.slice(slash + 1)]
}

const resourceRule = object({
  apiGroups: required(names('API groups', text)),
  apiVersions: required(names('API versions')),
  operations: required(names('operations', oneOf('CREATE', 'UPDATE', 'DELETE', 'CONNECT', '*'))),
  resources: required(resources),
  resourceNames: optional(listOf(nonBlank, { unique: (name) => name })),
  scope: optional(oneOf('Cluster', 'Namespaced', '*')),
})

const NEEDS_RULE = 'a matchConstraints with at least one resource rule is required'

/** `spec.matchConstraints`: at least one resource rule. */
export const matchConstraints = object({
  resourceRules: required(
    listRule(listOf(resourceRule), (_rules, path, errors, count) => {
      if (count === 0) errors.add(path, `Required value: ${NEEDS_RULE}`)
    }),
    NEEDS_RULE,
  ),
  excludeResourceRules: defaulted(listOf(resourceRule), () => []),
  objectSelector: optional(labelSelector),
  namespaceSelector: optional(labelSelector),
  matchPolicy: optional(oneOf('Exact', 'Equivalent')),
})

/** The message for a policy without `matchConstraints`. */
export const MISSING_CONSTRAINTS = NEEDS_RULE
