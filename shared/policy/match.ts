import { type RuleTarget, ruleMismatch } from '../admission/rule.ts'
import type { AdmissionRequest, GroupVersionResource } from '../admission/types.ts'
import { mayGenerate } from './generated-name.ts'
import { isNamespace, matchesNamespace, matchesObject } from './selector.ts'
import type { MatchConstraints, ResourceRule } from './types.ts'

/** The built-in resources that every cluster serves in two versions or groups. */
export const EQUIVALENT_RESOURCES: readonly (readonly GroupVersionResource[])[] = [
  ['v1', 'v2'].map((version) => ({
    group: 'autoscaling',
    version,
    resource: 'horizontalpodautoscalers',
  })),
  ['', 'events.k8s.io'].map((group) => ({ group, version: 'v1', resource: 'events' })),
]

/**
 * True when both selectors match, no exclude rule does, and one resource rule does. Under
 * `matchPolicy: Equivalent` the API server has already converted the object to a version that a
 * resource rule asks for, and an exclude rule for one version leaves out the others too.
 *
 * A namespace selector that needs the namespace's labels passes here; `matchConditions` checks it
 * again once they are read, which happens only if everything else matches.
 */
export function matchesConstraints(
  constraints: MatchConstraints,
  request: AdmissionRequest,
): boolean {
  const { resource, requestResource = resource } = request
  const isExact = constraints.matchPolicy === 'Exact'
  const excludes = (rule: ResourceRule) =>
    (isExact ? [requestResource] : listEquivalents(request)).some((each) =>
      matchesRule(rule, request, each),
    ) &&
    // An object whose name is yet to be generated can always get one that is not listed.
    (request.namePrefix === undefined || !hasNames(rule))
  return (
    isIncluded(constraints, request, resource) &&
    (!isExact || isIncluded(constraints, request, requestResource)) &&
    !constraints.excludeResourceRules.some(excludes) &&
    matchesNamespace(constraints.namespaceSelector, request) !== false &&
    matchesObject(constraints.objectSelector, request)
  )
}

/**
 * True if the object was converted although a rule matches it as it was sent. That happens where
 * the rules with `resourceNames` have a webhook of their own, and the policy's other webhook then
 * gets the object in the version that counts.
 */
export function isNeedlesslyConverted(
  constraints: MatchConstraints,
  request: AdmissionRequest,
): boolean {
  const { resource, requestResource = resource } = request
  return (
    !isSameResource(resource, requestResource) &&
    constraints.resourceRules.some(hasNames) &&
    isIncluded(constraints, request, requestResource)
  )
}

export function hasNames({ resourceNames = [] }: ResourceRule): boolean {
  return resourceNames.length > 0
}

function isIncluded(
  { resourceRules }: MatchConstraints,
  request: AdmissionRequest,
  resource: GroupVersionResource,
): boolean {
  return resourceRules.some((rule) => matchesRule(rule, request, resource))
}

/** The loader refuses an exclude rule whose effect depends on further versions. */
function listEquivalents({ resource, requestResource = resource }: AdmissionRequest) {
  const known = EQUIVALENT_RESOURCES.find((all) =>
    all.some((each) => isSameResource(each, resource)),
  )
  return known ?? [resource, requestResource]
}

function isSameResource(a: GroupVersionResource, b: GroupVersionResource): boolean {
  return a.resource === b.resource && a.group === b.group && a.version === b.version
}

/** Scope, operation, group, version, resource and name must all match, as in the API server. */
function matchesRule(
  rule: ResourceRule,
  request: AdmissionRequest,
  { group, version, resource }: GroupVersionResource,
): boolean {
  const target: RuleTarget = {
    group,
    version,
    resource,
    operation: request.operation,
    subresource: request.subResource ?? '',
    // Core `namespaces` are cluster-scoped although their requests carry a namespace.
    isNamespaced: !isNamespace(request) && (request.namespace ?? '') !== '',
  }
  return ruleMismatch(rule, target) === undefined && mayHaveName(rule, request)
}

/** True if the rule has no names, or one that the object has or may still be given. */
function mayHaveName({ resourceNames = [] }: ResourceRule, request: AdmissionRequest): boolean {
  const { name, namePrefix } = request
  const isListed = (each: string) =>
    namePrefix === undefined ? each === name : mayGenerate(namePrefix, each)
  return resourceNames.length === 0 || resourceNames.some(isListed)
}

/** What a rule is compared with when a Pod is created. */
export const POD_CREATION: RuleTarget = {
  group: '',
  version: 'v1',
  resource: 'pods',
  subresource: '',
  operation: 'CREATE',
  isNamespaced: true,
}

/** True if one of the rules is about the creation of Pods. */
export function matchesPodCreation({ resourceRules }: MatchConstraints): boolean {
  return resourceRules.some((rule) => ruleMismatch(rule, POD_CREATION) === undefined)
}
