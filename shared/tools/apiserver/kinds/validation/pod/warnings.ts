import { APP_ARMOR_PREFIX, toAppArmorProfile } from '../../strategy/pod.ts'
import type { ObjectField } from '../field.ts'
import { quoted } from '../printed.ts'
import { getContainers } from './containers.ts'
import { isFractional } from './resources.ts'

const NODE_LABELS = new Map([
  ['beta.kubernetes.io/arch', 'deprecated since v1.14; use "kubernetes.io/arch" instead'],
  ['beta.kubernetes.io/os', 'deprecated since v1.14; use "kubernetes.io/os" instead'],
  [
    'beta.kubernetes.io/instance-type',
    'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
  ],
  [
    'failure-domain.beta.kubernetes.io/region',
    'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
  ],
  [
    'failure-domain.beta.kubernetes.io/zone',
    'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
  ],
  ['node-role.kubernetes.io/master', 'use "node-role.kubernetes.io/control-plane" instead'],
])

const DRIVERS = new Map([
  ['cephfs', 'deprecated in v1.28, non-functional in v1.31+'],
  ['flocker', 'deprecated in v1.22, non-functional in v1.25+'],
  ['gitRepo', 'deprecated in v1.11, and disabled by default in v1.33+'],
  ['glusterfs', 'deprecated in v1.25, non-functional in v1.26+'],
  ['photonPersistentDisk', 'deprecated in v1.11, non-functional in v1.16+'],
  ['quobyte', 'deprecated in v1.22, non-functional in v1.25+'],
  ['rbd', 'deprecated in v1.28, non-functional in v1.31+'],
  ['scaleIO', 'deprecated in v1.16, non-functional in v1.22+'],
  ['storageos', 'deprecated in v1.22, non-functional in v1.25+'],
])

/** The warnings about a Pod or a template, in the API server's order. */
export function* podWarnings(pod: ObjectField): Iterable<string> {
  const spec = pod.at('spec')
  const annotations = pod.at('metadata').at('annotations')
  // A Pod gets these earlier than a template: while its annotations are copied into fields.
  const isPod = pod.has('kind')
  if (isPod) for (const container of getContainers(spec)) yield* appArmorWarnings(container, pod)
  for (const [key, { path }] of spec.at('nodeSelector').entries) {
    if (NODE_LABELS.has(key)) yield `${path}: ${NODE_LABELS.get(key)}`
  }
  for (const constraint of spec.at('topologySpreadConstraints').items) {
    if (!constraint.has('labelSelector'))
      yield `${constraint.path}.labelSelector: a null labelSelector results in matching no pod`
  }
  const critical = annotations.key('scheduler.alpha.kubernetes.io/critical-pod')
  if (critical.isSet)
    yield `${critical.path}: non-functional in v1.16+; use the "priorityClassName" field instead`
  for (const volume of spec.at('volumes').items) yield* driverWarnings(volume)
  for (const { path, text } of repeated(spec.at('hostAliases'), 'ip'))
    yield `${path}: duplicate ip ${quoted(text)}`
  const secrets = spec.at('imagePullSecrets')
  for (const { path, text } of repeated(secrets, 'name'))
    yield `${path}: duplicate name ${quoted(text)}`
  for (const secret of secrets.items)
    if (!secret.has('name')) yield `${secret.path}.name: invalid empty name ""`
  yield* seccompWarnings(annotations.key('seccomp.security.alpha.kubernetes.io/pod'), spec)
  for (const container of getContainers(spec)) {
    const seccomp = `container.seccomp.security.alpha.kubernetes.io/${container.at('name').text}`
    yield* seccompWarnings(annotations.key(seccomp), container)
    if (!isPod) yield* appArmorWarnings(container, pod)
    yield* containerWarnings(container)
  }
  yield* portWarnings(getContainers(spec).flatMap((container) => container.at('ports').items))
}

function* portWarnings(ports: readonly ObjectField[]): Iterable<string> {
  const [byNumber, byName] = [new Map<string, string>(), new Map<string, string>()]
  for (const port of ports) {
    const key = ['containerPort', 'protocol', 'hostIP', 'hostPort']
      .map((member) => port.at(member).value)
      .join()
    if (byNumber.has(key)) yield `${port.path}: duplicate port definition with ${byNumber.get(key)}`
    else byNumber.set(key, port.path)
    const name = port.at('name').text
    const first = byName.get(name)
    if (first)
      yield `${port.path}: duplicate port name ${quoted(name)} with ${first}, services and probes that select ports by name will use ${first}`
    else if (name) byName.set(name, port.path)
  }
}

/** For a volume, or the spec of a PersistentVolume. */
export function driverWarnings({ keys, path }: ObjectField): string[] {
  return keys
    .filter((name) => DRIVERS.has(name))
    .map((name) => `${path}.${name.replace('storageos', 'storageOS')}: ${DRIVERS.get(name)}`)
}

export function byteWarnings(amount: ObjectField): string[] {
  return isFractional(amount)
    ? [
        `${amount.path}: fractional byte value ${quoted(amount.text)} is invalid, must be an integer`,
      ]
    : []
}

function* seccompWarnings(annotation: ObjectField, holder: ObjectField): Iterable<string> {
  if (!annotation.isSet || holder.at('securityContext').has('seccompProfile')) return
  yield `${annotation.path}: non-functional in v1.27+; use the "seccompProfile" field instead`
}

function* appArmorWarnings(container: ObjectField, pod: ObjectField): Iterable<string> {
  const name = container.at('name').text
  const annotations = pod.at('metadata').at('annotations')
  const annotation = annotations.key(APP_ARMOR_PREFIX + name)
  const inherited = pod.at('spec').at('securityContext').at('appArmorProfile')
  const isInherited =
    inherited.isSet && inherited.equals(annotation.holding(toAppArmorProfile(annotation.text)))
  if (annotation.isSet && !isInherited)
    yield `${annotation.path}: deprecated since v1.30; use the "appArmorProfile" field instead`
}

function* containerWarnings(container: ObjectField): Iterable<string> {
  for (const name of ['memory', 'ephemeral-storage']) {
    for (const list of ['limits', 'requests'])
      yield* byteWarnings(container.at('resources').at(list).key(name))
  }
  const seen = new Set<string>()
  for (const variable of container.at('env').items) {
    const name = variable.at('name').text
    const value = variable.at('value').text
    const isExtended = value.includes(`$(${name})`) && value !== `$(${name})`
    if (seen.has(name) && !isExtended)
      yield `${variable.path}: hides previous definition of ${quoted(name)}, which may be dropped when using apply`
    seen.add(name)
  }
}

/** The members of a list's items whose text an earlier item has. */
function* repeated(list: ObjectField, name: string): Iterable<ObjectField> {
  const seen = new Set<string>()
  for (const member of list.items.map((item) => item.at(name))) {
    if (seen.has(member.text)) yield member
    seen.add(member.text)
  }
}
