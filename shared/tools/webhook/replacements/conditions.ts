import { MAX_REFERENCE_CHARS } from '../../../limits/review.ts'
import type { ResourceRule } from '../../../policy/types.ts'
import { FIELDS_TIME, MAY_DIFFER, NOT_LISTED } from '../../apiserver/verified-list.ts'
import { enclose } from '../condition-forms.ts'
import { HAS_CONTROLLER } from '../owned.ts'
import { matchesResource } from '../rules.ts'
import type { WebhookCondition, WebhookOptions, WebhookPhase } from '../types.ts'
import { formatFilter } from './filter/apply.ts'
import type { ImageFilter } from './filter/plan.ts'
import {
  GRANT_REASON,
  HOUR_CHARS,
  MAX_LISTED_ITEMS,
  PINNED_VERB,
  VERIFIED_ACCOUNT,
  VERIFIED_BINDING,
  VERIFIED_GROUP,
  VERIFIED_ROLE,
} from './names.ts'

export { NOT_LISTED }

/** The name of the match condition that skips the role with the list, and its binding. */
export const NOT_THE_LIST = 'countersign.dev/not-verified-role'

/** What a list's condition is made of. */
export interface ListTerms {
  /** The resource of its rules in the role. It covers the policies and the settings. */
  hash: string
  filter: ImageFilter
  /** The webhook's own conditions whose errors deny a Pod. */
  fallible: readonly WebhookCondition[]
  /** The functions would admit every update that only removes finalizers. */
  skipsFinalizers: boolean
}

const all = (terms: readonly string[]) => terms.join(' && ')

const IS_OWNED_POD = all([
  "request.resource.group == ''",
  "request.resource.resource == 'pods'",
  "request.?subResource.orValue('') == ''",
  "request.operation in ['CREATE', 'UPDATE']",
  `size(object.metadata.?ownerReferences.orValue([])) <= ${MAX_LISTED_ITEMS}`,
  HAS_CONTROLLER,
])

const FINALIZERS = 'object.metadata.?finalizers.orValue([])'
const OLD_FINALIZERS = 'oldObject.metadata.?finalizers.orValue([])'

/** Any other change, even of a label, can bring a Pod under a policy. This request cannot change the status. */
export const ONLY_REMOVES_FINALIZERS = all([
  `size(${FINALIZERS}) < size(${OLD_FINALIZERS})`,
  'object.spec == oldObject.spec',
  `oldObject.metadata.all(k, ${MAY_DIFFER} || k in object.metadata)`,
  `object.metadata.all(k, ${MAY_DIFFER} || k in oldObject.metadata && object.metadata[k] == oldObject.metadata[k])`,
  `${FINALIZERS}.all(f, f in ${OLD_FINALIZERS})`,
])

const CONTAINERS = 'object.spec.containers'
const INIT_CONTAINERS = 'object.spec.?initContainers.orValue([])'
const VOLUMES = 'object.spec.?volumes.orValue([])'

const IMAGES = [
  ...[CONTAINERS, INIT_CONTAINERS].map((list) => `${list}.map(c, c.?image.orValue(''))`),
  `${VOLUMES}.filter(v, has(v.image)).map(v, v.image.?reference.orValue(''))`,
].join(', ')

/** The API server sets the timestamp after the mutating webhooks, whatever the request had. */
const CREATED = 'string(object.metadata.creationTimestamp)'

/** CEL for the verb of a creation in a validating webhook, and for that of any other request. */
export const VERBS = {
  hour: `${CREATED}.substring(0, ${HOUR_CHARS})`,
  pinned: `'${PINNED_VERB}'`,
}

/**
 * CEL that is true if the list has an entry. `name` and `verb` are CEL too. The question takes
 * 350,000 of an expression's cost limit of 1,000,000.
 */
export function askList(hash: string, name: string, verb: string): string {
  const { namespace, name: account } = VERIFIED_ACCOUNT
  const answer = `authorizer.serviceAccount('${namespace}', '${account}').group('${VERIFIED_GROUP}').resource('${hash}').name(${name}).check(${verb})`
  // Any other grant, such as a wildcard for all service accounts, would list every Pod.
  return `[${answer}].all(answer, answer.allowed() && answer.reason().startsWith('${GRANT_REASON}'))`
}

