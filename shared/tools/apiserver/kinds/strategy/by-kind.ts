import {
  fieldAt,
  getName,
  objectAt,
  objectsAt,
  stringAt,
  stringsAt,
  withFields,
  withMetadata,
} from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../../policy/selector.ts'
import { toTimestamp } from '../../generated.ts'
import { copyFields, editAt, type Preparation, withValue } from './edit.ts'
import { createPod } from './pod.ts'
import { prepareService } from './service.ts'
import { createJob, prepareDaemonSet } from './workloads.ts'

const createNamespace: Preparation = (namespace) => {
  const written = stringsAt(namespace, 'spec', 'finalizers')
  const finalizers = written.includes('kubernetes') ? written : [...written, 'kubernetes']
  // Defaulting could not set the label while there was only a `generateName`.
  const labels = {
    ...objectAt(namespace, 'metadata', 'labels'),
    [NAMESPACE_NAME_LABEL]: getName(namespace),
  }
  return {
    ...withMetadata(namespace, { labels }),
    spec: { finalizers },
    status: { phase: 'Active' },
  }
}

const createVolume: Preparation = (volume, _, context) => ({
  ...volume,
  status: { phase: 'Pending', lastPhaseTransitionTime: toTimestamp(context.now()) },
})

/** The API server sets the requester from the authenticated user, whatever the object says. */
const createSigningRequest: Preparation = (object, { user }) => {
  const spec: JsonObject = { ...user }
  const known = Object.entries(spec).filter(([, value]) => Object.keys(value ?? {}).length > 0)
  return copyFields(
    { spec: Object.fromEntries(known) },
    object,
    'spec.username',
    'spec.uid',
    'spec.groups',
    'spec.extra',
  )
}

const createApiService: Preparation = (object, _, context) => {
  if (fieldAt(object, 'spec', 'service')) return object
  const available = {
    type: 'Available',
    status: 'True',
    lastTransitionTime: toTimestamp(context.now()),
    reason: 'Local',
    message: 'Local APIServices are always available',
  }
  return { ...object, status: { conditions: [available] } }
}

const recordStoredVersion: Preparation = (definition) => {
  const version = objectsAt(definition, 'spec', 'versions').find(({ storage }) => storage)
  if (version === undefined) return definition
  const versions = new Set(stringsAt(definition, 'status', 'storedVersions')).add(
    stringAt(version, 'name'),
  )
  return withValue(definition, 'status.storedVersions', [...versions])
}

const DATA_SOURCES = ['/PersistentVolumeClaim', 'snapshot.storage.k8s.io/VolumeSnapshot']

/** `dataSource` and `dataSourceRef` fill each other in; the former alone is dropped for other kinds. */
const mirrorDataSource: Preparation = (claim, { oldObject }) => {
  const spec = objectAt(claim, 'spec')
  const { dataSource, dataSourceRef } = spec
  if (stringAt(dataSourceRef, 'namespace')) return claim
  const kind = `${stringAt(dataSource, 'apiGroup')}/${stringAt(dataSource, 'kind')}`
  const isKept =
    dataSourceRef || DATA_SOURCES.includes(kind) || fieldAt(oldObject, 'spec', 'dataSource')
  const source = isKept ? (dataSource ?? dataSourceRef) : undefined
  return {
    ...claim,
    spec: withFields(spec, { dataSource: source, dataSourceRef: dataSourceRef ?? source }),
  }
}

const keepSecretNames: Preparation = (account) =>
  editAt(account, ['secrets'], (secret) => copyFields(secret, {}, 'name'))

const dropTopology: Preparation = (slice) =>
  editAt(slice, ['endpoints'], (endpoint) => withValue(endpoint, 'deprecatedTopology', undefined))

function keeping(path: string): Preparation {
  return (object, { oldObject }) => copyFields(oldObject, object, path)
}

function always(prepare: Preparation) {
  return { create: prepare, update: prepare }
}

/** What registries do beyond status and generation, by resource. */
export const PREPARATIONS: Readonly<Record<string, { create: Preparation; update?: Preparation }>> =
  {
    namespaces: { create: createNamespace, update: keeping('spec.finalizers') },
    persistentvolumeclaims: always(mirrorDataSource),
    persistentvolumes: { create: createVolume },
    pods: { create: createPod },
    serviceaccounts: always(keepSecretNames),
    services: always(prepareService),
    'apiservices.apiregistration.k8s.io': { create: createApiService },
    'certificatesigningrequests.certificates.k8s.io': {
      create: createSigningRequest,
      update: keeping('spec'),
    },
    'customresourcedefinitions.apiextensions.k8s.io': always(recordStoredVersion),
    'daemonsets.apps': always(prepareDaemonSet),
    'endpointslices.discovery.k8s.io': always(dropTopology),
    'jobs.batch': { create: createJob },
  }
