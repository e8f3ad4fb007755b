import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { fieldAt, objectAt, stringAt } from '../../fields.ts'

/** A metric of the spec has a `target`, one of the status its `current` value. */
type Side = 'target' | 'current'

// Both directions write each value under every name that some metric source has for it. Decoding
// the result keeps the names that this source has.

/** The metric of an autoscaler that names none, with this percentage. */
export function cpuMetric(averageUtilization: JsonValue = 80, side: Side = 'target'): JsonObject {
  return {
    type: 'Resource',
    resource: { name: 'cpu', [side]: { type: 'Utilization', averageUtilization } },
  }
}

/** The percentage of a v2 metric, if it is the one that v1 has a field for. */
export function cpuUtilization(metric: JsonValue | undefined, side: Side): JsonValue | undefined {
  const isCpu =
    stringAt(metric, 'type') === 'Resource' && stringAt(metric, 'resource', 'name') === 'cpu'
  return isCpu ? fieldAt(metric, 'resource', side, 'averageUtilization') : undefined
}

export function metricToV1(metric: JsonObject, side: Side): JsonObject {
  return mapSources(metric, (source) => {
    const { name = null, selector = null } = objectAt(source, 'metric')
    const { value = null, averageValue = null, averageUtilization = null } = objectAt(source, side)
    return {
      ...source,
      target: source.describedObject ?? null,
      metricName: name,
      metricSelector: selector,
      selector,
      averageValue,
      [`${side}Value`]: value,
      [`${side}AverageValue`]: averageValue,
      [`${side}AverageUtilization`]: averageUtilization,
    }
  })
}

export function metricToV2(metric: JsonObject, side: Side): JsonObject {
  return mapSources(metric, (source) => ({
    ...source,
    describedObject: source.target ?? null,
    metric: {
      name: source.metricName ?? null,
      selector: source.selector ?? source.metricSelector ?? null,
    },
    [side]: {
      type: targetType(source),
      value: source[`${side}Value`] ?? null,
      averageValue: source[`${side}AverageValue`] ?? source.averageValue ?? null,
      averageUtilization: source[`${side}AverageUtilization`] ?? null,
    },
  }))
}

function targetType(source: JsonObject): string {
  if (source.targetAverageUtilization !== undefined) return 'Utilization'
  return source.targetValue && !source.averageValue ? 'Value' : 'AverageValue'
}

function mapSources(metric: JsonObject, convert: (source: JsonObject) => JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(metric).map(([key, value]) => [
      key,
      isJsonObject(value) ? convert(value) : value,
    ]),
  )
}
