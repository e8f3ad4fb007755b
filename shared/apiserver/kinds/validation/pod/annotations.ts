import { APP_ARMOR_PREFIX, toAppArmorProfile } from '../../strategy/pod.ts'
import type { ObjectField } from '../field.ts'
import { quoted } from '../printed.ts'
import { MAX_INT32 } from '../values.ts'
import { getContainers } from './containers.ts'

const MIRROR = 'kubernetes.io/config.mirror'
const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost'

export function checkPodAnnotations(annotations: ObjectField, spec: ObjectField): void {
  if (!annotations.isSet) return
  if (!spec.has('nodeName'))
    annotations.key(MIRROR).ifSet?.invalid('must set spec.nodeName if mirror pod annotation is set')
  const cost = annotations.key(DELETION_COST)
  const isInt32 =
    /^(0|[1-9]\d*|-\d+)$/.test(cost.text) &&
    Number(cost.text) <= MAX_INT32 &&
    Number(cost.text) >= -MAX_INT32 - 1
  if (!isInt32) cost.ifSet?.invalid('must be a 32bit integer')
  const names = new Set(getContainers(spec).map((container) => container.at('name').text))
  for (const [key, profile] of annotations.entries) {
    if (!key.startsWith(APP_ARMOR_PREFIX)) continue
    const name = key.slice(APP_ARMOR_PREFIX.length)
    if (!names.has(name)) profile.invalid('container not found', name)
    if (/^(|runtime\/default|unconfined|localhost\/.*)$/s.test(profile.text)) continue
    profile.invalid(`invalid AppArmor profile name: ${quoted(profile.text)}`)
  }
}

/** A container's AppArmor annotation has to agree with its field. */
export function checkProfileAnnotations(pod: ObjectField): void {
  const annotations = pod.at('metadata').at('annotations')
  if (!annotations.isSet) return
  for (const container of getContainers(pod.at('spec'))) {
    const annotation = annotations.key(APP_ARMOR_PREFIX + container.at('name').text)
    const profile = container.at('securityContext').at('appArmorProfile')
    if (!annotation.isSet || !profile.isSet) continue
    const annotated = annotation.holding(toAppArmorProfile(annotation.text))
    if (!profile.at('type').equals(annotated.at('type')))
      profile.at('type').forbidden('apparmor type in annotation and field must match')
    else if (!profile.equals(annotated))
      profile
        .at('localhostProfile')
        .forbidden('apparmor profile in annotation and field must match')
  }
}

export function checkAnnotationUpdate(annotations: ObjectField, old: ObjectField): void {
  for (const key of new Set([...old.keys, ...annotations.keys])) {
    if (annotations.key(key).equals(old.key(key))) continue
    const verb = old.has(key) ? 'remove or update' : 'add'
    if (key.startsWith(APP_ARMOR_PREFIX))
      annotations.key(key).forbidden(`may not ${verb} AppArmor annotations`)
    if (key === MIRROR) annotations.key(key).forbidden(`may not ${verb} mirror pod annotation`)
  }
}
