import { checkClaimSpec } from '../claim.ts'
import type { ObjectField } from '../field.ts'
import { checkAnnotations } from '../metadata.ts'
import { dnsLabelErrors } from '../names.ts'
import { checkLabels } from '../selector.ts'
import {
  backstepErrors,
  checkMembers,
  checkUnion,
  type MemberChecks,
  relativePathErrors,
} from '../values.ts'
import { checkFieldRef, checkResourceRef, VOLUME_FIELDS } from './env.ts'

const HOST_PATH_TYPES = [
  '',
  'BlockDevice',
  'CharDevice',
  'Directory',
  'DirectoryOrCreate',
  'File',
  'FileOrCreate',
  'Socket',
]
const MIN_TOKEN_SECONDS = 600

/** Nearly every Pod gets the same projection of its token. */
const validProjections = new WeakSet<object>()

const needs =
  (...names: string[]) =>
  (source: ObjectField) =>
    source.requireAll(...names)

/** Of the in-tree storage drivers, only what they require is checked. */
const SOURCES: MemberChecks = {
  emptyDir: (source) => {
    const limit = source.at('sizeLimit')
    if (limit.text.startsWith('-'))
      limit.forbidden('SizeLimit field must be a valid resource quantity')
  },
  hostPath: (source) => {
    source.at('path').require()?.satisfies(backstepErrors)
    if (source.at('path').isFilled) source.at('type').oneOf(...HOST_PATH_TYPES)
  },
  gitRepo: needs('repository'),
  gcePersistentDisk: needs(),
  awsElasticBlockStore: needs('volumeID'),
  secret: (source) => checkKeyFiles(source, 'secretName'),
  nfs: (source) => {
    source.requireAll('server', 'path')
    if (!source.at('path').text.startsWith('/'))
      source.at('path').invalid('must be an absolute path')
  },
  iscsi: needs('targetPortal', 'iqn'),
  glusterfs: needs('endpoints', 'path'),
  flocker: needs(),
  persistentVolumeClaim: needs('claimName'),
  rbd: needs('monitors', 'image'),
  cinder: needs('volumeID'),
  cephfs: needs('monitors'),
  quobyte: needs('volume'),
  downwardAPI: checkDownwardFiles,
  fc: needs(),
  flexVolume: needs('driver'),
  configMap: (source) => checkKeyFiles(source, 'name'),
  azureFile: needs('secretName', 'shareName'),
  vsphereVolume: needs('volumePath'),
  photonPersistentDisk: needs('pdID'),
  portworxVolume: needs('volumeID'),
  azureDisk: needs('diskName', 'diskURI'),
  storageos: needs('volumeName'),
  projected: (source) => source.unlessIn(validProjections, () => checkProjected(source)),
  scaleIO: needs('gateway', 'system', 'volumeName'),
  csi: needs('driver'),
  ephemeral: (source) => {
    const template = source.at('volumeClaimTemplate').require()
    if (template === undefined) return
    checkAnnotations(template.at('metadata').at('annotations'))
    checkLabels(template.at('metadata').at('labels'))
    checkClaimSpec(template.at('spec'))
  },
  image: needs(),
}

/** Returns the valid volumes by name: a mount of any other is reported as not found. */
export function checkVolumes(volumes: ObjectField): Map<string, ObjectField> {
  const valid = new Map<string, ObjectField>()
  for (const volume of volumes.items) {
    const name = volume.at('name')
    const isValid = volume.passes(() => {
      checkUnion(volume, SOURCES, 'volume')
      name.require()?.satisfies(dnsLabelErrors)
      if (valid.has(name.text)) name.duplicate()
    })
    if (isValid) valid.set(name.text, volume)
  }
  return valid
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
