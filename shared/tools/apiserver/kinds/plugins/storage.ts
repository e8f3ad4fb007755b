import { stringAt, stringsAt, withMetadata } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { type AdmissionPlugin, type ChainContext, forbiddenRequest } from '../../context.ts'
import { compareAmounts } from './amounts.ts'
import { getAnnotation, getTarget, written } from './requests.ts'

export const STORAGE_CLASSES = { group: 'storage.k8s.io', resource: 'storageclasses' }
export const STORAGE_CLASS_ANNOTATION = 'volume.beta.kubernetes.io/storage-class'

const FINALIZERS = new Map([
  ['persistentvolumes', 'kubernetes.io/pv-protection'],
  ['persistentvolumeclaims', 'kubernetes.io/pvc-protection'],
  ['volumeattributesclasses.storage.k8s.io', 'kubernetes.io/vac-protection'],
])

/** Adds the finalizer that keeps storage from being deleted while it is in use. */
export const STORAGE_OBJECT_IN_USE_PROTECTION: AdmissionPlugin = {
  name: 'StorageObjectInUseProtection',
  mutate(request) {
    const { operation, object } = request
    const finalizer = FINALIZERS.get(getTarget(request))
    if (operation !== 'CREATE' || object === null || finalizer === undefined) return undefined
    const own = stringsAt(object, 'metadata', 'finalizers')
    return own.includes(finalizer)
      ? object
      : withMetadata(object, { finalizers: [...own, finalizer] })
  },
}

/** Lets a claim grow only if it is bound and its StorageClass allows expansion. */
export const PERSISTENT_VOLUME_CLAIM_RESIZE: AdmissionPlugin = {
  name: 'PersistentVolumeClaimResize',
  validate(request, context) {
    const claim = written(request, 'persistentvolumeclaims', 'UPDATE')
    const old = request.oldObject
    if (!claim || !old || compareAmounts(requestedStorage(claim), requestedStorage(old)) <= 0)
      return
    if (stringAt(old, 'status', 'phase') !== 'Bound') {
      throw forbiddenRequest(request, 'Only bound persistent volume claims can be expanded')
    }
    const name = getStorageClass(claim)
    if (name !== '' && name === getStorageClass(old) && allowsExpansion(name, context)) return
    throw forbiddenRequest(
      request,
      'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize',
    )
  },
}

/** The annotation takes precedence over the field. */
export function getStorageClass(claim: JsonObject): string {
  return (
    getAnnotation(claim, STORAGE_CLASS_ANNOTATION) ?? stringAt(claim, 'spec', 'storageClassName')
  )
}

function requestedStorage(claim: JsonObject): string {
  return stringAt(claim, 'spec', 'resources', 'requests', 'storage') || '0'
}

function allowsExpansion(name: string, context: ChainContext): boolean {
  const found = context.cluster.get(STORAGE_CLASSES, '', name)
  if (found || context.cluster.isComplete) return found?.allowVolumeExpansion === true
  context.assume(`StorageClass ${name}, which was not given, allows volume expansion`)
  return true
}
