import type { JsonObject } from '../../../json.ts'
import { apiVersionOf } from '../../api-version.ts'
import type { ServedKind } from '../../catalog.ts'
import type { TypeLookup } from '../go/types.ts'
import { autoscalerToV1, autoscalerToV2 } from './autoscaler.ts'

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
export function toVersion(object: JsonObject, to: ServedKind, types: TypeLookup): JsonObject {
  const apiVersion = apiVersionOf(to.gvk)
  if (to.custom) return { ...object, apiVersion }
  const converted = CONVERSIONS[`${apiVersion} ${to.gvk.kind}`]?.(object, types) ?? object
  return to.decode({ ...converted, apiVersion }).object
}

function renaming(names: ReadonlyMap<string, string>): Conversion {
  return (object) =>
    Object.fromEntries(Object.entries(object).map(([key, value]) => [names.get(key) ?? key, value]))
}
