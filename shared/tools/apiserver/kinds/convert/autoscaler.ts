import {
  fieldAt,
  listAt,
  objectAt,
  objectsAt,
  stringAt,
  withFields,
} from '../../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from '../../../../json.ts'
import type { GoType, TypeLookup } from '../../../../schema/go/types.ts'
import { decodeStruct, type ValueRewrite } from '../go/decode.ts'
import { readAnnotation, withAnnotations } from './annotations.ts'

// autoscaling/v1 keeps in annotations what it has no field for. The results of both conversions
// still have to be decoded, which drops the fields of the other version.

const PREFIX = 'autoscaling.alpha.kubernetes.io'
const METRICS = `${PREFIX}/metrics`
const CURRENT = `${PREFIX}/current-metrics`
const CONDITIONS = `${PREFIX}/conditions`
const BEHAVIOR = `${PREFIX}/behavior`
const TOLERANCES = [`${PREFIX}/scale-up-tolerance`, `${PREFIX}/scale-down-tolerance`]

const ITEM_TYPES = {
  [METRICS]: 'autoscaling/v1.MetricSpec',
  [CURRENT]: 'autoscaling/v1.MetricStatus',
  [CONDITIONS]: 'autoscaling/v2.HorizontalPodAutoscalerCondition',
}
const BEHAVIOR_TYPE = 'autoscaling/v2.HorizontalPodAutoscalerBehavior'

export function withoutV1Annotations(autoscaler: JsonObject): JsonObject {
  const keys = [METRICS, CURRENT, CONDITIONS, BEHAVIOR, ...TOLERANCES]
  return withAnnotations(autoscaler, Object.fromEntries(keys.map((key) => [key, undefined])))
}

export function autoscalerToV1(autoscaler: JsonObject, types: TypeLookup): JsonObject {
  const [spec, status] = [objectAt(autoscaler, 'spec'), objectAt(autoscaler, 'status')]
  const [metrics, current] = [objectsAt(spec, 'metrics'), objectsAt(status, 'currentMetrics')]
  const others = metrics.filter((metric) => cpuUtilization(metric, 'target') === undefined)
  const annotation = (key: keyof typeof ITEM_TYPES, items: JsonObject[]) => {
    const decoded = items.map((item) => decodeStruct(types(ITEM_TYPES[key]), item).object)
    return { [key]: items.length === 0 ? undefined : stringifyJson(decoded) }
  }
  const annotated = withAnnotations(autoscaler, {
    ...annotation(
      METRICS,
      others.map((metric) => metricToV1(metric, 'target')),
    ),
    ...annotation(
      CURRENT,
      current.map((metric) => metricToV1(metric, 'current')),
    ),
    ...annotation(CONDITIONS, objectsAt(status, 'conditions')),
    [BEHAVIOR]: spec.behavior
      ? stringifyJson(untagged(spec.behavior, types(BEHAVIOR_TYPE)))
      : undefined,
  })
  const desired = metrics.flatMap((metric) => cpuUtilization(metric, 'target') ?? [])
  const measured = current.flatMap((metric) => cpuUtilization(metric, 'current') ?? [])
  return {
    ...annotated,
    spec: withFields(spec, { targetCPUUtilizationPercentage: desired[0] }),
    status: withFields(status, { currentCPUUtilizationPercentage: measured.at(-1) }),
  }
}

export function autoscalerToV2(autoscaler: JsonObject, types: TypeLookup): JsonObject {
  const { targetCPUUtilizationPercentage: desired, ...spec } = objectAt(autoscaler, 'spec')
  const { currentCPUUtilizationPercentage: measured, ...status } = objectAt(autoscaler, 'status')
  const decode = (name: string, value: JsonValue) =>
    decodeStruct(types(name), value, uncapitalized).object
  const items = (key: keyof typeof ITEM_TYPES) =>
    readAnnotation(autoscaler, key, (list) =>
      listAt(list).map((item) => decode(ITEM_TYPES[key], item)),
    )
  const metrics = items(METRICS)?.map((metric) => metricToV2(metric, 'target')) ?? []
  if (desired !== undefined || metrics.length === 0) metrics.push(cpuMetric(desired))
  const currentMetrics =
    items(CURRENT)?.map((metric) => metricToV2(metric, 'current')) ??
    (measured === undefined ? null : [cpuMetric(measured, 'current')])
  const behavior =
    readAnnotation(autoscaler, BEHAVIOR, (value) => decode(BEHAVIOR_TYPE, value)) ?? {}
  return {
    ...withoutV1Annotations(autoscaler),
    spec: { ...spec, metrics, ...(Object.keys(behavior).length > 0 && { behavior }) },
    status: { ...status, currentMetrics, conditions: items(CONDITIONS) ?? null },
  }
}

/** The behavior is written from a Go struct without JSON tags: every field, with a capital. */
function untagged(value: JsonValue, type: GoType): JsonValue {
  if (type.form === 'list' && Array.isArray(value))
    return value.map((item) => untagged(item, type.items))
  if (type.form !== 'struct' || !isJsonObject(value)) return value
  return Object.fromEntries(
    [...type.fields()].map(([name, field]) => [
      name.charAt(0).toUpperCase() + name.slice(1),
      untagged(value[name] ?? null, field.type),
    ]),
  )
}

const uncapitalized: ValueRewrite = {
  reaches: () => true,
  of(value, type) {
    if (type.form !== 'struct') return value
    return Object.fromEntries(
      Object.entries(value).map(([name, member]) => [
        name.charAt(0).toLowerCase() + name.slice(1),
        member,
      ]),
    )
  },
}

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
function cpuUtilization(metric: JsonValue | undefined, side: Side): JsonValue | undefined {
  const isCpu =
    stringAt(metric, 'type') === 'Resource' && stringAt(metric, 'resource', 'name') === 'cpu'
  return isCpu ? fieldAt(metric, 'resource', side, 'averageUtilization') : undefined
}

function metricToV1(metric: JsonObject, side: Side): JsonObject {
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

function metricToV2(metric: JsonObject, side: Side): JsonObject {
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
