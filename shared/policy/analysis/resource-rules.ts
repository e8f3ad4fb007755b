import { type RuleTarget, ruleMismatch } from '../../admission/rule.ts'
import { didYouMean } from '../../edit-distance.ts'
import { remember } from '../../remember.ts'
import { BUILT_IN_RESOURCES, type BuiltInResource, isBuiltInGroup } from '../../schema/built-in.ts'
import type { ResourceRule } from '../types.ts'

/** The API server calls only static webhooks for these, so that a broken stored one can always be removed. */
export const ADMISSION_RESOURCES = [
  'mutatingadmissionpolicies',
  'mutatingadmissionpolicybindings',
  'mutatingwebhookconfigurations',
  'validatingadmissionpolicies',
  'validatingadmissionpolicybindings',
  'validatingwebhookconfigurations',
]

/** The admission operation for each API verb. Reads do not go through admission. */
const OPERATIONS = Object.entries({
  create: 'CREATE',
  update: 'UPDATE',
  delete: 'DELETE',
  connect: 'CONNECT',
})

const RECENT_MINOR = 29

/** True if the resource became stable so recently that clusters in use may still serve its beta versions. */
export function mayHaveBetas(resource: BuiltInResource): boolean {
  return resource.since >= RECENT_MINOR
}

const VERSION = /^v\d+((alpha|beta)\d+)?$/

/** Kubernetes 1.38 adds containers to a running Pod through this. The table lacks what is alpha. */
const DYNAMIC_PODS = BUILT_IN_RESOURCES.filter(
  (each) => nameOf(each) === 'pods/ephemeralcontainers',
).map((each) => ({ ...each, subresource: 'dynamic' }))

const TARGETS = [...BUILT_IN_RESOURCES, ...DYNAMIC_PODS].map((resource) => ({
  resource,
  target: { ...resource, operation: '*' } satisfies RuleTarget,
}))

/** The built-in resources that an entry of a rule names, in the rule's groups and in any version. */
export const listNamedResources = remember(
  (apiGroups: readonly string[], entry: string): readonly BuiltInResource[] => {
    const rule = { apiGroups, apiVersions: ['*'], operations: ['*'], resources: [entry] }
    return TARGETS.filter(({ target }) => ruleMismatch(rule, target) === undefined).map(
      ({ resource }) => resource,
    )
  },
  (apiGroups, entry) => [...apiGroups, entry],
)

/**
 * True if an entry that names a built-in resource may name a custom one too. With a wildcard for
 * its group, the name of a built-in resource is taken to mean that one.
 */
export function mayNameCustom(apiGroups: readonly string[], entry: string): boolean {
  return apiGroups.some((group) =>
    group === '*' ? entry.startsWith('*') : mayBeCustomGroup(group),
  )
}

/** True for a wildcard, and for a name that a CRD may have as its group. */
function mayBeCustomGroup(group: string): boolean {
  return group === '*' || (/^[a-z\d-]+(\.[a-z\d-]+)+$/.test(group) && !isBuiltInGroup(group))
}

/** Why no request matches an entry of a rule's `resources`. Undefined if a custom resource may. */
export function explainDeadEntry(rule: ResourceRule, entry: string): string | undefined {
  if (!/^(\*|[a-z][a-z\d-]*)(\/(\*|[a-z\d-]*))?$/.test(entry)) {
    const advice = suggestResource(['*'], entry)
    return `a resource is a plural in lower case, without its group, and * stands only for a whole name${advice}`
  }
  const named = listNamedResources(rule.apiGroups, entry)
  if (named.length === 0) return explainUnknown(rule, entry) ?? explainVersionForm(rule)
  return mayNameCustom(rule.apiGroups, entry)
    ? explainVersionForm(rule)
    : (explainVersions(rule, named) ?? explainRequests(rule, named))
}

/**
 * True if an entry that matches no request resembles a built-in resource, or has one in the wrong
 * group. Any other name may belong to another version of Kubernetes.
 */
export function isMisspelt({ apiGroups }: ResourceRule, entry: string): boolean {
  if (listNamedResources(apiGroups, entry).length > 0) return false
  const [name = ''] = entry.split('/')
  const siblings = listNamedResources(apiGroups, `${name}/*`).map(nameOf)
  return (siblings.length > 0 ? didYouMean(entry, siblings) : suggestResource(['*'], entry)) !== ''
}

function explainVersionForm({ apiVersions }: ResourceRule): string | undefined {
  return apiVersions.some((version) => /^(\*|[a-z][a-z\d-]*)$/.test(version))
    ? undefined
    : `there is no version ${quoteAll(apiVersions)}: write the part of an apiVersion after the slash`
}

