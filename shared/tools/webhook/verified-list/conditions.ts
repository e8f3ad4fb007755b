import { MAX_REFERENCE_CHARS } from '../../../limits/review.ts'
import type { CompiledPolicy, ResourceRule } from '../../../policy/types.ts'
import { FIELDS_TIME, MAY_DIFFER, NOT_LISTED } from '../../apiserver/verified-list.ts'
import { enclose } from '../condition-forms.ts'
import { DIGEST_MAP } from '../digest-map/format.ts'
import { HAS_CONTROLLER } from '../owned.ts'
import { matchesResource } from '../rules.ts'
import type { WebhookCondition, WebhookOptions, WebhookPhase } from '../types.ts'
import { formatFilter } from './filter/apply.ts'
import type { ImageFilter } from './filter/types.ts'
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

/** The name of the match condition that skips the verified list's ClusterRole and its binding. */
export const NOT_THE_LIST = 'countersign.dev/not-verified-role'

/** The inputs of the match condition that skips Pods on the verified list. */
export interface ListTerms {
  /** The hash of the policies and settings. The ClusterRole's rules use it as their resource. */
  hash: string
  filter: ImageFilter
  /** The webhook's other match conditions that can end in an error and thereby deny a Pod. */
  fallible: readonly WebhookCondition[]
  /** The functions would admit every update that only removes finalizers. */
  skipsFinalizers: boolean
  /** Present if a webhook may pin a tag of a listed Pod. */
  exemptTags?: ExemptTags
}

/** How the exempt tags of a listed Pod get their digests. */
export interface ExemptTags {
  /** The policies that may pin them. */
  policies: readonly CompiledPolicy[]
  /** The timeout of the webhook's twin. Without a twin, the Pod goes to the webhook itself. */
  twinSeconds: number | undefined
  /** False if such a Pod needs the functions during an outage. */
  failsOpen: boolean
}

const all = (terms: readonly string[]) => terms.join(' && ')

const HAS_FEW_OWNERS = `size(object.metadata.?ownerReferences.orValue([])) <= ${MAX_LISTED_ITEMS}`

const IS_OWNED_POD = all([
  "request.resource.group == ''",
  "request.resource.resource == 'pods'",
  "request.?subResource.orValue('') == ''",
  "request.operation in ['CREATE', 'UPDATE']",
  HAS_FEW_OWNERS,
  HAS_CONTROLLER,
])

const FINALIZERS = 'object.metadata.?finalizers.orValue([])'
const OLD_FINALIZERS = 'oldObject.metadata.?finalizers.orValue([])'

/**
 * CEL that is true if an update only removes finalizers. Any other change, even of a label, can
 * make a policy match the Pod. The status is not compared, because only a request for the
 * subresource can change it.
 */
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

/** CEL for the images of a Pod's containers, init containers and volumes, as three lists. */
export const IMAGES = [
  ...[CONTAINERS, INIT_CONTAINERS].map((list) => `${list}.map(c, c.?image.orValue(''))`),
  `${VOLUMES}.filter(v, has(v.image)).map(v, v.image.?reference.orValue(''))`,
].join(', ')

/** A client cannot forge this time, because the API server sets it after the mutating webhooks. */
const CREATED = 'string(object.metadata.creationTimestamp)'

/**
 * CEL for the RBAC verb of a lookup. A validating webhook uses `hour` for a creation, so that
 * entries expire. All other lookups use `pinned`.
 */
export const VERBS = {
  hour: `${CREATED}.substring(0, ${HOUR_CHARS})`,
  pinned: `'${PINNED_VERB}'`,
}

/**
 * Returns CEL that is true if the verified list has the entry `name`. `name` and `verb` are CEL
 * too. The authorizer check uses 350,000 of an expression's cost limit of 1,000,000.
 */
export function askList(hash: string, name: string, verb: string): string {
  const { namespace, name: account } = VERIFIED_ACCOUNT
  const answer = `authorizer.serviceAccount('${namespace}', '${account}').group('${VERIFIED_GROUP}').resource('${hash}').name(${name}).check(${verb})`
  // Only the list's own binding counts. Any other grant, such as a wildcard for all service
  // accounts, would make every Pod look verified.
  return `[${answer}].all(answer, answer.allowed() && answer.reason().startsWith('${GRANT_REASON}'))`
}

const IS_SMALL = `size(${CONTAINERS}) + size(${INIT_CONTAINERS}) + size(${VOLUMES}) <= ${MAX_LISTED_ITEMS}`

