import { MARK, MARK_ANNOTATION } from '../../../admission/digest-mark.ts'
import { escapePointer } from '../../../admission/pointer.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../../../seal/annotation.ts'
import type { WebhookOptions } from '../types.ts'
import { MAX_LISTED_ITEMS } from '../verified-list/names.ts'
import { DIGEST, DIGEST_MAP, REVISION_LABEL, SCHEDULED_TIME } from './format.ts'
import { FALLBACK_RULES, findFallbacks, findOwnImages, hasOwnImages } from './search.ts'

// The API server runs a MutatingAdmissionPolicy before the webhooks, and both once more if the Pod
// has changed. The first time, this policy marks a Pod for which the digest map has a digest. The
// second time, it writes the map's digests where mutate could not decide. It depends on no policy of
// the project, so only an administrator ever has to write it.

const ANNOTATIONS = 'object.metadata.?annotations.orValue({})'
const MARK_TEXT = `object.metadata.?annotations[?'${MARK_ANNOTATION}'].orValue('')`

/** A Pod with more is not marked, since the API server might then refuse it for their size. */
const MAX_ANNOTATION_BYTES = 100_000

/** Nor is a Pod with more annotations, since a loop's time grows with the square of its length. */
const MAX_ANNOTATIONS = 500

const LISTS = {
  containers: 'object.spec.containers',
  initContainers: 'object.spec.?initContainers.orValue([])',
  volumes: 'object.spec.?volumes.orValue([])',
}

const ALL_OWNERS = 'object.metadata.?ownerReferences.orValue([])'
const OWNERS = `${ALL_OWNERS}.filter(owner, owner.?controller.orValue(false))`
const REVISION = `object.metadata.?labels[?'${REVISION_LABEL}'].orValue('')`

/** This CEL must give every key that `listOwnerKeys` gives. */
const KEYS = `owner.kind == 'Job' && owner.name.matches('${SCHEDULED_TIME}') ? [owner.name.substring(0, size(owner.name) - 9)] : ${REVISION} == '' ? [string(owner.uid)] : [string(owner.uid) + '/' + ${REVISION}, string(owner.uid)]`

/** CEL for the images that the map has for the Pod's owner, each as tag@digest. */
const KNOWN = `${OWNERS}.map(owner, ${KEYS})[0].map(key, ${findOwnImages('key')}).flatten()`

const HAS_OWN = `${OWNERS}.exists(owner, (${KEYS}).exists(key, ${hasOwnImages('key')}))`

const IS_OWNED = `size(${ALL_OWNERS}) <= ${MAX_LISTED_ITEMS} && size(${OWNERS}) == 1`

const IS_SMALL = `${Object.values(LISTS)
  .map((list) => `size(${list})`)
  .join(' + ')} <= ${MAX_LISTED_ITEMS}`

const TAGS = `((${LISTS.containers} + ${LISTS.initContainers}).map(each, each.?image.orValue('')) + ${LISTS.volumes}.map(each, each.?image.reference.orValue(''))).filter(image, image != '' && !image.contains('@'))`

// A Pod without such a tag is not marked, because a listed Pod would then wait for mutate in vain.
const HAS_FALLBACK = `${IS_SMALL} && [${FALLBACK_RULES}].exists(rules, size(rules) > 0 && (${TAGS}.map(tag, ' ' + tag + '@') + [${LISTS.containers}[?0].image.orValue('?') + ' ']).exists(text, size(${findFallbacks('rules', 'text')}) > 0))`

// A Pod that these conditions leave out is not patched, so it costs no second round of admission.
// They cannot use variables, and the API server evaluates each of them whatever the others give.
const MATCH_CONDITIONS = [
  { name: 'small', expression: IS_SMALL },
  {
    // Outcomes without a mark mean that mutate has answered, and another webhook has removed the mark.
    name: 'undecided',
    expression: `[${MARK_TEXT}].all(mark, mark == '' ? !('${OUTCOMES_ANNOTATION}' in ${ANNOTATIONS}) && ${IS_OWNED} && (${HAS_OWN} || ${HAS_FALLBACK}) : mark == '${MARK.waiting}' || mark.startsWith('${MARK.needed} '))`,
  },
]

const toPath = (annotation: string) => `/metadata/annotations/${escapePointer(annotation)}`

