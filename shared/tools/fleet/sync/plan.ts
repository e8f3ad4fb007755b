import { getName, stringAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { fromLastName } from '../../webhook/names.ts'
import { getRoute } from '../../webhook/url.ts'
import { listChanges } from '../inspect/cluster/applied.ts'
import {
  BINDING,
  getKind,
  getWebhooks,
  isSameContent,
  MUTATING,
  POLICY,
  runsMutations,
  VALIDATING,
} from '../inspect/cluster/objects.ts'

export interface Write {
  action: 'apply' | 'delete'
  object: JsonObject
}

/**
 * Plans the writes that turn the applied objects into the wanted ones, in stages. Admission works
 * after each write, and API servers must have seen one stage before the next begins.
 *
 * Validate denies a tag that mutate has not pinned. So mutate first covers what the old and the new
 * validating webhooks need, then those change, and only then are the old mutating webhooks removed.
 * A companion policy fits one set of mutating webhooks, so it is not bound while they change.
 *
 * Two mutating configurations would run a MutatingPolicy twice, or after the other configuration
 * has pinned the images. So under a new base name, the old one is deleted just before the new one
 * is written.
 *
 * The configuration that sorts last runs no MutatingPolicy. So while pinning moves into or out of
 * it, both configurations may pin.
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
  const isReplaced =
    applies(MUTATING).length > 0 && [...applied, ...wanted].flatMap(getWebhooks).some(runsMutations)
  const early = isReplaced ? deletes(MUTATING).filter(({ object }) => !sortsLast(object)) : []
  const late = deletes(MUTATING).filter(({ object }) => !isReplaced || sortsLast(object))
  const keepsOld = validating.length > 0 || ofKind(MUTATING).length > 1
  const mutating = ofKind(MUTATING).flatMap(({ before, after }) => {
    if (after === undefined) return []
    const old = before ?? (sortsLast(after) ? undefined : early[0]?.object)
    return [{ before, after, both: keepsOld ? withOldWebhooks(after, old) : after }]
  })
  const widened = mutating.filter(({ before, both }) => !isSameContent(before, both))
  const narrowed = mutating.filter(({ both, after }) => !isSameContent(both, after))
  return [
    [...unbound, ...deletes(POLICY)],
    [...early, ...widened.map(({ both }) => apply(both))],
    validating,
    [...narrowed.map(({ after }) => apply(after)), ...late],
    [...applies(POLICY), ...bound],
  ].filter((stage) => stage.length > 0)
}

const apply = (object: JsonObject): Write => ({ action: 'apply', object })
const remove = (object: JsonObject): Write => ({ action: 'delete', object })

function sortsLast(configuration: JsonObject): boolean {
  return fromLastName(getName(configuration)) !== getName(configuration)
}

function distinct(writes: readonly Write[]): Write[] {
  return [...new Map(writes.map((write) => [write.object, write])).values()]
}

/** The new mutating configuration, with the old webhooks for which it has no replacement. */
function withOldWebhooks(after: JsonObject, before: JsonObject | undefined): JsonObject {
  const webhooks = getWebhooks(after).filter((each) => !runsMutations(each))
  const old = getWebhooks(before).filter((each) => !runsMutations(each))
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
  return { ...after, webhooks: [...chooseMutations(after, before), ...webhooks, ...kept] }
}

/**
 * Chooses either the old or the new webhooks of MutatingPolicies for the time of a change. They are
 * never mixed, because each set divides all policies among its webhooks. If policies are only
 * removed, the old webhooks stay, since validate may still require what those policies add.
 */
function chooseMutations(after: JsonObject, before: JsonObject | undefined): JsonObject[] {
  const wanted = getWebhooks(after).filter(runsMutations)
  const old = getWebhooks(before).filter(runsMutations)
  const countNames = (webhooks: JsonObject[]) =>
    webhooks.flatMap((each) => getRoute(each).slice(2)).length
  const addsNothing = wanted.every((webhook) => old.some((each) => replaces(each, webhook)))
  return addsNothing && countNames(wanted) < countNames(old) ? old : wanted
}

function getInterimName(number: number): string {
  return `previous-${number}.mutate.countersign.dev`
}

/** The fields that decide which requests a webhook gets. */
const MATCHING = ['rules', 'namespaceSelector', 'objectSelector', 'matchPolicy', 'matchConditions']

/**
 * True if a webhook gets the same requests as an old one, and names at least its policies. A short
 * name counts only for the same short name, so in doubt the old webhook stays until validate has changed.
 */
function replaces(webhook: JsonObject, old: JsonObject): boolean {
  const named = getRoute(webhook)
  return (
    MATCHING.every((field) => isJsonEqual(webhook[field] ?? null, old[field] ?? null)) &&
    getRoute(old).every((segment) => named.includes(segment))
  )
}
