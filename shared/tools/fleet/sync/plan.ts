import { getName, stringAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { URL_HASH_SUFFIX } from '../../../policy/types.ts'
import { parseWebhookUrl } from '../../webhook/url.ts'
import {
  BINDING,
  findObject,
  getKind,
  getWebhooks,
  isSameContent,
  MUTATING,
  POLICY,
  VALIDATING,
} from './objects.ts'

/** One difference between what a cluster has and what it needs. */
export interface Change {
  action: 'create' | 'update' | 'delete'
  kind: string
  name: string
  before?: JsonObject
  after?: JsonObject
}

export interface Write {
  action: 'apply' | 'delete'
  object: JsonObject
}

/** The differences between two lists of contents. */
export function listChanges(
  applied: readonly JsonObject[],
  wanted: readonly JsonObject[],
): Change[] {
  const about = (object: JsonObject) => ({ kind: getKind(object), name: getName(object) })
  return [
    ...wanted.flatMap((after): Change[] => {
      const before = findObject(applied, after)
      if (before === undefined) return [{ action: 'create', ...about(after), after }]
      return isSameContent(before, after)
        ? []
        : [{ action: 'update', ...about(after), before, after }]
    }),
    ...applied
      .filter((before) => findObject(wanted, before) === undefined)
      .map((before): Change => ({ action: 'delete', ...about(before), before })),
  ]
}

/**
 * The writes from one list of contents to another, in stages. Admission works after each write,
 * and API servers must have seen one stage before the next begins.
 *
 * Validate denies a tag that mutate has not pinned. So mutate first covers what the old and the new
 * validating webhooks need, then those change, and only then does mutate let go of the old. A
 * companion policy fits one set of mutating webhooks, so it is not bound while they change.
 */
export function planWrites(
  applied: readonly JsonObject[],
  wanted: readonly JsonObject[],
): Write[][] {
  const changes = listChanges(applied, wanted)
  const ofKind = (kind: string) => changes.filter((change) => change.kind === kind)
  const applies = (kind: string) =>
    ofKind(kind).flatMap(({ after }) => (after ? [apply(after)] : []))
  const deletes = (kind: string) =>
    ofKind(kind).flatMap(({ before, after }) => (before && !after ? [remove(before)] : []))

  const changedPolicies = ofKind(POLICY).map(({ name }) => name)
  const bindingsOfChanged = (objects: readonly JsonObject[]) =>
    objects.filter(
      (each) =>
        getKind(each) === BINDING && changedPolicies.includes(stringAt(each, 'spec', 'policyName')),
    )
  const unbound = distinct([...deletes(BINDING), ...bindingsOfChanged(applied).map(remove)])
  const bound = distinct([...applies(BINDING), ...bindingsOfChanged(wanted).map(apply)])

  const validating = [...applies(VALIDATING), ...deletes(VALIDATING)]
  const mutating = ofKind(MUTATING).flatMap(({ before, after }) => {
    if (after === undefined) return []
    return [{ before, after, both: validating.length > 0 ? withOldWebhooks(after, before) : after }]
  })
  const widened = mutating.filter(({ before, both }) => !isSameContent(before, both))
  const narrowed = mutating.filter(({ both, after }) => !isSameContent(both, after))
  return [
    [...unbound, ...deletes(POLICY)],
    widened.map(({ both }) => apply(both)),
    validating,
    [...narrowed.map(({ after }) => apply(after)), ...deletes(MUTATING)],
    [...applies(POLICY), ...bound],
  ].filter((stage) => stage.length > 0)
}

const apply = (object: JsonObject): Write => ({ action: 'apply', object })
const remove = (object: JsonObject): Write => ({ action: 'delete', object })

function distinct(writes: readonly Write[]): Write[] {
  return [...new Map(writes.map((write) => [write.object, write])).values()]
}

/** The new mutating configuration, with the old webhooks for which it has no replacement. */
function withOldWebhooks(after: JsonObject, before: JsonObject | undefined): JsonObject {
  const webhooks = getWebhooks(after)
  const old = getWebhooks(before)
  const taken = new Set([...webhooks, ...old].map(({ name }) => name))
  const kept = old
    .filter((webhook) => !webhooks.some((each) => replaces(each, webhook)))
    .map((webhook) => {
      if (!webhooks.some(({ name }) => name === webhook.name)) return webhook
      let number = 1
      while (taken.has(getInterimName(number))) number++
      taken.add(getInterimName(number))
      return { ...webhook, name: getInterimName(number) }
    })
  return { ...after, webhooks: [...webhooks, ...kept] }
}

function getInterimName(number: number): string {
  return `previous-${number}.mutate.countersign.dev`
}

/** The fields that decide which requests a webhook gets. */
const MATCHING = ['rules', 'namespaceSelector', 'objectSelector', 'matchPolicy', 'matchConditions']

/** True if a webhook gets the same requests as an old one, and names at least its policies. */
function replaces(webhook: JsonObject, old: JsonObject): boolean {
  const named = getRoute(webhook)
  return (
    MATCHING.every((field) => isJsonEqual(webhook[field] ?? null, old[field] ?? null)) &&
    getRoute(old).every((segment) => named.includes(segment))
  )
}

/** The scope, the phase and the policy names in a webhook's URL. */
export function getRoute(webhook: JsonObject): string[] {
  const segments = parseWebhookUrl(webhook)?.path.split('/').slice(4) ?? []
  return segments.filter((segment) => !segment.endsWith(URL_HASH_SUFFIX))
}
