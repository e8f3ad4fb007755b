import { CONTAINER_LISTS } from '../../../../../admission/workloads.ts'
import { objectAt } from '../../../../../json/fields.ts'
import type { JsonObject } from '../../../../../json.ts'
import { describeDifferences } from '../../strategy/differences.ts'
import { editAt } from '../../strategy/edit.ts'
import { getQosClass } from '../../strategy/pod-spec.ts'
import type { KindCheck, ObjectField } from '../field.ts'
import { quoted } from '../printed.ts'
import {
  checkAnnotationUpdate,
  checkPodAnnotations,
  checkProfileAnnotations,
} from './annotations.ts'
import { checkImagePadding } from './containers.ts'
import { checkPodSpec } from './spec.ts'
import { checkSpecUpdate } from './update.ts'
import { checkPodVolumes } from './volumes.ts'

export const checkPod: KindCheck = (pod, old, { cluster }) => {
  const spec = pod.at('spec')
  checkWhole(pod, cluster.minor)
  if (old.isSet) {
    checkAnnotationUpdate(
      pod.at('metadata').at('annotations'),
      old.at('metadata').at('annotations'),
    )
    checkSpecUpdate(spec, old.at('spec'))
    return
  }
  spec.at('ephemeralContainers').ifFilled?.forbidden('cannot be set on create')
  if (spec.has('schedulingGates'))
    spec
      .at('nodeName')
      .ifFilled?.forbidden('cannot be set until all schedulingGates have been cleared')
  checkProfileAnnotations(pod)
}

function checkWhole(pod: ObjectField, minor: number): void {
  const spec = pod.at('spec')
  checkPodAnnotations(pod.at('metadata').at('annotations'), spec)
  checkPodSpec(spec, minor)
  checkPodVolumes(spec.at('volumes'), pod.at('metadata').at('name').text, minor)
  if (!spec.has('serviceAccountName')) {
    for (const source of spec
      .at('volumes')
      .items.flatMap((volume) => volume.at('projected').at('sources').items)) {
      source
        .at('serviceAccountToken')
        .ifSet?.forbidden('must not be specified when serviceAccountName is not set')
    }
  }
  for (const list of ['containers', 'initContainers'])
    spec.at(list).items.forEach(checkImagePadding)
}

/** Ephemeral containers can only be added. */
export const checkEphemeralUpdate: KindCheck = (pod, old, { cluster }) => {
  checkWhole(pod, cluster.minor)
  const list = pod.at('spec').at('ephemeralContainers')
  const byName = new Map(list.items.map((container) => [container.at('name').text, container]))
  for (const before of old.at('spec').at('ephemeralContainers').items) {
    const name = before.at('name').text
    const now = byName.get(name)
    const subject = `existing ephemeral containers ${quoted(name)}`
    const changes = now && describeDifferences(before.value, now.value)
    if (now === undefined) list.forbidden(`${subject} may not be removed\n`)
    else if (changes) list.forbidden(`${subject} may not be changed\n${changes}`)
  }
}

export const checkResize: KindCheck = (pod, old, { cluster }) => {
  checkWhole(pod, cluster.minor)
  const spec = pod.at('spec')
  const [now, before] = [objectAt(spec.value), objectAt(old.value, 'spec')]
  if (getQosClass(now) !== getQosClass(before)) {
    spec.invalid(
      'Pod QOS Class may not change as a result of resizing',
      pod.at('status').at('qosClass').text,
    )
  }
  const pairs = ['initContainers', 'containers'].flatMap((list) =>
    spec
      .at(list)
      .pairedWith(old.at('spec').at(list))
      .map(([container, stored]) => ({
        container,
        stored,
        isFixed: list === 'initContainers' && container.at('restartPolicy').text !== 'Always',
      })),
  )
  for (const { container, stored, isFixed } of pairs) {
    if (!isFixed) checkNothingRemoved(container.at('resources'), stored.at('resources'))
  }
  if (
    pairs.some(
      ({ container, stored, isFixed }) =>
        isFixed && describeDifferences(stored.value, container.value),
    )
  ) {
    spec.forbidden('resources for non-sidecar init containers are immutable')
  }
  if (describeDifferences(withoutResizable(before), withoutResizable(now)))
    spec.forbidden('only cpu and memory resources are mutable')
}

function checkNothingRemoved(resources: ObjectField, old: ObjectField): void {
  for (const name of ['requests', 'limits']) {
    const amounts = resources.at(name)
    if (old.at(name).keys.some((key) => !amounts.has(key)))
      amounts.forbidden(`resource ${name} cannot be removed`)
  }
}

function withoutResizable(spec: JsonObject): JsonObject {
  return editAt(spec, [CONTAINER_LISTS], (container) => {
    const others = (name: string) => ({
      ...objectAt(container, 'resources', name),
      cpu: null,
      memory: null,
    })
    return {
      ...container,
      resizePolicy: null,
      resources: { requests: others('requests'), limits: others('limits') },
    }
  })
}
