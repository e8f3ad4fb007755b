import { utf8Length } from '../../../../cel/code-points.ts'
import { asPrefix } from '../../../../cel/library/named-formats.ts'
import type { ServedResource } from '../../catalog.ts'
import { resourceText } from '../../status.ts'
import type { ObjectField, TextRule } from './field.ts'
import {
  dnsLabelErrors,
  dnsSubdomainErrors,
  getServiceNameRule,
  qualifiedNameErrors,
} from './names.ts'
import { quoted } from './printed.ts'
import { checkLabels } from './selector.ts'

const MAX_ANNOTATION_BYTES = 256 * 1024
export const STANDARD_FINALIZERS = ['kubernetes', 'orphan', 'foregroundDeletion']

/** The least that any name has to be: a segment of a URL's path. */
export function pathSegmentErrors(name: string): string[] {
  if (name === '.' || name === '..') return [`may not be '${name}'`]
  return ['/', '%'].filter((char) => name.includes(char)).map((char) => `may not contain '${char}'`)
}

/** The resources and whole groups whose names are not DNS subdomains. */
const NAME_RULES: Readonly<Record<string, TextRule>> = {
  events: pathSegmentErrors,
  namespaces: dnsLabelErrors,
  'apiregistration.k8s.io': pathSegmentErrors,
  'certificates.k8s.io': pathSegmentErrors,
  'ipaddresses.networking.k8s.io': pathSegmentErrors,
  'poddisruptionbudgets.policy': pathSegmentErrors,
  'rbac.authorization.k8s.io': pathSegmentErrors,
  'statefulsets.apps': dnsLabelErrors,
}

/** The built-in resources and groups that take a finalizer without a domain. */
const ANY_FINALIZER = new Set([
  'events',
  'admissionregistration.k8s.io',
  'apiextensions.k8s.io',
  'apiregistration.k8s.io',
  'coordination.k8s.io',
  'node.k8s.io',
  'policy',
])

/** From Kubernetes 1.35 on, the `generateName` of these need only fit into a URL's path. */
const ANY_PREFIX = new Set(['deviceclasses.resource.k8s.io', 'replicationcontrollers'])

/** `old` is the stored metadata, and not set on creation. */
export function checkMetadata(
  metadata: ObjectField,
  old: ObjectField,
  { gvr, kind }: ServedResource,
  minor: number,
): void {
  const key = resourceText(gvr)
  const rule =
    key === 'services'
      ? getServiceNameRule(minor)
      : (NAME_RULES[key] ?? NAME_RULES[gvr.group] ?? dnsSubdomainErrors)
  const nameRule = old.isSet ? pathSegmentErrors : rule
  const takesAnyPrefix = minor >= 35 && ANY_PREFIX.has(key)
  checkObjectMeta(metadata, nameRule, takesAnyPrefix ? pathSegmentErrors : nameRule)
  if (old.isSet) checkUpdate(metadata, old)
  if (kind.custom || ANY_FINALIZER.has(key) || ANY_FINALIZER.has(gvr.group)) return
  for (const finalizer of metadata.at('finalizers').items) checkFinalizerDomain(finalizer)
}

export function checkObjectMeta(
  metadata: ObjectField,
  nameRule: TextRule,
  prefixRule: TextRule = nameRule,
): void {
  metadata.at('generateName').ifFilled?.satisfies(asPrefix(prefixRule))
  metadata.at('name').require('name or generateName is required')?.satisfies(nameRule)
  metadata.at('namespace').ifFilled?.satisfies(dnsLabelErrors)
  metadata.at('generation').nonNegative()
  checkLabels(metadata.at('labels'))
  checkAnnotations(metadata.at('annotations'))
  checkOwners(metadata.at('ownerReferences'))
  checkFinalizers(metadata.at('finalizers'))
}

export function checkAnnotations(annotations: ObjectField): void {
  let bytes = 0
  for (const [key, value] of annotations.entries) {
    annotations.satisfies((text) => qualifiedNameErrors(text.toLowerCase()), key)
    bytes += utf8Length(key) + utf8Length(value.text)
  }
  if (bytes > MAX_ANNOTATION_BYTES) annotations.tooLong(MAX_ANNOTATION_BYTES)
}

function checkOwners(owners: ObjectField): void {
  const controllers: string[] = []
  for (const item of owners.items) {
    const owner = item.movedTo(owners.path)
    const apiVersion = owner.at('apiVersion')
    if (!/^([^/]*\/)?[^/]+$/.test(apiVersion.text)) apiVersion.invalid('version must not be empty')
    for (const name of ['kind', 'name', 'uid']) {
      if (!owner.at(name).isFilled) owner.at(name).invalid('must not be empty')
    }
    if (apiVersion.text === 'v1' && owner.at('kind').text === 'Event') {
      owner.invalid('/v1, Kind=Event is disallowed from being an owner')
    }
    if (owner.at('controller').isFilled)
      controllers.push(`${owner.at('kind').text}/${owner.at('name').text}`)
  }
  const [first, second] = controllers
  if (second)
    owners.invalid(
      `Only one reference can have Controller set to true. Found "true" in references for ${first} and ${second}`,
    )
}

function checkFinalizers(finalizers: ObjectField): void {
  const names = finalizers.texts
  for (const name of names) finalizers.satisfies(qualifiedNameErrors, name)
  if (names.includes('orphan') && names.includes('foregroundDeletion')) {
    finalizers.invalid('finalizer orphan and foregroundDeletion cannot be both set')
  }
}

export function checkFinalizerDomain(finalizer: ObjectField): void {
  if (finalizer.text.includes('/') || STANDARD_FINALIZERS.includes(finalizer.text)) return
  finalizer.invalid('name is neither a standard finalizer name nor is it fully qualified')
}

const IMMUTABLE = ['name', 'namespace', 'uid', 'deletionTimestamp', 'deletionGracePeriodSeconds']

function checkUpdate(metadata: ObjectField, old: ObjectField): void {
  const finalizers = metadata.at('finalizers')
  const known = new Set(old.at('finalizers').texts)
  const added = [...new Set(finalizers.texts)].filter((name) => !known.has(name))
  if (old.at('deletionTimestamp').isSet && added.length > 0) {
    const list = `[]string{${added.sort().map(quoted).join(', ')}}`
    finalizers.forbidden(
      `no new finalizers can be added if the object is being deleted, found new finalizers ${list}`,
    )
  }
  for (const name of IMMUTABLE) metadata.at(name).immutable(old.at(name))
}
