import type { GroupVersionResource } from '../../../admission/types.ts'
import type { JsonObject } from '../../../json.ts'
import type { TypeLookup } from '../../../schema/go/types.ts'
import { grouped } from '../../grouped.ts'
import { formatApiVersion } from '../api-version.ts'
import type { Catalog, ServedKind, ServedResource } from '../catalog.ts'
import { autoscalerToV1, autoscalerToV2 } from './convert/autoscaler.ts'
import { customResources } from './custom/definition.ts'

/** The Kubernetes minor version that the built-in types are taken from. */
export const TYPES_MINOR = 34

/**
 * Loads the built-in resources of a minor version, and those of CustomResourceDefinitions. If two
 * have the same name, the first wins.
 */
export async function loadCatalog(options: {
  minor: number
  definitions: readonly JsonObject[]
}): Promise<Catalog> {
  const { builtInKind, builtInResources } = await import('./built-in.ts')
  const { builtInType } = await import('../../../schema/built-in.ts')
  const shared = {
    metadata: builtInType('meta/v1.ObjectMeta'),
    scale: builtInKind('autoscaling/v1', 'autoscaling/v1.Scale', options.minor),
  }
  const custom = options.definitions.flatMap((definition) => customResources(definition, shared))
  const all = [...builtInResources(options.minor), ...custom]
  const served = all.filter(({ verbs }) => verbs.length > 0)
  const byPath = grouped(served, ({ gvr, subresource }) => pathKey(gvr, subresource))
  const byKind = grouped(
    served.filter(({ subresource }) => subresource === ''),
    ({ kind: { gvk } }) => `${formatApiVersion(gvk)} ${gvk.kind}`,
  )
  const byStorage = grouped(all, storageKey)
  const equivalents = new Map<ServedResource, ServedResource[]>()
  return {
    knownKinds: [...builtInResources(Math.max(options.minor, TYPES_MINOR)), ...custom]
      .filter(({ subresource }) => subresource === '')
      .map(({ kind }) => kind),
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

type Conversion = (object: JsonObject, types: TypeLookup) => JsonObject

/** The fields of a core Event, and their names in events.k8s.io. */
const EVENT_FIELDS = Object.entries({
  involvedObject: 'regarding',
  message: 'note',
  reportingComponent: 'reportingController',
  source: 'deprecatedSource',
  count: 'deprecatedCount',
  firstTimestamp: 'deprecatedFirstTimestamp',
  lastTimestamp: 'deprecatedLastTimestamp',
})

/** The conversions by target kind. Other versions differ only in their name. */
const CONVERSIONS: Readonly<Record<string, Conversion>> = {
  'autoscaling/v1 HorizontalPodAutoscaler': autoscalerToV1,
  'autoscaling/v2 HorizontalPodAutoscaler': autoscalerToV2,
  'events.k8s.io/v1 Event': renaming(new Map(EVENT_FIELDS)),
  'v1 Event': renaming(new Map(EVENT_FIELDS.map(([core, events]) => [events, core]))),
}

/** A decoded object in another version of its kind. A custom resource is not pruned again. */
function toVersion(object: JsonObject, to: ServedKind, types: TypeLookup): JsonObject {
  const apiVersion = formatApiVersion(to.gvk)
  if (to.custom) return { ...object, apiVersion }
  const converted = CONVERSIONS[`${apiVersion} ${to.gvk.kind}`]?.(object, types) ?? object
  return to.decode({ ...converted, apiVersion }).object
}

function renaming(names: ReadonlyMap<string, string>): Conversion {
  return (object) =>
    Object.fromEntries(Object.entries(object).map(([key, value]) => [names.get(key) ?? key, value]))
}
