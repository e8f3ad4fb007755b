import type { JsonObject } from '../../../json.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '../../context.ts'
import { fieldAt, getName, listAt, objectAt, objectsAt, stringAt, stringsAt } from '../../fields.ts'
import { resourceText } from '../../status.ts'
import { getQosClass } from '../strategy/pod-spec.ts'
import {
  type Amounts,
  amountsAt,
  compareAmounts,
  isPositive,
  minus,
  plus,
  totalAmounts,
} from './amounts.ts'
import { isMetered, quotaUsage } from './quota-usage.ts'
import { getContainers, getTarget } from './requests.ts'

const QUOTAS = { group: '', resource: 'resourcequotas' }
const NEVER_CHARGED = [
  'bindings',
  'events',
  'events.events.k8s.io',
  'localsubjectaccessreviews.authorization.k8s.io',
]
const CHARGED_ON_UPDATE = ['pods/resize', 'services', 'persistentvolumeclaims']
/** If a quota limits one of these, every container must specify it. */
const MANDATORY = [
  ['cpu', 'requests', 'cpu'],
  ['limits.cpu', 'limits', 'cpu'],
  ['limits.memory', 'limits', 'memory'],
  ['memory', 'requests', 'memory'],
  ['requests.cpu', 'requests', 'cpu'],
  ['requests.memory', 'requests', 'memory'],
] as const

/** Runs after the validating webhooks, so that only what they admit is charged. */
export const RESOURCE_QUOTA: AdmissionPlugin = {
  name: 'ResourceQuota',
  validate(request, context) {
    const { object, namespace } = request
    if (object === null || !isCharged(request)) return
    const resource = resourceText(request.resource.gvr)
    const quotas = context.cluster
      .list(QUOTAS, namespace)
      .filter((quota) => isInScope(quota, resource, object))
    const refuse = (cause: string | undefined) => {
      if (cause) throw forbiddenRequest(request, cause)
    }
    if (resource === 'pods') for (const quota of quotas) refuse(whyUnspecified(quota, object))
    for (const quota of quotas) refuse(whyExceeded(quota, request, context))
  },
}

function isCharged(request: RequestAttributes): boolean {
  const { operation, resource, object, oldObject } = request
  const target = getTarget(request)
  if (!resource.isNamespaced) return false
  if (operation === 'CREATE') return resource.subresource === '' && !NEVER_CHARGED.includes(target)
  return target === 'pods'
    ? hasDeadline(object) !== hasDeadline(oldObject)
    : CHARGED_ON_UPDATE.includes(target)
}

/** The API server reads only the status. A manifest has none yet, so we do the controller's work. */
function hasStatus(quota: JsonObject): boolean {
  return fieldAt(quota, 'status', 'hard') !== undefined
}

function getLimits(quota: JsonObject): Amounts {
  return amountsAt(quota, hasStatus(quota) ? 'status' : 'spec', 'hard')
}

function whyUnspecified(quota: JsonObject, pod: JsonObject): string | undefined {
  if (['requests', 'limits'].some((side) => fieldAt(pod, 'spec', 'resources', side)))
    return undefined
  const hard = getLimits(quota)
  const gaps = MANDATORY.filter(([name]) => hard.has(name)).flatMap(([name, ...path]) => {
    const silent = getContainers(pod, ['containers', 'initContainers'])
      .filter((container) => fieldAt(container, 'resources', ...path) === undefined)
      .map((container) => stringAt(container, 'name'))
    return silent.length > 0 ? [`${name} for: ${silent.sort().join(',')}`] : []
  })
  return gaps.length > 0
    ? `failed quota: ${getName(quota)}: must specify ${gaps.join('; ')}`
    : undefined
}

function whyExceeded(
  quota: JsonObject,
  request: RequestAttributes,
  context: ChainContext,
): string | undefined {
  const resource = resourceText(request.resource.gvr)
  const usageOf = (object: JsonObject | null): Amounts =>
    object && isInScope(quota, resource, object) ? quotaUsage(resource, object) : new Map()
  const at = (amounts: Amounts, name: string) => amounts.get(name) ?? '0'
  const [hard, before, after] = [
    getLimits(quota),
    usageOf(request.oldObject),
    usageOf(request.object),
  ]
  const names = [...hard.keys()].filter((name) => isMetered(resource, name)).sort()
  const requested = new Map(names.map((name) => [name, minus(at(after, name), at(before, name))]))
  const growing = names.filter((name) => isPositive(at(requested, name)))
  const reported = amountsAt(quota, 'status', 'used')
  if (hasStatus(quota) && names.some((name) => !reported.has(name))) {
    return `status unknown for quota: ${getName(quota)}, resources: ${names.join(',')}`
  }
  if (growing.length === 0) return undefined
  const used = hasStatus(quota)
    ? reported
    : totalAmounts([before, ...neighbours(quota, request, context).map(usageOf)])
  const exceeded = growing.filter(
    (name) => compareAmounts(plus(at(used, name), at(requested, name)), at(hard, name)) > 0,
  )
  if (exceeded.length === 0) return undefined
  const list = (amounts: Amounts) =>
    exceeded.map((name) => `${name}=${at(amounts, name)}`).join(',')
  return `exceeded quota: ${getName(quota)}, requested: ${list(requested)}, used: ${list(used)}, limited: ${list(hard)}`
}

/** The other objects of the request's resource and namespace. */
function neighbours(
  quota: JsonObject,
  { resource, namespace, name }: RequestAttributes,
  context: ChainContext,
): JsonObject[] {
  if (!context.cluster.isComplete) {
    context.assume(
      `only the objects given count against ResourceQuota ${namespace}/${getName(quota)}, which has no status`,
    )
  }
  return context.cluster.list(resource.gvr, namespace).filter((object) => getName(object) !== name)
}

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
function isInScope(quota: JsonObject, resource: string, object: JsonObject): boolean {
  const terms: JsonObject[] = [
    ...stringsAt(quota, 'spec', 'scopes').map((scopeName) => ({ scopeName, operator: 'Exists' })),
    ...objectsAt(quota, 'spec', 'scopeSelector', 'matchExpressions'),
  ]
  return terms.every((term) => SCOPES[`${resource} ${term.scopeName}`]?.(object, term))
}

/** What makes a Pod `Terminating` to a quota. */
function hasDeadline(pod: JsonObject | null): boolean {
  return fieldAt(pod, 'spec', 'activeDeadlineSeconds') !== undefined
}

function isBestEffort(pod: JsonObject): boolean {
  return getQosClass(objectAt(pod, 'spec')) === 'BestEffort'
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
