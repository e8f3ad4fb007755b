import { type RuleTarget, ruleMismatch } from '../admission/rule.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { mayGenerate } from './generated-name.ts'
import { isNamespace, matchesNamespace, matchesObject } from './selector.ts'
import type { MatchConstraints, ResourceRule } from './types.ts'

/**
 * True when both selectors match, no exclude rule does, and one resource rule does. Rules see
 * `request.resource` and `subResource`: under `matchPolicy: Equivalent` the API server has already
 * converted the object to the version a rule asked for.
 *
 * A namespace selector that needs the namespace's labels passes here; `matchConditions` checks it
 * again once they are read, which happens only if everything else matches.
 */
export function matchesConstraints(
  constraints: MatchConstraints,
  request: AdmissionRequest,
): boolean {
  const target: RuleTarget = {
    group: request.resource.group,
    version: request.resource.version,
    resource: request.resource.resource,
    operation: request.operation,
    subresource: request.subResource ?? '',
    // Core `namespaces` are cluster-scoped although their requests carry a namespace.
    isNamespaced: !isNamespace(request) && (request.namespace ?? '') !== '',
  }
  // Scope, operation, group, version, resource and name must all match, as in the API server.
  const matches = (rule: ResourceRule) => ruleMismatch(rule, target) === undefined
  return (
    constraints.resourceRules.some((rule) => matches(rule) && mayHaveName(rule, request)) &&
    !constraints.excludeResourceRules.some((rule) => matches(rule) && hasName(rule, request)) &&
    matchesNamespace(constraints.namespaceSelector, request) !== false &&
    matchesObject(constraints.objectSelector, request)
  )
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

/** True if the rule has no names, or one that the object has or may still be given. */
function mayHaveName({ resourceNames = [] }: ResourceRule, request: AdmissionRequest): boolean {
  const { name, namePrefix } = request
  const isListed = (each: string) =>
    namePrefix === undefined ? each === name : mayGenerate(namePrefix, each)
  return resourceNames.length === 0 || resourceNames.some(isListed)
}

/** True if the rule has no names, or the one that the object is sure to have. */
function hasName(rule: ResourceRule, request: AdmissionRequest): boolean {
  return request.namePrefix === undefined ? mayHaveName(rule, request) : !rule.resourceNames?.length
}
