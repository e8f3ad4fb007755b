import { getName, objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import { isJsonObject } from '../../../../json.ts'
import { describeDifferences } from '../strategy/differences.ts'
import { copyFields } from '../strategy/edit.ts'
import { TEMPLATE_GENERATION } from '../strategy/workloads.ts'
import { checkClaimSpec } from './claim.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { dnsLabelErrors } from './names.ts'
import { checkTemplate } from './pod/spec.ts'
import { internal } from './printed.ts'
import { checkSelector, checkSelects, shownSelector } from './selector.ts'
import { checkAtMostAll, checkCountOrPercent, countOrPercent } from './values.ts'

export const checkDeployment: KindCheck = (object, old, { cluster }) => {
  const spec = object.at('spec')
  spec.at('replicas').nonNegative()
  if (checkOwnSelector(spec, 'deployment')) checkReplicated(spec, 'ReplicaSet', cluster.minor)
  checkDeploymentStrategy(spec.at('strategy'))
  for (const name of ['minReadySeconds', 'revisionHistoryLimit', 'progressDeadlineSeconds'])
    spec.at(name).nonNegative()
  const deadline = spec.at('progressDeadlineSeconds')
  if (deadline.number <= spec.at('minReadySeconds').number)
    deadline.invalid('must be greater than minReadySeconds')
  checkSelectorKept(spec, old)
}

export const checkReplicaSet: KindCheck = (object, old, { cluster }) => {
  const spec = object.at('spec')
  for (const name of ['replicas', 'minReadySeconds']) spec.at(name).nonNegative()
  if (checkOwnSelector(spec, 'deployment')) checkReplicated(spec, 'ReplicaSet', cluster.minor)
  checkSelectorKept(spec, old)
}

export const checkReplicationController: KindCheck = (object, _, { cluster }) => {
  const spec = object.at('spec')
  spec.at('minReadySeconds').nonNegative()
  spec.requireAll('selector')
  spec.at('replicas').nonNegative()
  if (!spec.at('template').require()) return
  const selector = { matchLabels: objectAt(spec.value, 'selector') }
  checkReplicated(
    spec.holding({ ...objectAt(spec.value), selector }),
    'ReplicationController',
    cluster.minor,
  )
}

export const checkDaemonSet: KindCheck = (object, old, { cluster }) => {
  const spec = object.at('spec')
  const selector = spec.at('selector')
  const generation = object.at('metadata').at('annotations').key(TEMPLATE_GENERATION)
  if (!/^\d+$/.test(generation.text)) generation.ifSet?.invalid('must be an integer')
  checkSelectorKept(spec, old)
  if (spec.passes(() => checkSelector(selector))) checkSelects(spec)
  if (!selector.isFilled) selector.ifSet?.invalid('empty selector is invalid for daemonset')
  checkTemplate(spec.at('template'), cluster.minor)
  checkRunsForever(spec, 'DaemonSet')
  spec.at('minReadySeconds').nonNegative()
  checkDaemonSetStrategy(spec.at('updateStrategy'))
  spec.at('revisionHistoryLimit').nonNegative()
}

export const checkControllerRevision: KindCheck = (revision, old) => {
  const data = revision.at('data')
  revision.at('revision').nonNegative()
  if (old.isSet) data.immutable(old.at('data'))
  else if (!isJsonObject(data.value))
    data.missing(data.isSet ? 'data must be a valid JSON object' : 'data is mandatory')
}

const MUTABLE_IN_SET = [
  'replicas',
  'ordinals',
  'template',
  'updateStrategy',
  'revisionHistoryLimit',
  'persistentVolumeClaimRetentionPolicy',
]
/** Earlier versions leave the template of a StatefulSet to the validation of its Pods. */
const SET_TEMPLATE_SINCE = 34

export const checkStatefulSet: KindCheck = (object, old, { cluster }) => {
  const spec = object.at('spec')
  const policy = spec.at('podManagementPolicy')
  const isStrict = cluster.minor >= SET_TEMPLATE_SINCE
  if (!['OrderedReady', 'Parallel'].includes(policy.text))
    policy.invalid("must be 'OrderedReady' or 'Parallel'")
  checkStatefulSetStrategy(spec.at('updateStrategy'))
  for (const name of ['whenDeleted', 'whenScaled'])
    spec.at('persistentVolumeClaimRetentionPolicy').at(name).ifSet?.oneOf('Retain', 'Delete')
  if (isStrict && !old.isSet)
    for (const claim of spec.at('volumeClaimTemplates').items) checkClaimSpec(claim.at('spec'))
  for (const count of [
    spec.at('replicas'),
    spec.at('minReadySeconds'),
    spec.at('ordinals').at('start'),
  ])
    count.nonNegative()
  if (isStrict && !old.isSet) spec.at('serviceName').ifFilled?.satisfies(dnsLabelErrors)
  if (checkOwnSelector(spec, 'statefulset')) {
    checkSelects(spec)
    // A set that was stored with an invalid template can still be updated.
    const wasValid =
      !old.isSet || old.passes(() => checkTemplate(withClaimVolumes(old.at('spec')), cluster.minor))
    if (isStrict && wasValid) checkTemplate(withClaimVolumes(spec), cluster.minor)
  }
  checkRunsForever(spec, 'StatefulSet')
  if (old.isSet) checkSetUpdate(spec, old)
}

function checkSetUpdate(spec: ObjectField, old: ObjectField): void {
  const before = objectAt(old.value, 'spec')
  if (
    !describeDifferences(
      before,
      copyFields(before, objectAt(spec.value), ...MUTABLE_IN_SET, 'minReadySeconds'),
    )
  )
    return
  const names = MUTABLE_IN_SET.map((name) => `'${name}'`).join(', ')
  spec.forbidden(
    `updates to statefulset spec for fields other than ${names} and 'minReadySeconds' are forbidden`,
  )
}

/** The template as the controller completes it: with a volume for each claim, and its own host names. */
function withClaimVolumes(spec: ObjectField): ObjectField {
  const template = spec.at('template')
  const names = new Set(objectsAt(spec.value, 'volumeClaimTemplates').map(getName))
  const volumes = [
    ...[...names].map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
    ...objectsAt(template.value, 'spec', 'volumes').filter(
      (volume) => !names.has(stringAt(volume, 'name')),
    ),
  ]
  const podSpec = { ...objectAt(template.value, 'spec'), volumes, hostname: '', subdomain: '' }
  return template.holding({ ...objectAt(template.value), spec: podSpec })
}

/** False if the selector cannot be used, in which case the template is not looked at. */
function checkOwnSelector(spec: ObjectField, owner: 'deployment' | 'statefulset'): boolean {
  const selector = spec.at('selector')
  if (!selector.isSet) selector.missing()
  else if (!selector.isFilled) selector.invalid(`empty selector is invalid for ${owner}`)
  const isUsable = selector.passes(() => checkSelector(selector))
  if (!isUsable)
    selector.invalid(
      owner === 'deployment' ? 'invalid label selector' : '',
      shownSelector(selector),
    )
  return isUsable
}

function checkReplicated(spec: ObjectField, kind: string, minor: number): void {
  checkSelects(spec)
  checkTemplate(spec.at('template'), minor)
  checkRunsForever(spec, kind)
}

function checkRunsForever(spec: ObjectField, kind: string): void {
  const pod = spec.at('template').at('spec')
  pod.at('restartPolicy').oneOf('Always')
  pod
    .at('activeDeadlineSeconds')
    .ifSet?.forbidden(`activeDeadlineSeconds in ${kind} is not Supported`)
}

function checkSelectorKept(spec: ObjectField, old: ObjectField): void {
  const selector = spec.at('selector')
  if (old.isSet) selector.immutable(old.at('spec').at('selector'), shownSelector(selector))
}

const STRATEGY = { Type: '', RollingUpdate: { MaxUnavailable: 0, MaxSurge: 0 } }
const PARTITIONED = { Partition: 0, MaxUnavailable: null }

function checkDeploymentStrategy(strategy: ObjectField): void {
  const [type, rolling] = [strategy.at('type').text, strategy.at('rollingUpdate')]
  if (type === 'Recreate')
    rolling.ifSet?.forbidden("may not be specified when strategy `type` is 'Recreate'")
  else if (type === 'RollingUpdate') {
    const [unavailable, surge] = checkBounds(rolling)
    if (!countOrPercent(unavailable) && !countOrPercent(surge))
      unavailable.invalid('may not be 0 when `maxSurge` is 0')
    checkAtMostAll(unavailable)
  } else strategy.unsupported(['Recreate', 'RollingUpdate'], internal(strategy.value, STRATEGY))
}

function checkDaemonSetStrategy(strategy: ObjectField): void {
  const type = strategy.at('type').text
  if (type === 'RollingUpdate') {
    const [unavailable, surge] = checkBounds(strategy.at('rollingUpdate'))
    checkAtMostAll(unavailable)
    checkAtMostAll(surge)
    if (countOrPercent(unavailable) && countOrPercent(surge))
      surge.invalid('may not be set when maxUnavailable is non-zero')
    if (!countOrPercent(unavailable) && !countOrPercent(surge))
      unavailable.missing('cannot be 0 when maxSurge is 0')
  } else if (type !== 'OnDelete')
    strategy.unsupported(['RollingUpdate', 'OnDelete'], internal(strategy.value, STRATEGY))
}

function checkBounds(rolling: ObjectField): readonly [ObjectField, ObjectField] {
  const bounds = [rolling.at('maxUnavailable'), rolling.at('maxSurge')] as const
  bounds.forEach(checkCountOrPercent)
  return bounds
}

function checkStatefulSetStrategy(strategy: ObjectField): void {
  const [type, rolling] = [strategy.at('type').text, strategy.at('rollingUpdate')]
  if (type === 'RollingUpdate') {
    rolling.at('partition').nonNegative()
    const most = rolling.at('maxUnavailable')
    if (!most.isSet) return
    checkCountOrPercent(most)
    if (countOrPercent(most) === 0) most.invalid('cannot be 0')
    checkAtMostAll(most)
  } else if (type === 'OnDelete')
    rolling.ifSet?.invalid(
      "only allowed for updateStrategy 'RollingUpdate'",
      internal(rolling.value, PARTITIONED),
    )
  else
    strategy.invalid(
      "must be 'RollingUpdate' or 'OnDelete'",
      internal(strategy.value, { Type: '', RollingUpdate: PARTITIONED }),
    )
}

const SPEC = {
  MinAvailable: null,
  Selector: null,
  MaxUnavailable: null,
  UnhealthyPodEvictionPolicy: null,
}

export const checkDisruptionBudget: KindCheck = (budget) => {
  const spec = budget.at('spec')
  const bounds = [spec.at('minAvailable'), spec.at('maxUnavailable')]
  if (bounds.every(({ isSet }) => isSet)) {
    const shown = { ...objectAt(spec.value), selector: shownSelector(spec.at('selector')) }
    spec.invalid('minAvailable and maxUnavailable cannot be both set', internal(shown, SPEC))
  }
  for (const bound of bounds) {
    checkCountOrPercent(bound)
    checkAtMostAll(bound)
  }
  checkSelector(spec.at('selector'))
  spec.at('unhealthyPodEvictionPolicy').ifSet?.oneOf('AlwaysAllow', 'IfHealthyBudget')
}
