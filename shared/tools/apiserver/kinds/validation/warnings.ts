import type { ServedResource } from '../../catalog.ts'
import { resourceText } from '../../status.ts'
import { TEMPLATE_BY_RESOURCE } from '../strategy/pod-spec.ts'
import { secretWarnings } from './data.ts'
import type { ObjectField } from './field.ts'
import { CLASS_ANNOTATION } from './ingress.ts'
import { STANDARD_FINALIZERS } from './metadata.ts'
import { dnsLabelErrors } from './names.ts'
import { byteWarnings, driverWarnings, podWarnings } from './pod/warnings.ts'
import { quoted } from './printed.ts'
import { serviceWarnings } from './service.ts'

const IN_POD_NAMES = 'Pod names and hostnames'
const NAME_USES: Readonly<Record<string, string>> = {
  pods: "the Pod's hostname",
  replicationcontrollers: IN_POD_NAMES,
  'cronjobs.batch': IN_POD_NAMES,
  'deployments.apps': IN_POD_NAMES,
  'jobs.batch': IN_POD_NAMES,
  'replicasets.apps': IN_POD_NAMES,
}

const BY_KIND: Readonly<Record<string, (object: ObjectField, minor: number) => string[]>> = {
  persistentvolumeclaims: (claim) =>
    byteWarnings(claim.at('spec').at('resources').at('requests').key('storage')),
  persistentvolumes: (volume) => driverWarnings(volume.at('spec')),
  secrets: secretWarnings,
  services: serviceWarnings,
}

/** Yields the API server's warnings about a valid object. */
export function* findWarnings(
  object: ObjectField,
  old: ObjectField,
  resource: ServedResource,
  minor: number,
): Iterable<string> {
  const key = resourceText(resource.gvr)
  const [metadata, before] = [object.at('metadata'), old.at('metadata')]
  const errors = NAME_USES[key] && !old.isSet ? dnsLabelErrors(metadata.at('name').text) : []
  if (errors.length > 0) {
    yield `metadata.name: this is used in ${NAME_USES[key]}, which can result in surprising behavior; a DNS label is recommended: [${errors.join(' ')}]`
  }
  const template = TEMPLATE_BY_RESOURCE[key]?.reduce((holder, name) => holder.at(name), object)
  const isChanged = key !== 'pods' && !metadata.at('generation').equals(before.at('generation'))
  if (template && (!old.isSet || isChanged)) yield* podWarnings(template)
  if (resource.kind.custom)
    yield* finalizerWarnings(metadata.at('finalizers'), before.at('finalizers'))
  if (key === 'ingresses.networking.k8s.io' && !old.isSet) yield* ingressClassWarnings(object)
  yield* BY_KIND[key]?.(object, minor) ?? []
}

function ingressClassWarnings(ingress: ObjectField): string[] {
  const isAnnotated = ingress.at('metadata').at('annotations').key(CLASS_ANNOTATION).isSet
  if (!isAnnotated || ingress.at('spec').at('ingressClassName').isSet) return []
  return [
    `annotation "${CLASS_ANNOTATION}" is deprecated, please use 'spec.ingressClassName' instead`,
  ]
}

function finalizerWarnings(finalizers: ObjectField, old: ObjectField): string[] {
  const known = new Set([...old.texts, ...STANDARD_FINALIZERS])
  return finalizers.texts
    .filter((name) => !name.includes('/') && !known.has(name))
    .sort()
    .map((name) => {
      const advice = `prefer a domain-qualified finalizer name${name.includes('.') ? ' including a path (/)' : ''}`
      return `${finalizers.path}: ${quoted(name)}: ${advice} to avoid accidental conflicts with other finalizer writers`
    })
}
