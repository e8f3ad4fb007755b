import { AdmissionError } from '../../../../../errors.ts'
import { type JsonValue, parseJson } from '../../../../../json.ts'
import { APP_ARMOR_PREFIX, toAppArmorProfile } from '../../strategy/pod.ts'
import type { ObjectField } from '../field.ts'
import { quoted } from '../printed.ts'
import { MAX_INT32, relativePathErrors } from '../values.ts'
import { getContainers } from './containers.ts'
import { checkToleration } from './scheduling.ts'

const MIRROR = 'kubernetes.io/config.mirror'
const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost'
const TOLERATIONS = 'scheduler.alpha.kubernetes.io/tolerations'
const POD_SECCOMP = 'seccomp.security.alpha.kubernetes.io/pod'
const SECCOMP_PREFIX = 'container.seccomp.security.alpha.kubernetes.io/'
const LOCALHOST = 'localhost/'
const SECCOMP_TYPES = new Map([
  ['runtime/default', 'RuntimeDefault'],
  ['docker/default', 'RuntimeDefault'],
  ['unconfined', 'Unconfined'],
])

export function checkPodAnnotations(annotations: ObjectField, spec: ObjectField): void {
  if (!annotations.isSet) return
  if (!spec.has('nodeName'))
    annotations.key(MIRROR).ifSet?.invalid('must set spec.nodeName if mirror pod annotation is set')
  if (annotations.key(TOLERATIONS).isFilled) checkTolerations(annotations)
  const cost = annotations.key(DELETION_COST)
  const isInt32 =
    /^(0|[1-9]\d*|-\d+)$/.test(cost.text) &&
    Number(cost.text) <= MAX_INT32 &&
    Number(cost.text) >= -MAX_INT32 - 1
  if (!isInt32) cost.ifSet?.invalid('must be a 32bit integer')
  const names = new Set(getContainers(spec).map((container) => container.at('name').text))
  for (const [key, profile] of annotations.entries) {
    if (key === POD_SECCOMP || key.startsWith(SECCOMP_PREFIX)) checkSeccompName(annotations.at(key))
    if (!key.startsWith(APP_ARMOR_PREFIX)) continue
    const name = key.slice(APP_ARMOR_PREFIX.length)
    if (!names.has(name)) profile.invalid('container not found', name)
    if (/^(|runtime\/default|unconfined|localhost\/.*)$/s.test(profile.text)) continue
    profile.invalid(`invalid AppArmor profile name: ${quoted(profile.text)}`)
  }
}

function checkTolerations(annotations: ObjectField): void {
  const annotation = annotations.at(TOLERATIONS)
  const list = parseList(annotation.text)
  if (list === undefined) annotations.invalid('must be a list of tolerations in JSON', TOLERATIONS)
  else annotation.holding(list).items.forEach(checkToleration)
}

function parseList(text: string): JsonValue[] | undefined {
  try {
    const value = parseJson(text) ?? []
    return Array.isArray(value) ? value : undefined
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}

function checkSeccompName(name: ObjectField): void {
  if (name.text.startsWith(LOCALHOST))
    name.satisfies(relativePathErrors, name.text.slice(LOCALHOST.length))
  else if (!SECCOMP_TYPES.has(name.text)) name.invalid('must be a valid seccomp profile')
}

function checkSeccompAgrees(annotation: ObjectField, holder: ObjectField): void {
  if (!annotation.isSet) return
  const profile = holder.at('securityContext').at('seccompProfile')
  const [type, file] = [profile.at('type').ifSet, profile.at('localhostProfile')]
  const isLocal = annotation.text.startsWith(LOCALHOST)
  if (type?.text !== (isLocal ? 'Localhost' : SECCOMP_TYPES.get(annotation.text)))
    type?.forbidden('seccomp type in annotation and field must match')
  else if (isLocal && annotation.text !== LOCALHOST + file.text)
    file.forbidden('seccomp profile in annotation and field must match')
}

/** The seccomp and AppArmor annotations have to agree with their fields. */
export function checkProfileAnnotations(pod: ObjectField): void {
  const annotations = pod.at('metadata').at('annotations')
  if (!annotations.isSet) return
  checkSeccompAgrees(annotations.key(POD_SECCOMP), pod.at('spec'))
  for (const container of getContainers(pod.at('spec'))) {
    checkSeccompAgrees(annotations.key(SECCOMP_PREFIX + container.at('name').text), container)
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
