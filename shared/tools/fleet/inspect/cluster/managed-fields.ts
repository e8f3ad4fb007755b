import { FIELD_MANAGER } from '../../../../cluster/kube-client.ts'
import { objectAt, objectsAt, stringAt, withFields } from '../../../../json/fields.ts'
import { isJsonObject, type JsonObject } from '../../../../json.ts'

/**
 * A sync owns these members of `fieldsV1` alone. It shares the metadata with other field managers.
 */
const BODY = ['f:webhooks', 'f:spec']

function isOwn({ manager, operation }: JsonObject): boolean {
  return manager === FIELD_MANAGER && operation === 'Apply'
}

function getEntries(stored: JsonObject): JsonObject[] {
  return objectsAt(stored, 'metadata', 'managedFields')
}

/** True if a sync wrote the object, and nobody has changed more than namespace selectors since. */
export function isWrittenBySync(stored: JsonObject): boolean {
  const entries = getEntries(stored)
  const setsMore = (entry: JsonObject) =>
    objectAt(entry, 'fieldsV1')['f:spec'] !== undefined ||
    Object.values(objectAt(entry, 'fieldsV1', 'f:webhooks')).some((fields) =>
      Object.keys(objectAt(fields)).some((field) => field !== 'f:namespaceSelector'),
    )
  return entries.some(isOwn) && !entries.some((entry) => !isOwn(entry) && setsMore(entry))
}

/**
 * Returns the `managedFields` that make a sync the owner of all webhooks or the whole spec, or
 * undefined if it already is. Server-side apply removes only what its own manager has set, so a
 * webhook from an earlier `kubectl apply` would stay for ever. kubectl does the same when it moves
 * an object to server-side apply.
 */
export function takeOverFields(stored: JsonObject): JsonObject[] | undefined {
  const entries = getEntries(stored)
  const others = entries.filter((entry) => !isOwn(entry))
  const bodies = others.flatMap((entry) =>
    Object.entries(objectAt(entry, 'fieldsV1')).filter(([key]) => BODY.includes(key)),
  )
  if (bodies.length === 0) return undefined
  const own = entries.find(isOwn) ?? {
    manager: FIELD_MANAGER,
    operation: 'Apply',
    apiVersion: stored.apiVersion ?? '',
    fieldsType: 'FieldsV1',
  }
  const fieldsV1 = bodies.reduce(
    (all, [key, fields]) => unite(all, { [key]: fields }),
    objectAt(own, 'fieldsV1'),
  )
  const withoutBody = Object.fromEntries(BODY.map((key) => [key, undefined]))
  const rest = others
    .map((entry) => ({ ...entry, fieldsV1: withFields(objectAt(entry, 'fieldsV1'), withoutBody) }))
    .filter((entry) => Object.keys(entry.fieldsV1).length > 0)
  return [{ ...own, fieldsV1 }, ...rest]
}

/**
 * True if a sync owns any of the webhooks or the spec, alone or with others. The verified list leaves
 * a configuration without webhooks, and there any field counts.
 */
export function isOwnedBySync(stored: JsonObject): boolean {
  const isEmpty = stored.spec === undefined && objectsAt(stored, 'webhooks').length === 0
  return getEntries(stored)
    .filter(isOwn)
    .some((entry) => isEmpty || BODY.some((key) => key in objectAt(entry, 'fieldsV1')))
}

/** Returns the `managedFields` in which `heir`, one of the entries, has all fields of a sync. */
export function giveFields(stored: JsonObject, heir: JsonObject): JsonObject[] {
  const entries = getEntries(stored)
  const fieldsV1 = unite(objectAt(heir, 'fieldsV1'), objectAt(entries.find(isOwn), 'fieldsV1'))
  return entries
    .filter((entry) => !isOwn(entry))
    .map((entry) => (entry === heir ? { ...entry, fieldsV1 } : entry))
}

/** Names the field managers that own a whole webhook, other than a sync and this entry. */
export function listHolders(stored: JsonObject, except: JsonObject): string[] {
  const holds = (entry: JsonObject) =>
    Object.values(objectAt(entry, 'fieldsV1', 'f:webhooks')).some((each) => '.' in objectAt(each))
  return getEntries(stored)
    .filter((entry) => entry !== except && !isOwn(entry) && holds(entry))
    .map((entry) => stringAt(entry, 'manager'))
}

function unite(a: JsonObject, b: JsonObject): JsonObject {
  const united = Object.entries(b).map(([key, fields]) => {
    const known = a[key]
    return [key, isJsonObject(known) && isJsonObject(fields) ? unite(known, fields) : fields]
  })
  return { ...a, ...Object.fromEntries(united) }
}
