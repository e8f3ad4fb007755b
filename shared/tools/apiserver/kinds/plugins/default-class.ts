import { fieldAt, getName, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { compareTexts } from '../../../../policy/types.ts'
import type { AdmissionPlugin } from '../../context.ts'
import type { GroupResource } from '../../status.ts'
import { getAnnotation, withSpec, written } from './requests.ts'
import { STORAGE_CLASS_ANNOTATION, STORAGE_CLASSES } from './storage.ts'

interface ClassRule {
  target: string
  field: string
  /** The older way for an object to name its class. */
  annotation: string
  classes: GroupResource
  /** The annotations that make a class the default. */
  markers: string[]
}

export const DEFAULT_STORAGE_CLASS = defaultClass('DefaultStorageClass', {
  target: 'persistentvolumeclaims',
  field: 'storageClassName',
  annotation: STORAGE_CLASS_ANNOTATION,
  classes: STORAGE_CLASSES,
  markers: [
    'storageclass.kubernetes.io/is-default-class',
    'storageclass.beta.kubernetes.io/is-default-class',
  ],
})

export const DEFAULT_INGRESS_CLASS = defaultClass('DefaultIngressClass', {
  target: 'ingresses.networking.k8s.io',
  field: 'ingressClassName',
  annotation: 'kubernetes.io/ingress.class',
  classes: { group: 'networking.k8s.io', resource: 'ingressclasses' },
  markers: ['ingressclass.kubernetes.io/is-default-class'],
})

/** Gives a new object the newest default class, unless it names a class, even the empty one. */
function defaultClass(
  name: string,
  { target, field, annotation, classes, markers }: ClassRule,
): AdmissionPlugin {
  const created = (object: JsonObject) => stringAt(object, 'metadata', 'creationTimestamp')
  return {
    name,
    mutate(request, { cluster }) {
      const object = written(request, target, 'CREATE')
      if (object === undefined) return undefined
      if ((fieldAt(object, 'spec', field) ?? getAnnotation(object, annotation)) !== undefined)
        return object
      const [newest] = cluster
        .list(classes)
        .filter((each) => markers.some((marker) => getAnnotation(each, marker) === 'true'))
        .sort((a, b) => compareTexts(created(b), created(a)))
      return newest ? withSpec(object, { [field]: getName(newest) }) : object
    },
  }
}
