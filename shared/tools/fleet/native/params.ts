import { isForbidden } from '../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../errors.ts'
import { fieldAt, getName, objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { parseGroupVersion } from '../../apiserver/api-version.ts'
import type { ApiResource, Discovery } from '../audit/discovery.ts'
import type { ObjectSource } from '../audit/resources.ts'
import { discoverGroup, type NativePolicy, withType } from './read.ts'

export interface Params {
  objects: JsonObject[]
  /** The resources of the policies' `paramKind`s that the cluster serves. */
  resources: ApiResource[]
  /** Why the parameters of a binding are not known. */
  unread: Map<JsonObject, string>
}

/** Reads the objects that the bindings refer to, each reference once. It never rejects. */
export async function readParams(
  source: ObjectSource,
  policies: readonly NativePolicy[],
): Promise<Params> {
  const groups = new Map<string, Discovery>()
  const found = new Map<string, JsonObject[] | string>()
  const resources = new Set<ApiResource>()
  const unread = new Map<JsonObject, string>()
  for (const { object, bindings } of policies) {
    const paramKind = objectAt(object, 'spec', 'paramKind')
    const [apiVersion, kind] = [stringAt(paramKind, 'apiVersion'), stringAt(paramKind, 'kind')]
    if (kind === '') continue
    const { group } = parseGroupVersion(apiVersion)
    const discovery = groups.get(group) ?? (await discoverGroup(source, group))
    groups.set(group, discovery)
    const api = discovery.resources.find(
      (each) => each.apiVersion === apiVersion && each.kind === kind,
    )
    if (api !== undefined) resources.add(api)
    const read = async (paramRef: JsonObject) => {
      if (api !== undefined) return readReference(source, api, paramRef)
      return source.isDump ? NOT_IN_DUMP : (discovery.failures[0]?.message ?? [])
    }
    for (const binding of bindings) {
      if (api !== undefined && !fieldAt(binding, 'spec', 'paramRef')) continue
      const { parameterNotFoundAction: _, ...paramRef } = objectAt(binding, 'spec', 'paramRef')
      const key = JSON.stringify([apiVersion, kind, paramRef])
      const result = found.get(key) ?? (await read(paramRef))
      found.set(key, result)
      if (typeof result === 'string')
        unread.set(binding, `its parameter, of kind ${kind}, was not read: ${result}`)
    }
  }
  const objects = [...found.values()].flatMap((each) => (typeof each === 'string' ? [] : each))
  return { objects, resources: [...resources], unread }
}

const NOT_IN_DUMP = 'the dump lacks it'

/** Returns the objects, or why they are not known. */
async function readReference(
  source: ObjectSource,
  api: ApiResource,
  paramRef: JsonObject,
): Promise<JsonObject[] | string> {
  if (api.group === '' && api.kind === 'Secret')
    return "the policy's messages could put a Secret's values into a report"
  const name = stringAt(paramRef, 'name')
  const namespace = api.isNamespaced ? stringAt(paramRef, 'namespace') : ''
  const isWanted = (each: JsonObject) =>
    name ? getName(each) === name : matchesLabels(objectAt(paramRef, 'selector'), labelsIn(each))
  try {
    // A login may have a right on one object, and none to list its kind.
    if (source.client && name && (namespace || !api.isNamespaced)) {
      const object = await source.client.get({ ...api, namespace }, name)
      return object ? [withType(object, api)] : []
    }
    const keep = (each: JsonObject) => (isWanted(each) ? [withType(each, api)] : [])
    const objects = (await source.listResource(api, namespace, keep)).flat()
    return source.isDump && objects.length === 0 ? NOT_IN_DUMP : objects
  } catch (thrown) {
    if (isForbidden(thrown)) return 'this login may not read it'
    return toAdmissionError(thrown, 'reading it').message
  }
}