const ASKED_HASH = /\.resource\('([0-9a-f]+)'\)/

/** The hash in the text that `askList` has written. */
export function findAskedHash(expression: string): string | undefined {
  return ASKED_HASH.exec(expression)?.[1]
}

function isListed({ hash, filter }: ListTerms, phase: WebhookPhase): string {
  const isMutate = phase === 'mutate'
  // This is the same name as that of `formatEntryName`.
  const name = `request.namespace + ' ' + ${formatFilter(filter)}.map(l, string(size(l)) + '=' + l.join(',')).join(' ')`
  const hasEntry = all([
    `images.all(l, l.all(i, size(i) <= ${MAX_REFERENCE_CHARS}))`,
    askList(hash, name, isMutate ? VERBS.pinned : VERBS.hour),
  ])
  const inTime = filter.terms.some(({ until }) => until !== undefined)
    ? `[${isMutate ? FIELDS_TIME : CREATED}].all(created, ${hasEntry})`
    : hasEntry
  return all([
    `size(${CONTAINERS}) + size(${INIT_CONTAINERS}) + size(${VOLUMES}) <= ${MAX_LISTED_ITEMS}`,
    `[[${IMAGES}]].all(images, ${inTime})`,
  ])
}

/** The match condition that skips a controller's new Pod if it is listed, and the removal of its finalizers. */
export function notListedCondition(list: ListTerms, phase: WebhookPhase): WebhookCondition {
  const ofUpdate = list.skipsFinalizers ? ONLY_REMOVES_FINALIZERS : 'false'
  const isSkipped = `request.operation == 'UPDATE' ? ${ofUpdate} : ${isListed(list, phase)}`
  // A false condition hides the errors of the others, which would have denied the request. So this
  // one shares them.
  const own = phase === 'validate' ? list.fallible : []
  const shared = own.map(({ expression }) => `size([${enclose(expression)}]) == 1`)
  return { name: NOT_LISTED, expression: `!(${all([IS_OWNED_POD, `(${isSkipped})`, ...shared])})` }
}

export function findNotListed({
  matchConditions = [],
}: {
  matchConditions?: readonly WebhookCondition[]
}): WebhookCondition | undefined {
  return matchConditions.find(({ name }) => name === NOT_LISTED)
}

/** True for two conditions that differ at most in the entry that they ask for. */
export function differOnlyInHash(one: WebhookCondition, other: WebhookCondition): boolean {
  const strip = ({ expression }: WebhookCondition) => expression.replace(ASKED_HASH, '')
  return one.name === NOT_LISTED && strip(one) === strip(other)
}

const RBAC = 'rbac.authorization.k8s.io'

/** The names alone would let any role or binding past the policies, so each may grant only entries. */
const IS_THE_LIST = all([
  `request.resource.group == '${RBAC}'`,
  `(${[
    all([
      "request.resource.resource == 'clusterroles'",
      `request.?name.orValue('') == '${VERIFIED_ROLE}'`,
      `(object == null || !has(object.aggregationRule) && (!has(object.rules) || object.rules == null || object.rules.all(r, r.?apiGroups.orValue([]) == ['${VERIFIED_GROUP}'])))`,
    ]),
    all([
      "request.resource.resource == 'clusterrolebindings'",
      `request.?name.orValue('') == '${VERIFIED_BINDING}'`,
      `(object == null || object.roleRef.name == '${VERIFIED_ROLE}')`,
    ]),
  ].join(' || ')})`,
])

export const NOT_THE_LIST_CONDITION: WebhookCondition = {
  name: NOT_THE_LIST,
  expression: `!(${IS_THE_LIST})`,
}

export function matchesTheList(rules: readonly ResourceRule[]): boolean {
  return ['clusterroles', 'clusterrolebindings'].some((resource) =>
    matchesResource(rules, { group: RBAC, resource }, ['CREATE', 'UPDATE', 'DELETE']),
  )
}

/**
 * The match condition that lets a refresh and the emergency step work while the functions are down.
 * Undefined if the webhook would get neither object.
 */
export function notTheListCondition(
  rules: readonly ResourceRule[],
  { replacements }: WebhookOptions,
): WebhookCondition | undefined {
  return replacements && matchesTheList(rules) ? NOT_THE_LIST_CONDITION : undefined
}
