import type { JsonObject } from '../../../json.ts'
import { fieldAt, listAt, objectAt, objectsAt, stringAt, stringsAt } from '../../fields.ts'
import { qosClassOf } from '../strategy/pod-spec.ts'

type Scope = (object: JsonObject, term: JsonObject) => boolean

/** By resource and scope name. */
const SCOPES: Readonly<Record<string, Scope>> = {
  'pods Terminating': hasDeadline,
  'pods NotTerminating': (pod) => !hasDeadline(pod),
  'pods BestEffort': isBestEffort,
  'pods NotBestEffort': (pod) => !isBestEffort(pod),
  'pods PriorityClass': (pod, term) => selects(term, [stringAt(pod, 'spec', 'priorityClassName')]),
  'pods CrossNamespacePodAffinity': hasCrossNamespaceAffinity,
  'persistentvolumeclaims VolumeAttributesClass': (claim, term) =>
    selects(term, [
      stringAt(claim, 'spec', 'volumeAttributesClassName'),
      stringAt(claim, 'status', 'currentVolumeAttributesClassName'),
      stringAt(claim, 'status', 'modifyVolumeStatus', 'targetVolumeAttributesClassName'),
    ]),
}

/** True when an object of this resource is within every scope of the quota. */
export function isInScope(quota: JsonObject, resource: string, object: JsonObject): boolean {
  const terms: JsonObject[] = [
    ...stringsAt(quota, 'spec', 'scopes').map((scopeName) => ({ scopeName, operator: 'Exists' })),
    ...objectsAt(quota, 'spec', 'scopeSelector', 'matchExpressions'),
  ]
  return terms.every((term) => SCOPES[`${resource} ${term.scopeName}`]?.(object, term))
}

/** What makes a Pod `Terminating` to a quota. */
export function hasDeadline(pod: JsonObject | null): boolean {
  return fieldAt(pod, 'spec', 'activeDeadlineSeconds') !== undefined
}

function isBestEffort(pod: JsonObject): boolean {
  return qosClassOf(objectAt(pod, 'spec')) === 'BestEffort'
}

function selects(term: JsonObject, classes: string[]): boolean {
  const names = classes.filter(Boolean)
  const values = stringsAt(term, 'values')
  if (term.operator === 'In') return names.some((name) => values.includes(name))
  if (term.operator === 'NotIn')
    return names.length === 0 || names.some((name) => !values.includes(name))
  return term.operator === (names.length > 0 ? 'Exists' : 'DoesNotExist')
}

function hasCrossNamespaceAffinity(pod: JsonObject): boolean {
  return ['podAffinity', 'podAntiAffinity']
    .map((field) => fieldAt(pod, 'spec', 'affinity', field))
    .flatMap((rules) => [
      ...objectsAt(rules, 'requiredDuringSchedulingIgnoredDuringExecution'),
      ...objectsAt(rules, 'preferredDuringSchedulingIgnoredDuringExecution').map(
        (each) => each.podAffinityTerm,
      ),
    ])
    .some((term) => listAt(term, 'namespaces').length > 0 || fieldAt(term, 'namespaceSelector'))
}
