import type { GroupVersionResource } from '../../admission/types.ts'
import { grouped } from '../../grouped.ts'
import type { JsonObject } from '../../json.ts'
import { apiVersionOf } from '../api-version.ts'
import type { Catalog, ServedResource } from '../catalog.ts'
import { toVersion } from './convert/versions.ts'
import { customResources } from './custom/definition.ts'

/** The Kubernetes minor version that the built-in types and their defaults are taken from. */
export const TYPES_MINOR = 34

/**
 * Loads the built-in resources of a minor version, and those of CustomResourceDefinitions. If two
 * have the same name, the first wins.
 */
export async function loadCatalog(options: {
  minor: number
  definitions: readonly JsonObject[]
}): Promise<Catalog> {
  const { builtInKind, builtInResources, builtInType } = await import('./built-in.ts')
  const shared = {
    metadata: builtInType('meta/v1.ObjectMeta'),
    scale: builtInKind('autoscaling/v1', 'autoscaling/v1.Scale'),
  }
  const custom = options.definitions.flatMap((definition) => customResources(definition, shared))
  const all = [...builtInResources(options.minor), ...custom]
  const served = all.filter(({ verbs }) => verbs.length > 0)
  const byPath = grouped(served, ({ gvr, subresource }) => pathKey(gvr, subresource))
  const byKind = grouped(
    served.filter(({ subresource }) => subresource === ''),
    ({ kind: { gvk } }) => `${apiVersionOf(gvk)} ${gvk.kind}`,
  )
  const byStorage = grouped(all, storageKey)
  const equivalents = new Map<ServedResource, ServedResource[]>()
  return {
    resource: (gvr, subresource = '') => byPath.get(pathKey(gvr, subresource))?.[0],
    resourceOf: (apiVersion, kind) => byKind.get(`${apiVersion} ${kind}`)?.[0],
    equivalents(resource) {
      const others =
        equivalents.get(resource) ??
        byStorage.get(storageKey(resource))?.filter((other) => other !== resource) ??
        []
      equivalents.set(resource, others)
      return others
    },
    convert: (object, from, to) => (from === to ? object : toVersion(object, to, builtInType)),
  }
}

function pathKey({ group, version, resource }: GroupVersionResource, subresource: string): string {
  return `${group} ${version} ${resource} ${subresource}`
}

function storageKey({ gvr, subresource, kind }: ServedResource): string {
  const group = gvr.group === 'events.k8s.io' ? '' : gvr.group
  return `${kind.custom ? 'custom' : 'built-in'} ${group} ${gvr.resource} ${subresource}`
}
