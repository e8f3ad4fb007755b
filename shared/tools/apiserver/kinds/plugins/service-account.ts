import { fieldAt, getName, listAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '../../context.ts'
import { generatedName } from '../../generated.ts'
import { plainError } from '../../status.ts'
import { CONTAINER_NOUNS, getAnnotation, getContainers, withSpec, written } from './requests.ts'

const SERVICE_ACCOUNTS = { group: '', resource: 'serviceaccounts' }
const VOLUME_PREFIX = 'kube-api-access-'
const MOUNT_PATH = '/var/run/secrets/kubernetes.io/serviceaccount'
const TOKEN_PROJECTION: JsonObject = {
  sources: [
    { serviceAccountToken: { expirationSeconds: 3607, path: 'token' } },
    { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
    {
      downwardAPI: {
        items: [
          { path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } },
        ],
      },
    },
  ],
  defaultMode: 0o644,
}

/** Gives a Pod its ServiceAccount, with that account's token and pull secrets. */
export const SERVICE_ACCOUNT: AdmissionPlugin = {
  name: 'ServiceAccount',
  mutate(request, context) {
    const pod = written(request, 'pods', 'CREATE')
    if (pod === undefined) return undefined
    const completed = isMirror(pod) ? pod : withAccount(pod, request, context)
    check(completed, request, context)
    return completed
  },
  validate(request, context) {
    const pod = written(request, 'pods', 'CREATE')
    if (pod) check(pod, request, context)
    const debugged = written(request, 'pods/ephemeralcontainers', 'UPDATE')
    if (debugged) checkDebuggers(debugged, request, context)
  },
}

function isMirror(pod: JsonObject): boolean {
  return getAnnotation(pod, 'kubernetes.io/config.mirror') !== undefined
}

function check(pod: JsonObject, request: RequestAttributes, context: ChainContext): void {
  const name = stringAt(pod, 'spec', 'serviceAccountName')
  const error = isMirror(pod)
    ? mirrorPodError(pod)
    : unlistedSecret(pod, accountNamed(name, request, context))
  if (error) throw forbiddenRequest(request, error)
}

function checkDebuggers(pod: JsonObject, request: RequestAttributes, context: ChainContext): void {
  const account = accountNamed(stringAt(pod, 'spec', 'serviceAccountName'), request, context)
  const spec = { ephemeralContainers: listAt(pod, 'spec', 'ephemeralContainers') }
  const message = unlistedSecret({ spec }, account)
  // The API server does not turn this one into a 403.
  if (message) throw plainError(message)
}

function accountNamed(name: string, request: RequestAttributes, context: ChainContext): JsonObject {
  const { namespace, object } = request
  if (name === '')
    throw forbiddenRequest(
      request,
      `no service account specified for pod ${namespace}/${getName(object)}`,
    )
  const account = context.cluster.get(SERVICE_ACCOUNTS, namespace, name)
  if (account || name === 'default') return account ?? {}
  if (context.cluster.isComplete) {
    const cause = `serviceaccount ${JSON.stringify(name)} not found`
    throw forbiddenRequest(
      request,
      `error looking up service account ${namespace}/${name}: ${cause}`,
    )
  }
  context.assume(
    `ServiceAccount ${namespace}/${name}, which was not given, exists with default settings`,
  )
  return {}
}

function withAccount(
  pod: JsonObject,
  request: RequestAttributes,
  context: ChainContext,
): JsonObject {
  const name = stringAt(pod, 'spec', 'serviceAccountName') || 'default'
  const account = accountNamed(name, request, context)
  const automount =
    fieldAt(pod, 'spec', 'automountServiceAccountToken') ?? account.automountServiceAccountToken
  const pullSecrets = listAt(pod, 'spec', 'imagePullSecrets')
  return withSpec(pod, {
    serviceAccountName: name,
    serviceAccount: name,
    imagePullSecrets: pullSecrets.length > 0 ? pullSecrets : listAt(account, 'imagePullSecrets'),
    ...(automount !== false && tokenFields(pod, context)),
  })
}

/** A second round finds the volume of the first by its prefix, and mounts it into new containers. */
export function tokenFields(pod: JsonObject, context: Pick<ChainContext, 'random'>): JsonObject {
  if (getContainers(pod, ['initContainers', 'containers']).every(hasToken)) return {}
  const volumes = objectsAt(pod, 'spec', 'volumes')
  const existing = volumes.find((volume) => stringAt(volume, 'name').startsWith(VOLUME_PREFIX))
  const name = existing?.name ?? generatedName(VOLUME_PREFIX, context)
  const mount = { name, readOnly: true, mountPath: MOUNT_PATH }
  const mounted = (list: string) =>
    objectsAt(pod, 'spec', list).map((container) =>
      hasToken(container)
        ? container
        : { ...container, volumeMounts: [...listAt(container, 'volumeMounts'), mount] },
    )
  return {
    initContainers: mounted('initContainers'),
    containers: mounted('containers'),
    volumes: existing ? volumes : [...volumes, { name, projected: TOKEN_PROJECTION }],
  }
}

function hasToken(container: JsonObject): boolean {
  return objectsAt(container, 'volumeMounts').some(({ mountPath }) => mountPath === MOUNT_PATH)
}

/** What Go's `ParseBool` reads as true. */
const TRUE = ['1', 't', 'T', 'true', 'True', 'TRUE']

/** A Pod's use of a Secret that its ServiceAccount does not list, if the account asks for that check. */
function unlistedSecret(pod: JsonObject, account: JsonObject): string | undefined {
  if (!TRUE.includes(getAnnotation(account, 'kubernetes.io/enforce-mountable-secrets') ?? ''))
    return undefined
  const refusal = `is not allowed because service account ${getName(account)} does not reference that`
  const listed = (field: string) => new Set(objectsAt(account, field).map(({ name }) => name))
  const [secrets, pullSecrets] = [listed('secrets'), listed('imagePullSecrets')]
  const use = secretUses(pod).find(({ secret }) => !secrets.has(secret))
  if (use) return `${use.by} secret.secretName="${use.secret}" ${refusal} secret`
  const pulls = objectsAt(pod, 'spec', 'imagePullSecrets')
  const index = pulls.findIndex(({ name }) => !pullSecrets.has(name))
  if (index < 0) return undefined
  return `imagePullSecrets[${index}].name="${stringAt(pulls[index], 'name')}" ${refusal} imagePullSecret`
}

/** A kubelet's static Pod may use no credentials of the cluster. */
function mirrorPodError(pod: JsonObject): string | undefined {
  if (stringAt(pod, 'spec', 'serviceAccountName'))
    return 'a mirror pod may not reference service accounts'
  const volumes = objectsAt(pod, 'spec', 'volumes')
  const projections = volumes.flatMap((volume) => objectsAt(volume, 'projected', 'sources'))
  const secrets = [
    ...secretUses(pod).map(({ secret }) => secret),
    ...objectsAt(pod, 'spec', 'imagePullSecrets').map(({ name }) => name),
    ...projections.map((source) => stringAt(source, 'secret', 'name')),
    ...volumes
      .flatMap((volume) => Object.values(volume))
      .flatMap((source) => [
        stringAt(source, 'secretName'),
        stringAt(source, 'secretRef', 'name'),
        stringAt(source, 'nodePublishSecretRef', 'name'),
      ]),
  ]
  if (secrets.some(Boolean)) return 'a mirror pod may not reference secrets'
  const hasToken = projections.some((source) => source.serviceAccountToken)
  return hasToken ? 'a mirror pod may not use ServiceAccountToken volume projections' : undefined
}

function secretUses(pod: JsonObject): { by: string; secret: string }[] {
  const mounted = objectsAt(pod, 'spec', 'volumes').map((volume) => ({
    by: 'volume with',
    secret: stringAt(volume, 'secret', 'secretName'),
  }))
  const read = Object.entries(CONTAINER_NOUNS).flatMap(([list, noun]) =>
    objectsAt(pod, 'spec', list).flatMap((container) => [
      ...objectsAt(container, 'env').map((variable) => ({
        by: `${noun} ${container.name} with envVar ${variable.name} referencing`,
        secret: stringAt(variable, 'valueFrom', 'secretKeyRef', 'name'),
      })),
      ...objectsAt(container, 'envFrom').map((source) => ({
        by: `${noun} ${container.name} with envFrom referencing`,
        secret: stringAt(source, 'secretRef', 'name'),
      })),
    ]),
  )
  return [...mounted, ...read].filter(({ secret }) => secret !== '')
}
