import { fieldAt, objectsAt, stringAt } from '../json/fields.ts'
import { getOwn, isJsonEqual, isJsonObject, type JsonValue, parseJson } from '../json.ts'
import { unescapePointer } from './pointer.ts'
import type { AdmissionRequest } from './types.ts'

/**
 * Our name for the field manager of `kubectl rollout undo`, the only kubectl command that changes
 * an image without naming a manager. The API server records it under the program's file name, and
 * `kubectl` would confuse it with `kubectl apply --server-side`.
 */
export const ROLLOUT_UNDO = 'kubectl-rollout-undo'

/** The file names of kubectl, such as `kubectl.exe` or `kubectl1.34`, and of OpenShift's `oc`. */
const KUBECTL_PROGRAM = /^(kubectl|oc(\.exe)?$)/

/**
 * Returns the field manager of a request that changes the field at this pointer.
 *
 * A client that names no manager gets one from its User-Agent, which no webhook sees. The API server
 * has updated `managedFields` by then, so that manager is the only owner of the changed field.
 */
export function findFieldManager(
  { options, object }: AdmissionRequest,
  pointer: string,
): string | undefined {
  const named = stringAt(options, 'fieldManager')
  if (named !== '') return named
  const owners = listFieldOwners(object, pointer)
  const [manager = ''] = owners.length === 1 ? owners : []
  return KUBECTL_PROGRAM.test(manager) ? ROLLOUT_UNDO : manager || undefined
}

/** Names the manager of each entry of `managedFields` that owns the field at this pointer. */
export function listFieldOwners(object: AdmissionRequest['object'], pointer: string): string[] {
  const path = pointer.split('/').slice(1).map(unescapePointer)
  return objectsAt(object, 'metadata', 'managedFields')
    .filter((entry) => ownsField(getOwn(entry, 'fieldsV1'), object, path))
    .map((entry) => stringAt(entry, 'manager'))
}

/** Follows the path through a value and through the `fieldsV1` that describe it. */
function ownsField(
  fields: JsonValue | undefined,
  value: JsonValue | undefined,
  [step, ...rest]: readonly string[],
): boolean {
  if (!isJsonObject(fields)) return false
  if (step === undefined) return true
  // A list without keys is owned as a whole, and has no members here.
  const members = Object.entries(fields)
  if (!Array.isArray(value))
    return ownsField(getOwn(fields, `f:${step}`), fieldAt(value, step), rest)
  const item = value[Number(step)]
  return (
    members.length === 0 ||
    members.some(([key, inner]) => isKeyOf(key, item) && ownsField(inner, item, rest))
  )
}

/** True if a key such as `k:{"name":"web"}` selects this item of a list. */
function isKeyOf(key: string, item: JsonValue | undefined): boolean {
  if (!key.startsWith('k:')) return false
  try {
    const wanted = parseJson(key.slice(2))
    return (
      isJsonObject(wanted) &&
      Object.entries(wanted).every(([name, each]) => isJsonEqual(each, fieldAt(item, name) ?? null))
    )
  } catch {
    return false
  }
}
