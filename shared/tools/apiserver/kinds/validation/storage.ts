import { objectAt } from '../../../../json/fields.ts'
import { stringifyJson } from '../../../../json.ts'
import type { ChainContext } from '../../context.ts'
import { describeDifferences } from '../strategy/differences.ts'
import { copyFields } from '../strategy/edit.ts'
import { parseAmount } from '../strategy/pod-spec.ts'
import { checkAccessModes } from './claim.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { dnsLabelErrors, dnsSubdomainErrors } from './names.ts'
import { checkDriverName, checkIscsiInterface, DRIVERS } from './pod/drivers.ts'
import { checkNodeSelector } from './pod/scheduling.ts'
import { backstepErrors, checkUnion, type MemberChecks } from './values.ts'

const MIN_TOKEN_SECONDS = 600
const MIN_UPDATE_SECONDS = 10

/** Here, unlike in a Pod, some drivers also name a namespace. */
const VOLUME_SOURCES: MemberChecks = {
  ...DRIVERS,
  glusterfs: (source) => {
    DRIVERS.glusterfs(source)
    source.at('endpointsNamespace').ifSet?.satisfies(dnsLabelErrors)
  },
  iscsi: (source) => {
    DRIVERS.iscsi(source)
    source.at('secretRef').ifSet?.requireAll('name')
  },
  cinder: (source) => {
    DRIVERS.cinder(source)
    source.at('secretRef').ifSet?.requireAll('namespace')
  },
  azureFile: (source) => {
    DRIVERS.azureFile(source)
    source.at('secretNamespace').ifSet?.require()
  },
  storageos: (source) => {
    DRIVERS.storageos(source)
    source.at('secretRef').ifSet?.requireAll('namespace')
  },
  local: (local) => local.at('path').require()?.satisfies(backstepErrors),
  csi: (csi) => {
    checkDriverName(csi.at('driver'))
    csi.requireAll('volumeHandle')
    for (const use of ['controllerPublish', 'controllerExpand', 'nodePublish', 'nodeExpand']) {
      const secret = csi.at(`${use}SecretRef`).ifSet
      secret?.at('name').require()?.satisfies(dnsSubdomainErrors)
      secret?.at('namespace').require()?.satisfies(dnsLabelErrors)
    }
  },
}

export const checkPersistentVolume: KindCheck = (volume, old, context) => {
  const spec = volume.at('spec')
  const [policy, affinity] = [spec.at('persistentVolumeReclaimPolicy'), spec.at('nodeAffinity')]
  spec.requireAll('accessModes')
  checkAccessModes(spec.at('accessModes'))
  checkCapacity(spec.at('capacity'))
  policy.oneOf('Delete', 'Recycle', 'Retain')
  if (affinity.has('required')) checkNodeSelector(affinity.at('required'))
  else affinity.ifSet?.at('required').missing('must specify required node constraints')
  checkSource(spec, volume.at('metadata').at('name').text)
  if (spec.has('local') && !affinity.isSet) affinity.missing('Local volume requires node affinity')
  if (policy.text === 'Recycle' && /^\/(\.?\/)*\.?$/.test(spec.at('hostPath').at('path').text))
    policy.forbidden("may not be 'recycle' for a hostPath mount of '/'")
  spec.at('storageClassName').ifFilled?.satisfies(dnsSubdomainErrors)
  spec.at('volumeMode').oneOf('Block', 'Filesystem')
  const attributes = spec.at('volumeAttributesClassName').ifSet
  attributes?.require('an empty string is disallowed')?.satisfies(dnsSubdomainErrors)
  if (attributes && !spec.has('csi'))
    spec.at('csi').missing('has to be specified when using volumeAttributesClassName')
  if (old.isSet) checkVolumeUpdate(spec, old.at('spec'), context)
}

/** The API server notices a `flexVolume` as a second source only beside these. */
const AFTER_FLEX = /^(azure|vsphere|photon|portworx|scaleIO|local|storageos|csi)/

function checkSource(spec: ObjectField, name: string): void {
  const { flexVolume, ...others } = VOLUME_SOURCES
  const isOverlooked = spec.keys.some((key) => key in others && !AFTER_FLEX.test(key))
  checkUnion(spec, isOverlooked ? others : VOLUME_SOURCES, 'volume')
  if (isOverlooked && spec.has('flexVolume')) flexVolume?.(spec.at('flexVolume'))
  const iscsi = spec.at('iscsi')
  checkIscsiInterface(iscsi, name, iscsi.at('targetPortal', 'targetportal'))
}

function checkCapacity(capacity: ObjectField): void {
  capacity.require()
  if (capacity.keys.join() !== 'storage') capacity.unsupported(['storage'], capacity.value)
  for (const [, size] of capacity.entries) {
    const { value } = parseAmount(size.value)
    if (value < 0n) size.invalid('must be a valid resource quantity', value)
    if (value <= 0n) size.invalid('must be greater than zero')
  }
}

function checkVolumeUpdate(spec: ObjectField, old: ObjectField, context: ChainContext): void {
  const sourceOf = ({ value }: ObjectField) =>
    copyFields(objectAt(value), {}, ...Object.keys(VOLUME_SOURCES))
  const added = old.at('csi').has('controllerExpandSecretRef')
    ? []
    : ['csi.controllerExpandSecretRef']
  const changes = describeDifferences(
    sourceOf(old),
    copyFields(sourceOf(old), sourceOf(spec), ...added),
  )
  if (changes)
    spec
      .at('persistentvolumesource')
      .forbidden(`spec.persistentvolumesource is immutable after creation\n${changes}`)
  const moved = spec.movedTo('')
  moved.at('volumeMode').immutable(old.at('volumeMode'))
  const affinity = old.at('nodeAffinity')
  // An update may replace beta labels by their successors.
  if (stringifyJson(affinity.value).includes('beta.kubernetes.io/'))
    context.assumeValid('the nodeAffinity of the PersistentVolume changes only in its beta labels')
  else if (affinity.isSet) moved.at('nodeAffinity').immutable(affinity)
  if (old.has('volumeAttributesClassName') && !spec.has('volumeAttributesClassName'))
    spec.at('volumeAttributesClassName').forbidden('update from non-nil value to nil is forbidden')
}

export const checkCsiDriver: KindCheck = (driver, old) => {
  const spec = driver.at('spec')
  spec.at('fsGroupPolicy').oneOf('File', 'None', 'ReadWriteOnceWithFSType')
  const audiences = new Set<string>()
  for (const request of spec.at('tokenRequests').items) {
    const seconds = request.at('expirationSeconds')
    if (!request.passes(() => request.at('audience').uniqueIn(audiences))) continue
    if (seconds.number < MIN_TOKEN_SECONDS)
      seconds.ifSet?.invalid('may not specify a duration less than 10 minutes')
    if (seconds.number > 2 ** 32)
      seconds.invalid('may not specify a duration larger than 2^32 seconds')
  }
  const modes = spec.at('volumeLifecycleModes')
  for (const mode of modes.texts) modes.holding(mode).oneOf('Persistent', 'Ephemeral')
  const period = spec.at('nodeAllocatableUpdatePeriodSeconds')
  if (period.number < MIN_UPDATE_SECONDS)
    period.ifSet?.invalid(`must be greater than or equal to ${MIN_UPDATE_SECONDS} seconds`)
  if (!old.isSet) return
  // The API server misspells this field.
  spec.at('attachRequired', 'attachedRequired').immutable(old.at('spec').at('attachRequired'))
  modes.immutable(old.at('spec').at('volumeLifecycleModes'))
}
