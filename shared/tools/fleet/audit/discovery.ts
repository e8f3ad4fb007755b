import type { KubeClient } from '../../../cluster/kube-client.ts'
import { groupPath } from '../../../cluster/path.ts'
import { toAdmissionError } from '../../../errors.ts'
import { objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import { getOwn, type JsonObject } from '../../../json.ts'

/** A resource in one version of its API. */
export interface ApiResource {
  apiVersion: string
  group: string
  version: string
  resource: string
  kind: string
  isNamespaced: boolean
  isListable: boolean
}

export interface Discovery {
  /** The preferred version of a group comes first. */
  resources: ApiResource[]
  /** The API versions whose resources are not known, as when an aggregated API is down. */
  failures: { group: string; version: string; message: string }[]
}

/**
 * Asks an API server for the resources of these groups, where `*` means all groups. Discovery needs
 * no RBAC rights.
 */
export async function discoverResources(
  client: KubeClient,
  groups: ReadonlySet<string>,
): Promise<Discovery> {
  const { body } = await client.send({ path: '/apis' })
  const served = objectsAt(body, 'groups')
    .flatMap((group) => [objectAt(group, 'preferredVersion'), ...objectsAt(group, 'versions')])
    .map((version) => stringAt(version, 'groupVersion'))
  const found: Discovery = { resources: [], failures: [] }
  for (const apiVersion of new Set(['v1', ...served.filter(Boolean)])) {
    const api = splitApiVersion(apiVersion)
    if (!groups.has('*') && !groups.has(api.group)) continue
    try {
      const { body: list } = await client.send({ path: groupPath(apiVersion) })
      for (const each of objectsAt(list, 'resources')) {
        const [resource, verbs] = [stringAt(each, 'name'), getOwn(each, 'verbs')]
        if (resource.includes('/')) continue
        found.resources.push({
          ...api,
          resource,
          kind: stringAt(each, 'kind'),
          isNamespaced: getOwn(each, 'namespaced') === true,
          isListable: Array.isArray(verbs) && verbs.includes('list'),
        })
      }
    } catch (thrown) {
      found.failures.push({ ...api, message: toAdmissionError(thrown, 'discovery').message })
    }
  }
  return found
}

/**
 * The resources that a dump has objects of. A plural is taken from the CRD if the dump has one, and
 * is guessed otherwise.
 */
export function discoverInDump(objects: readonly JsonObject[]): Discovery {
  const plurals = new Map<string, string>()
  for (const definition of objects.filter(({ kind }) => kind === 'CustomResourceDefinition')) {
    const spec = objectAt(definition, 'spec')
    const names = objectAt(spec, 'names')
    const key = `${stringAt(spec, 'group')} ${stringAt(names, 'kind')}`
    plurals.set(key, stringAt(names, 'plural'))
  }
  const resources = new Map<string, ApiResource>()
  for (const object of objects) {
    const [api, kind] = [splitApiVersion(stringAt(object, 'apiVersion')), stringAt(object, 'kind')]
    const key = `${api.apiVersion} ${kind}`
    if (resources.get(key)?.isNamespaced) continue
    resources.set(key, {
      ...api,
      resource: plurals.get(`${api.group} ${kind}`) || guessPlural(kind),
      kind,
      isNamespaced: stringAt(object, 'metadata', 'namespace') !== '',
      isListable: true,
    })
  }
  return { resources: [...resources.values()], failures: [] }
}

function guessPlural(kind: string): string {
  const name = kind.toLowerCase()
  if (name.endsWith('endpoints')) return name
  if (/(?:s|x|ch|sh)$/.test(name)) return `${name}es`
  return /[^aeiou]y$/.test(name) ? `${name.slice(0, -1)}ies` : `${name}s`
}

function splitApiVersion(apiVersion: string) {
  const [version = '', group = ''] = apiVersion.split('/').reverse()
  return { apiVersion, group, version }
}
