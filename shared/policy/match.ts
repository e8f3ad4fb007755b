import type { AdmissionRequest, Operation } from '../admission/types.ts'
import { getOwn, isJsonObject } from '../json.ts'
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
  return (
    matchesNamespace(constraints.namespaceSelector, request) !== false &&
    matchesObject(constraints.objectSelector, request) &&
    !constraints.excludeResourceRules.some((rule) => matchesRule(rule, request)) &&
    constraints.resourceRules.some((rule) => matchesRule(rule, request))
  )
}

/** Scope, operation, group, version, resource and name must all match, as in the API server. */
function matchesRule(rule: ResourceRule, request: AdmissionRequest): boolean {
  const { group, version } = request.resource
  return (
    matchesScope(rule.scope, request) &&
    matchesOperation(rule.operations, request.operation) &&
    hasOrAll(rule.apiGroups, group) &&
    hasOrAll(rule.apiVersions, version) &&
    rule.resources.some((entry) => matchesResource(entry, request)) &&
    matchesName(rule.resourceNames, request)
  )
}

/** Core `namespaces` are cluster-scoped although their requests carry a namespace. */
function matchesScope(scope: ResourceRule['scope'], request: AdmissionRequest): boolean {
  if (scope === undefined || scope === '*') return true
  const isNamespaced = !isNamespace(request) && (request.namespace ?? '') !== ''
  return isNamespaced === (scope === 'Namespaced')
}

function matchesOperation(operations: readonly string[], operation: Operation): boolean {
  return hasOrAll(operations, operation)
}

/** True when a rule's list has the value or `*`. */
export function hasOrAll(entries: readonly string[], value: string): boolean {
  return entries.includes('*') || entries.includes(value)
}

/** `pods` is no subresource, `pods/*` is pods and all of them, `*` every resource without one, `*` with `/*` everything. */
function matchesResource(entry: string, request: AdmissionRequest): boolean {
  const slash = entry.indexOf('/')
  const resource = slash < 0 ? entry : entry.slice(0, slash)
  const subresource = slash < 0 ? '' : entry.slice(slash + 1)
  return (
    (resource === '*' || resource === request.resource.resource) &&
    (subresource === '*' || subresource === (request.subResource ?? ''))
  )
}

/**
 * Before the API server has generated the name, a listed name matches as a prefix of
 * `generateName`.
 */
function matchesName(names: readonly string[] | undefined, request: AdmissionRequest): boolean {
  if (names === undefined || names.length === 0) return true
  const name = request.name ?? ''
  if (name !== '') return names.includes(name)
  const generateName = generateNameOf(request)
  return generateName !== '' && names.some((listed) => generateName.startsWith(listed))
}

function generateNameOf(request: AdmissionRequest): string {
  const metadata = request.object === null ? undefined : getOwn(request.object, 'metadata')
  const generateName = isJsonObject(metadata) ? getOwn(metadata, 'generateName') : undefined
  return typeof generateName === 'string' ? generateName : ''
}
