import { checkClaimSpec } from '../claim.ts'
import type { ObjectField } from '../field.ts'
import { checkAnnotations } from '../metadata.ts'
import { dnsLabelErrors, dnsSubdomainErrors } from '../names.ts'
import { checkLabels } from '../selector.ts'
import { checkMembers, checkUnion, type MemberChecks, relativePathErrors } from '../values.ts'
import { checkDriverName, checkIscsiInterface, DRIVERS, needs } from './drivers.ts'
import { checkFieldRef, checkResourceRef, VOLUME_FIELDS } from './env.ts'

const MIN_TOKEN_SECONDS = 600

/** Nearly every Pod gets the same projection of its token. */
const validProjections = new WeakSet<object>()

const CHECKS: MemberChecks = {
  emptyDir: (source) => {
    const limit = source.at('sizeLimit')
    if (limit.text.startsWith('-'))
      limit.forbidden('SizeLimit field must be a valid resource quantity')
  },
  ...DRIVERS,
  gitRepo: (source) => {
    source.requireAll('repository')
    source.at('directory').satisfies(relativePathErrors)
  },
  secret: (source) => checkKeyFiles(source, 'secretName'),
  persistentVolumeClaim: needs('claimName'),
  downwardAPI: checkDownwardFiles,
  configMap: (source) => checkKeyFiles(source, 'name'),
  projected: (source) => source.unlessIn(validProjections, () => checkProjected(source)),
  csi: (source) => {
    checkDriverName(source.at('driver'))
    const secret = source.at('nodePublishSecretRef').ifSet?.at('name').require()
    secret?.movedTo(`${source.path}.name`).satisfies(dnsSubdomainErrors)
  },
  ephemeral: (source) => {
    const template = source.at('volumeClaimTemplate').require()
    if (template === undefined) return
    for (const name of template.at('metadata').keys) {
      const field = template.at('metadata').at(name)
      if (name === 'annotations') checkAnnotations(field)
      else if (name === 'labels') checkLabels(field)
      else field.ifSet?.forbidden('cannot be set')
    }
    checkClaimSpec(template.at('spec'))
  },
  image: (source) => source.at('pullPolicy').ifFilled?.oneOf('Always', 'IfNotPresent', 'Never'),
}

/** Of several sources in one volume, the API server checks the first of these and forbids the others. */
const ORDER = `emptyDir hostPath gitRepo gcePersistentDisk awsElasticBlockStore secret nfs iscsi
  glusterfs flocker persistentVolumeClaim rbd cinder cephfs quobyte downwardAPI fc flexVolume
  configMap azureFile vsphereVolume photonPersistentDisk portworxVolume azureDisk storageos
  projected scaleIO csi ephemeral image`.split(/\s+/)

export const SOURCES: MemberChecks = Object.fromEntries(
  Object.entries(CHECKS).sort(([a], [b]) => ORDER.indexOf(a) - ORDER.indexOf(b)),
)

/** From this version on, a template needs the reference of an image volume, as a Pod does. */
export const IMAGE_REFERENCE_SINCE = 37

/** Returns the valid volumes by name: a mount of any other is reported as not found. */
export function checkVolumes(volumes: ObjectField): Map<string, ObjectField> {
  const valid = new Map<string, ObjectField>()
  for (const volume of volumes.items) {
    const name = volume.at('name')
    const isValid = volume.passes(() => {
      checkUnion(volume, SOURCES, 'volume')
      if (volume.has('iscsi')) checkIscsiInterface(volume.at('iscsi'), name.text, name)
      name.require()?.satisfies(dnsLabelErrors)
      if (valid.has(name.text)) name.duplicate()
    })
    if (isValid) valid.set(name.text, volume)
  }
  return valid
}

/** What a Pod is held to and a template is not, since the Pod's name or a webhook may settle it. */
export function checkPodVolumes(volumes: ObjectField, podName: string, minor: number): void {
  const { items } = volumes
  const ephemeral = items.filter((volume) => volume.has('ephemeral'))
  const created = new Set(ephemeral.map((volume) => `${podName}-${volume.at('name').text}`))
  for (const volume of items) {
    if (volume.has('image') && minor < IMAGE_REFERENCE_SINCE)
      volume.at('image').requireAll('reference')
    if (created.size === 0) continue
    const claim = volume.at('persistentVolumeClaim').at('claimName')
    if (created.has(claim.text))
      claim.invalid('must not reference a PVC that gets created for an ephemeral volume')
  }
}

function checkMode(mode: ObjectField): void {
  if (mode.number < 0 || mode.number > 0o777)
    mode.invalid('must be a number between 0 and 0777 (octal), both inclusive')
}

function checkFilePath(file: ObjectField): void {
  const path = file.at('path')
  path.require()?.satisfies(relativePathErrors)
  if (/^\.\.(?!\/)/.test(path.text)) path.invalid("must not start with '..'")
}

function checkKeyFiles(source: ObjectField, nameField: string): void {
  source.requireAll(nameField)
  checkMode(source.at('defaultMode'))
  for (const file of source.at('items').items) {
    file.requireAll('key')
    checkFilePath(file)
    checkMode(file.at('mode'))
  }
}

function checkDownwardFiles(source: ObjectField): void {
  checkMode(source.at('defaultMode'))
  for (const item of source.at('items').items) {
    const file = item.movedTo(source.path)
    const resource = file.at('resourceFieldRef')
    checkFilePath(file)
    if (file.has('fieldRef')) {
      checkFieldRef(file.at('fieldRef'), VOLUME_FIELDS)
      if (resource.isSet)
        file.invalid(
          'fieldRef and resourceFieldRef can not be specified simultaneously',
          'resource',
        )
    } else if (!resource.isSet) file.missing('one of fieldRef and resourceFieldRef is required')
    else if (resource.at('containerName').require()) checkResourceRef(resource)
    checkMode(file.at('mode'))
  }
}

function checkProjected(projected: ObjectField): void {
  checkMode(projected.at('defaultMode'))
  const paths = new Set<string>()
  for (const source of projected.at('sources').items) {
    const count = checkMembers(source, {
      secret: (each) => checkKeyFiles(each, 'name'),
      configMap: (each) => checkKeyFiles(each, 'name'),
      downwardAPI: checkDownwardFiles,
      serviceAccountToken: (token) => checkToken(token, projected),
    })
    for (const [, each] of source.entries) {
      for (const path of each.at('items').items.map((file) => file.at('path').text)) {
        if (path && paths.has(path))
          projected.invalid('conflicting duplicate paths', each.at('name').text || path)
        paths.add(path)
      }
    }
    if (count > 1) source.forbidden('may not specify more than 1 volume type per source')
  }
}

function checkToken(token: ObjectField, projected: ObjectField): void {
  const seconds = token.at('expirationSeconds')
  if (seconds.number < MIN_TOKEN_SECONDS)
    seconds.ifSet?.invalid('may not specify a duration less than 10 minutes')
  if (seconds.number > 2 ** 32)
    seconds.invalid('may not specify a duration larger than 2^32 seconds')
  checkFilePath(token.movedTo(projected.path))
}