const VARIABLES = {
  isOwned: IS_OWNED,
  known: KNOWN,
  fallbacks: FALLBACK_RULES,
  mark: MARK_TEXT,
  // The path and the image of each container and image volume.
  places: [
    ...(['containers', 'initContainers'] as const).map(
      (list) =>
        `${LISTS[list]}.transformList(at, each, has(each.image), ['/spec/${list}/' + string(at) + '/image', string(each.image)])`,
    ),
    `${LISTS.volumes}.transformList(at, each, each.?image.reference.hasValue(), ['/spec/volumes/' + string(at) + '/image/reference', string(each.image.reference)])`,
  ].join(' + '),
  open: `variables.places.filter(place, !place[1].contains('@') && (variables.mark == '${MARK.waiting}' || place[1] in variables.mark.split(' ')))`,
  // The same, followed by the owner's images for that tag.
  owned: `variables.open.map(place, place + variables.known.filter(image, image.startsWith(place[1] + '@')))`,
  // The same, with the fallback if the owner has none. The map cannot name another repository.
  found: `!variables.isOwned ? [] : variables.owned.map(place, size(place) > 2 ? place : place + ${findFallbacks('variables.fallbacks', "' ' + place[1] + '@'")}.map(digest, place[1] + '@' + digest)).filter(place, size(place) > 2 && place[2].substring(size(place[1]) + 1).matches('^${DIGEST}$'))`,
  hasRoom: `size(${ANNOTATIONS}) <= ${MAX_ANNOTATIONS} && ${ANNOTATIONS}.map(key, size(key) + size(bytes(string(object.metadata.annotations[key])))).sum() < ${MAX_ANNOTATION_BYTES}`,
}

const ADD_MARK = `has(object.metadata.annotations) ? [JSONPatch{op: 'add', path: '${toPath(MARK_ANNOTATION)}', value: '${MARK.waiting}'}] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {'${MARK_ANNOTATION}': '${MARK.waiting}'}}]`

const WRITE_DIGESTS = [
  "variables.found.map(place, JSONPatch{op: 'replace', path: place[0], value: place[2]})",
  `[JSONPatch{op: 'replace', path: '${toPath(MARK_ANNOTATION)}', value: '${MARK.used} ' + variables.found.map(place, place[1]).distinct().join(' ')}]`,
  // What mutate has said about the bare tags is no longer true of this Pod.
  `['${OUTCOMES_ANNOTATION}', '${SEAL_ANNOTATION}'].filter(key, key in object.metadata.annotations).map(key, JSONPatch{op: 'remove', path: '/metadata/annotations/' + jsonpatch.escapeKey(key)})`,
].join(' + ')

const PATCH = `variables.mark == '' ? (!variables.hasRoom ? [] : ${ADD_MARK}) : size(variables.found) == 0 ? [] : ${WRITE_DIGESTS}`

const API_VERSION = 'admissionregistration.k8s.io/v1'

/**
 * The policy and its binding, with every field set, so that the API server adds no defaults. The
 * binding has the cluster's selectors, so a Pod that no webhook of ours gets is not marked.
 */
export function createMapPolicy(
  selectors: Pick<WebhookOptions, 'namespaceSelector' | 'objectSelector'>,
  labels: Record<string, string>,
) {
  const metadata = { name: DIGEST_MAP, labels }
  const everything = { matchPolicy: 'Equivalent', namespaceSelector: {}, objectSelector: {} }
  const pods = { apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], scope: 'Namespaced' }
  const policy = {
    apiVersion: API_VERSION,
    kind: 'MutatingAdmissionPolicy',
    metadata,
    spec: {
      // An error leaves the tags bare, and validate denies a bare tag.
      failurePolicy: 'Ignore',
      reinvocationPolicy: 'IfNeeded',
      paramKind: { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole' },
      matchConstraints: { ...everything, resourceRules: [{ ...pods, operations: ['CREATE'] }] },
      matchConditions: MATCH_CONDITIONS,
      variables: Object.entries(VARIABLES).map(([name, expression]) => ({ name, expression })),
      mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression: PATCH } }],
    },
  }
  const { namespaceSelector = {}, objectSelector = {} } = selectors
  const binding = {
    apiVersion: API_VERSION,
    kind: 'MutatingAdmissionPolicyBinding',
    metadata,
    spec: {
      policyName: DIGEST_MAP,
      paramRef: { name: DIGEST_MAP, parameterNotFoundAction: 'Allow' },
      matchResources: { ...everything, namespaceSelector, objectSelector },
    },
  }
  return { policy, binding }
}
