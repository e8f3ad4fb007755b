import {
  fieldAt,
  getName,
  listAt,
  objectAt,
  objectsAt,
  stringAt,
  stringsAt,
} from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '../../context.ts'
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

export const QUOTAS = { group: '', resource: 'resourcequotas' }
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
export function hasStatus(quota: JsonObject): boolean {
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

/** What an object uses of the resources that a quota limits. */
export function getUsage(quota: JsonObject, resource: string, object: JsonObject | null): Amounts {
  if (object === null || !isInScope(quota, resource, object)) return new Map()
  const hard = getLimits(quota)
  const usage = [...quotaUsage(resource, object)]
  return new Map(usage.filter(([name]) => hard.has(name) && isMetered(resource, name)))
}

/** The names of the limits that a request would exceed, sorted. */
export function findExceeded(quota: JsonObject, used: Amounts, requested: Amounts): string[] {
  const hard = getLimits(quota)
  const isExceeded = (name: string) =>
    isPositive(at(requested, name)) &&
    compareAmounts(plus(at(used, name), at(requested, name)), at(hard, name)) > 0
  return [...requested.keys()].filter(isExceeded).sort()
}

function at(amounts: Amounts, name: string): string {
  return amounts.get(name) ?? '0'
}

function whyExceeded(
  quota: JsonObject,
  request: RequestAttributes,
  context: ChainContext,
): string | undefined {
  const resource = resourceText(request.resource.gvr)
  const hard = getLimits(quota)
  const before = getUsage(quota, resource, request.oldObject)
  const after = getUsage(quota, resource, request.object)
  const names = [...hard.keys()].filter((name) => isMetered(resource, name)).sort()
  const requested = new Map(names.map((name) => [name, minus(at(after, name), at(before, name))]))
  const reported = amountsAt(quota, 'status', 'used')
  if (hasStatus(quota) && names.some((name) => !reported.has(name))) {
    return `status unknown for quota: ${getName(quota)}, resources: ${names.join(',')}`
  }
  if (![...requested.values()].some(isPositive)) return undefined
  const used = getUse(quota, request, context)
  const exceeded = findExceeded(quota, used, requested)
  if (exceeded.length === 0) return undefined
  const list = (amounts: Amounts) =>
    exceeded.map((name) => `${name}=${at(amounts, name)}`).join(',')
  return `exceeded quota: ${getName(quota)}, requested: ${list(requested)}, used: ${list(used)}, limited: ${list(hard)}`
}

/** How much of a quota is used before the request. */
function getUse(quota: JsonObject, request: RequestAttributes, context: ChainContext): Amounts {
  const { resource, namespace, name, oldObject } = request
  const { cluster } = context
  if (!hasStatus(quota) && !cluster.isComplete) {
    context.assume(
      `only the objects given count against ResourceQuota ${namespace}/${getName(quota)}, which has no status`,
    )
  }
  if (cluster.getQuotaUse) return cluster.getQuotaUse(quota)
  if (hasStatus(quota)) return amountsAt(quota, 'status', 'used')
  const others = cluster.list(resource.gvr, namespace).filter((each) => getName(each) !== name)
  return totalAmounts(
    [oldObject, ...others].map((each) => getUsage(quota, resourceText(resource.gvr), each)),
  )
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