const HAS_TAG = "images.exists(l, l.exists(i, !i.contains('@')))"

function isListed({ hash, filter, exemptTags }: ListTerms, phase: WebhookPhase): string {
  const isMutate = phase === 'mutate'
  const takesTags = isMutate && exemptTags !== undefined && exemptTags.twinSeconds === undefined
  // This CEL must give the same name as `formatEntryName`.
  const name = `request.namespace + ' ' + ${formatFilter(filter)}.map(l, string(size(l)) + '=' + l.join(',')).join(' ')`
  const hasEntry = all([
    ...(takesTags ? [`!${HAS_TAG}`] : []),
    `images.all(l, l.all(i, size(i) <= ${MAX_REFERENCE_CHARS}))`,
    askList(hash, name, isMutate ? VERBS.pinned : VERBS.hour),
  ])
  const inTime = filter.terms.some(({ until }) => until !== undefined)
    ? `[${isMutate ? FIELDS_TIME : CREATED}].all(created, ${hasEntry})`
    : hasEntry
  return all([IS_SMALL, `[[${IMAGES}]].all(images, ${inTime})`])
}

/** CEL that is true if a new Pod could be listed, and has an image without a digest. */
export const IS_OWNED_WITH_TAG = all([
  HAS_FEW_OWNERS,
  HAS_CONTROLLER,
  IS_SMALL,
  `[[${IMAGES}]].all(images, ${HAS_TAG})`,
])

/**
 * The match condition that skips the creation of a controller's Pod that is on the verified list.
 * With `skipsFinalizers`, it also skips updates that only remove an owned Pod's finalizers.
 */
export function notListedCondition(list: ListTerms, phase: WebhookPhase): WebhookCondition {
  const ofUpdate = list.skipsFinalizers ? ONLY_REMOVES_FINALIZERS : 'false'
  const isSkipped = `request.operation == 'UPDATE' ? ${ofUpdate} : ${isListed(list, phase)}`
  // If one match condition is false, the API server ignores the errors of the others, although they
  // should deny the request. So this condition evaluates them too, and gets the same errors.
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

const RBAC = 'rbac.authorization.k8s.io'

/**
 * Skips a request about the verified list's binding, or about a ClusterRole for which `isNamed`
 * holds. It checks their content too, or else any role or binding could bypass the policies by using
 * these names.
 */
function createNotTheList(isNamed: string): WebhookCondition {
  const isTheList = all([
    `request.resource.group == '${RBAC}'`,
    `(${[
      all([
        "request.resource.resource == 'clusterroles'",
        `request.?name.orValue('') ${isNamed}`,
        `(object == null || !has(object.aggregationRule) && (!has(object.rules) || object.rules == null || object.rules.all(r, r.?apiGroups.orValue([]) == ['${VERIFIED_GROUP}'])))`,
      ]),
      all([
        "request.resource.resource == 'clusterrolebindings'",
        `request.?name.orValue('') == '${VERIFIED_BINDING}'`,
        `(object == null || object.roleRef.name == '${VERIFIED_ROLE}')`,
      ]),
    ].join(' || ')})`,
  ])
  return { name: NOT_THE_LIST, expression: `!(${isTheList})` }
}

const WITHOUT_MAP = createNotTheList(`== '${VERIFIED_ROLE}'`)

/** The API server sends no webhook the digest map's policy or binding, so only its role is named. */
const WITH_MAP = createNotTheList(`in ['${VERIFIED_ROLE}', '${DIGEST_MAP}']`)

export const NOT_THE_LIST_FORMS = [WITHOUT_MAP, WITH_MAP]

export function matchesTheList(rules: readonly ResourceRule[]): boolean {
  return ['clusterroles', 'clusterrolebindings'].some((resource) =>
    matchesResource(rules, { group: RBAC, resource }, ['CREATE', 'UPDATE', 'DELETE']),
  )
}

/**
 * The match condition that skips the verified list's ClusterRole and binding, and the digest map's
 * ClusterRole, so that they can be updated or deleted while the functions are down. Undefined if the
 * rules match none of them.
 */
export function notTheListCondition(
  rules: readonly ResourceRule[],
  { replacements }: WebhookOptions,
): WebhookCondition | undefined {
  if (!replacements || !matchesTheList(rules)) return undefined
  return replacements.hasDigestMap ? WITH_MAP : WITHOUT_MAP
}
