import { objectAt } from '../../../../json/fields.ts'
import { parseAmount } from '../strategy/pod-spec.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { pathSegmentErrors } from './metadata.ts'
import { dnsLabelErrors } from './names.ts'
import { checkNonNegativeQuantity, containerResourceErrors } from './pod/resources.ts'
import { checkGroupVersion, type MemberChecks } from './values.ts'

const MAX_WINDOW_SECONDS = 3600
const MAX_PERIOD_SECONDS = 1800

/** Whatever its version, a HorizontalPodAutoscaler is validated in the shape of v2. */
export const checkAutoscaler: KindCheck = (autoscaler, old, { cluster: { catalog, minor } }) => {
  const [own, v2] = [autoscaler.at('apiVersion').text, 'autoscaling/v2'].map(
    (version) => catalog.resourceOf(version, 'HorizontalPodAutoscaler')?.kind,
  )
  const converted = own && v2 && catalog.convert(objectAt(autoscaler.value), own, v2)
  const spec = autoscaler.holding(converted).at('spec')
  const [least, most, target] = [
    spec.at('minReplicas'),
    spec.at('maxReplicas'),
    spec.at('scaleTargetRef'),
  ]
  // The feature gate HPAScaleToZero is on from 1.37. Before, only a stored zero shows that it is.
  const floor = minor >= 37 || old.at('spec').at('minReplicas').value === 0 ? 0 : 1
  if (least.number < floor) least.invalid(`must be greater than or equal to ${floor}`)
  if (most.number < 1) most.invalid('must be greater than 0')
  if (most.number < least.number) most.invalid('must be greater than or equal to `minReplicas`')
  checkReference(target)
  if (minor >= 34) checkTargetGroup(target, old.at('spec').at('scaleTargetRef'))
  const metrics = spec.at('metrics')
  metrics.items.forEach(checkMetric)
  for (const metric of minor >= 34 && !old.isSet ? metrics.items : [])
    checkGroupVersion(metric.at('object').at('describedObject').at('apiVersion'))
  const types = metrics.column('type')
  if (least.number === 0 && !types.has('Object') && !types.has('External'))
    metrics.forbidden(
      'must specify at least one Object or External metric to support scaling to zero replicas',
    )
  for (const direction of ['scaleUp', 'scaleDown']) checkRules(spec.at('behavior').at(direction))
}

function checkReference(reference: ObjectField): void {
  for (const name of ['kind', 'name']) reference.at(name).require()?.satisfies(pathSegmentErrors)
}

function checkTargetGroup(target: ObjectField, old: ObjectField): void {
  const [version, kind] = [target.at('apiVersion'), target.at('kind')]
  if (old.isSet && version.equals(old.at('apiVersion')) && kind.equals(old.at('kind'))) return
  if (!version.passes(() => checkGroupVersion(version))) return
  if (version.text.indexOf('/') < 1 && kind.text !== 'ReplicationController')
    version.invalid('apiVersion must specify API group', version.text)
}

const SOURCES: MemberChecks = {
  object: (source) => {
    checkReference(source.at('describedObject'))
    const target = checkNamedMetric(source)
    if (!target.has('value'))
      target.at('averageValue').require('must set either a target value or averageValue')
  },
  external: (source) => {
    const target = checkNamedMetric(source)
    if (!target.has('value'))
      target
        .at('averageValue')
        .require('must set either a target value for metric or a per-pod target')
    else if (target.has('averageValue'))
      target
        .at('value')
        .forbidden('may not set both a target value for metric and a per-pod target')
  },
  pods: (source) =>
    checkNamedMetric(source)
      .at('averageValue')
      .require('must specify a positive target averageValue'),
  resource: (source) => {
    source.at('name').require('must specify a resource name')
    checkResourceTarget(source.at('target'))
  },
  containerResource: (source) => {
    source.at('name').require('must specify a resource name')?.satisfies(containerResourceErrors)
    source.at('container').require('must specify a container')?.satisfies(dnsLabelErrors)
    checkResourceTarget(source.at('target'))
  },
}

const TYPES = ['ContainerResource', 'External', 'Object', 'Pods', 'Resource']

function checkMetric(metric: ObjectField): void {
  const type = metric.at('type')
  type.require('must specify a metric source type')
  type.oneOf(...TYPES)
  const given = Object.keys(SOURCES).filter((name) => metric.has(name))
  for (const name of given.slice(0, 1)) SOURCES[name]?.(metric.at(name))
  const expected = type.text.replace(/^./, (first) => first.toLowerCase())
  if (TYPES.includes(type.text))
    metric.at(expected).require('must populate information for the given metric source')
  for (const name of given.length > 1 ? given : [])
    if (name !== expected) metric.at(name).forbidden('must populate the given metric source only')
}

/** Returns its target. */
function checkNamedMetric(source: ObjectField): ObjectField {
  source.at('metric').at('name').require('must specify a metric name')?.satisfies(pathSegmentErrors)
  checkTarget(source.at('target'))
  return source.at('target')
}

function checkResourceTarget(target: ObjectField): void {
  checkTarget(target)
  const [share, raw] = [target.at('averageUtilization'), target.at('averageValue')]
  if (share.isSet)
    raw.ifSet?.forbidden('may not set both a target raw value and a target utilization')
  else if (!raw.isSet) share.missing('must set either a target raw value or a target utilization')
}

function checkTarget(target: ObjectField): void {
  const [type, share] = [target.at('type'), target.at('averageUtilization')]
  type.require('must specify a metric target type')
  if (!['Utilization', 'Value', 'AverageValue'].includes(type.text))
    type.invalid('must be either Utilization, Value, or AverageValue')
  for (const amount of [target.at('value'), target.at('averageValue')])
    if (parseAmount(amount.value).value <= 0n) amount.ifSet?.invalid('must be positive')
  if (share.number < 1) share.ifSet?.invalid('must be greater than 0')
}

function checkRules(rules: ObjectField): void {
  if (!rules.isSet) return
  const window = rules.at('stabilizationWindowSeconds')
  if (window.number < 0) window.invalid('must be greater than or equal to zero')
  checkAtMost(window, MAX_WINDOW_SECONDS)
  rules.at('selectPolicy').ifSet?.oneOf('Disabled', 'Max', 'Min')
  for (const policy of rules.at('policies').require('must specify at least one Policy')?.items ??
    []) {
    policy.at('type').oneOf('Percent', 'Pods')
    for (const count of [policy.at('value'), policy.at('periodSeconds')])
      if (count.number <= 0) count.invalid('must be greater than zero')
    checkAtMost(policy.at('periodSeconds'), MAX_PERIOD_SECONDS)
  }
  checkNonNegativeQuantity(rules.at('tolerance'))
}

function checkAtMost(field: ObjectField, most: number): void {
  if (field.number > most) field.invalid(`must be less than or equal to ${most}`)
}