function explainUnknown(rule: ResourceRule, entry: string) {
  const { apiGroups } = rule
  const elsewhere = distinct(listNamedResources(['*'], entry).map(({ group }) => group))
  const custom = apiGroups.filter(mayBeCustomGroup)
  const [name = ''] = entry.split('/')
  if (name === '*') return custom.length > 0 ? undefined : explainGroups(apiGroups, entry)
  if (elsewhere.length > 0) {
    return custom.every((group) => didYouMean(group, elsewhere) !== '')
      ? `it is in the API group ${quoteAll(elsewhere)}: add that to apiGroups`
      : undefined
  }
  const parents = listNamedResources(apiGroups, `${name}/*`)
  if (parents.length > 0) {
    const names = distinct(parents.filter(isAdmitted).map(nameOf))
    return `there is no such subresource: write ${quoteAll(names)}`
  }
  const singular = listNamedResources(apiGroups, '*').find(
    ({ kind }) => kind.toLowerCase() === name,
  )
  if (singular) return `a resource is a plural${suggestResource(apiGroups, entry)}`
  if (custom.length > 0) return undefined
  const advice = suggestResource(['*'], entry)
  return advice === '' ? explainUnlisted(rule, entry) : explainGroups(apiGroups, entry, advice)
}

/**
 * Explains a resource name that resembles no built-in one. Returns undefined if it may belong to
 * another version of Kubernetes.
 */
function explainUnlisted({ apiGroups, apiVersions, resources }: ResourceRule, entry: string) {
  const isUnstable = apiVersions.some((version) => /alpha|beta/.test(version))
  // A rule for several Kubernetes versions may list removed resources beside existing ones.
  if (isUnstable && resources.some((each) => listNamedResources(apiGroups, each).length > 0))
    return undefined
  const reason = explainGroups(apiGroups, entry)
  // Kubernetes adds new resources only to API groups whose name is a domain.
  if (!apiGroups.some((group) => group.includes('.') && isBuiltInGroup(group))) return reason
  return isUnstable || apiVersions.includes('*')
    ? undefined
    : `${reason}, or write apiVersions: ["*"] for a resource of a newer Kubernetes`
}

function explainGroups(apiGroups: readonly string[], entry: string, advice = ''): string {
  if (apiGroups.some(isBuiltInGroup) || advice !== '') {
    const what = entry.startsWith('*/') ? 'subresource' : 'resource'
    return `there is no such ${what} in the API group ${quoteAll(apiGroups)}${advice || ': take its name and group from kubectl api-resources'}`
  }
  return `there is no API group ${quoteAll(apiGroups)}: write the part of an apiVersion before the slash, or "" for v1`
}

/** Returns a "did you mean" suffix for a message, if the entry is a kind or a misspelt resource. */
function suggestResource(apiGroups: readonly string[], entry: string): string {
  const [written = '', ...below] = entry.toLowerCase().split('/')
  const name = written.replace(/\..*/, '')
  const all = listNamedResources(apiGroups, '*')
  const meant = all.find(({ kind, resource }) => [kind.toLowerCase(), resource].includes(name))
  if (meant) return `; did you mean "${[meant.resource, ...below].join('/')}"?`
  return didYouMean(entry, listNamedResources(apiGroups, '*/*').map(nameOf))
}

function explainVersions({ apiVersions }: ResourceRule, named: readonly BuiltInResource[]) {
  const served = distinct(named.map(({ version }) => version))
  const isRecent = named.some(mayHaveBetas)
  const mayBeServed = (version: string) =>
    version === '*' || served.includes(version) || (isRecent && VERSION.test(version))
  return apiVersions.some(mayBeServed)
    ? undefined
    : `it is not served in the version ${quoteAll(apiVersions)}: add ${quoteAll(served)} to apiVersions`
}

function explainRequests({ operations, scope }: ResourceRule, named: readonly BuiltInResource[]) {
  const sent = distinct(named.filter(isAdmitted).flatMap(listOperations))
  if (sent.length === 0 && named.some(({ resource }) => ADMISSION_RESOURCES.includes(resource)))
    return 'the API server sends no request for it to a webhook, unless the webhook is static: in any other cluster, limit it with RBAC'
  if (sent.length === 0)
    return 'the API server sends no request for it to a webhook: remove it, and limit it with RBAC'
  if (!operations.some((each) => each === '*' || sent.includes(each)))
    return `its requests have the operation ${sent.join(' or ')}: add that to operations`
  const actual = distinct(named.map((each) => (each.isNamespaced ? 'Namespaced' : 'Cluster')))
  return scope === undefined || scope === '*' || actual.includes(scope)
    ? undefined
    : `its scope is ${actual[0]}: remove scope from the rule`
}

export function isAdmitted(resource: BuiltInResource): boolean {
  return listOperations(resource).length > 0 && !ADMISSION_RESOURCES.includes(resource.resource)
}

function listOperations({ verbs }: BuiltInResource): string[] {
  return OPERATIONS.flatMap(([verb, operation]) => (verbs.includes(verb) ? operation : []))
}

function nameOf({ resource, subresource }: BuiltInResource): string {
  return subresource === '' ? resource : `${resource}/${subresource}`
}

function distinct<T>(items: readonly T[]): T[] {
  return [...new Set(items)]
}

function quoteAll(items: readonly string[]): string {
  return items.map((each) => JSON.stringify(each)).join(' or ')
}
