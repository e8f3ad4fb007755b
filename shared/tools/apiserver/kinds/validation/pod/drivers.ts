import { utf8Length } from '../../../../../cel/code-points.ts'
import type { ObjectField } from '../field.ts'
import { dnsLabelErrors, dnsSubdomainErrors } from '../names.ts'
import { backstepErrors, type MemberChecks } from '../values.ts'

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
const MAX_LUN = 255
const MAX_PARTITION = 255
const MAX_DRIVER_NAME_BYTES = 63
const MAX_TENANT_BYTES = 64
const MAX_ISCSI_INTERFACE_BYTES = 64

export const needs =
  (...names: string[]) =>
  (source: ObjectField) =>
    source.requireAll(...names)

/** The storage drivers, with the rules that hold in a Pod and in a PersistentVolume alike. */
export const DRIVERS = {
  hostPath: (source) => {
    source.at('path').require()?.satisfies(backstepErrors)
    if (source.at('path').isFilled) source.at('type').oneOf(...HOST_PATH_TYPES)
  },
  gcePersistentDisk: (source) =>
    checkDisk(source.movedTo(source.path.replace(/gceP(?=\w+$)/, 'p')), 'pdName'),
  awsElasticBlockStore: (source) => checkDisk(source, 'volumeID'),
  nfs: (source) => {
    source.requireAll('server', 'path')
    if (!source.at('path').text.startsWith('/'))
      source.at('path').invalid('must be an absolute path')
  },
  iscsi: checkIscsi,
  glusterfs: needs('endpoints', 'path'),
  flocker: checkFlocker,
  rbd: needs('monitors', 'image'),
  cinder: (source) => {
    source.requireAll('volumeID')
    source.at('secretRef').ifSet?.requireAll('name')
  },
  cephfs: needs('monitors'),
  quobyte: checkQuobyte,
  fc: checkFibreChannel,
  flexVolume: (source) => {
    source.requireAll('driver')
    for (const [key, option] of source.at('options').entries) {
      if (/^([^/]*\.)?(kubernetes|k8s)\.io(\/|$)/i.test(key))
        option.invalid('kubernetes.io and k8s.io namespaces are reserved', key)
    }
  },
  azureFile: needs('secretName', 'shareName'),
  vsphereVolume: needs('volumePath'),
  photonPersistentDisk: needs('pdID'),
  portworxVolume: needs('volumeID'),
  azureDisk: checkAzureDisk,
  storageos: (source) => {
    source.at('volumeName').require()?.satisfies(dnsLabelErrors)
    source.at('volumeNamespace').ifFilled?.satisfies(dnsLabelErrors)
    source.at('secretRef').ifSet?.requireAll('name')
  },
  scaleIO: needs('gateway', 'system', 'volumeName'),
} satisfies MemberChecks

export function checkDriverName(name: ObjectField): void {
  name.require()
  if (utf8Length(name.text) > MAX_DRIVER_NAME_BYTES) name.tooLong(MAX_DRIVER_NAME_BYTES)
  name.satisfies((text) => dnsSubdomainErrors(text.toLowerCase()))
}

function checkDisk(disk: ObjectField, nameField: string): void {
  disk.requireAll(nameField)
  disk.at('partition').ifFilled?.between(1, MAX_PARTITION)
}

const ISCSI_NAMES = new Map([
  ['iqn', /^iqn\.\d{4}-\d{2}\.[a-zA-Z\d.-]+:[^,;*&$|\s]+$/],
  ['eui', /^eui.[a-zA-Z\d]{16}$/],
  ['naa', /^naa.[a-zA-Z\d]{32}$/],
])

function iscsiNameErrors(name: string): string[] {
  const format = ISCSI_NAMES.get(name.slice(0, 3))
  if (format === undefined) return ['must be valid format starting with iqn, eui, or naa']
  return format.test(name) ? [] : ['must be valid format']
}

function checkIscsi(source: ObjectField): void {
  source.requireAll('targetPortal')
  source.at('iqn').require()?.satisfies(iscsiNameErrors)
  source.at('lun').between(0, MAX_LUN)
  const secret = source.at('secretRef')
  if (!secret.isSet && (source.has('chapAuthDiscovery') || source.has('chapAuthSession')))
    secret.missing()
  source.at('initiatorName', 'initiatorname').ifSet?.satisfies(iscsiNameErrors)
}

/** With an initiator of its own, a volume gets an interface named after it and its portal. */
export function checkIscsiInterface(iscsi: ObjectField, volumeName: string, at: ObjectField): void {
  const bytes = utf8Length(`${volumeName}:${iscsi.at('targetPortal').text}`)
  if (!iscsi.has('initiatorName') || bytes <= MAX_ISCSI_INTERFACE_BYTES) return
  at.invalid(
    `Total length of <volume name>:<iscsi.targetPortal> must be under ${MAX_ISCSI_INTERFACE_BYTES} characters if iscsi.initiatorName is specified.`,
  )
}

function checkFlocker(source: ObjectField): void {
  const name = source.at('datasetName')
  if (!source.isFilled) source.missing('one of datasetName and datasetUUID is required')
  if (name.isFilled && source.has('datasetUUID'))
    source.invalid('datasetName and datasetUUID can not be specified simultaneously', 'resource')
  if (name.text.includes('/')) name.invalid("must not contain '/'")
}

function checkQuobyte(source: ObjectField): void {
  const [registry, tenant] = [source.at('registry'), source.at('tenant')]
  const detail = 'must be a host:port pair or multiple pairs separated by commas'
  if (!registry.isFilled) registry.missing(detail)
  else if (utf8Length(tenant.text) > MAX_TENANT_BYTES)
    tenant.missing(`must be a UUID and may not exceed a length of ${MAX_TENANT_BYTES} characters`)
  else {
    for (const pair of registry.text.split(','))
      if (!/^(\[[^[\]]*\]|[^:[\]]*):[^:[\]]*$/.test(pair)) registry.invalid(detail)
  }
  source.requireAll('volume')
}

function checkFibreChannel(source: ObjectField): void {
  const [targets, lun] = [source.at('targetWWNs'), source.at('lun')]
  if (!source.has('wwids')) targets.require('must specify either targetWWNs or wwids, but not both')
  else targets.ifFilled?.invalid('targetWWNs and wwids can not be specified simultaneously')
  if (!targets.isFilled) return
  if (lun.isSet) lun.between(0, MAX_LUN)
  else lun.missing('lun is required if targetWWNs is specified')
}

const MANAGED_DISK =
  '/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}'
const BLOB_DISK = 'https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd'

function checkAzureDisk(disk: ObjectField): void {
  const [kind, uri] = [disk.at('kind'), disk.at('diskURI')]
  disk.requireAll('diskName', 'diskURI')
  disk.at('cachingMode').ifSet?.oneOf('None', 'ReadOnly', 'ReadWrite')
  kind.ifSet?.oneOf('Dedicated', 'Managed', 'Shared')
  const form = kind.text === 'Managed' ? MANAGED_DISK : BLOB_DISK
  if (kind.isSet && !uri.text.startsWith(form.slice(0, form.indexOf('{')))) uri.unsupported([form])
}
