import type { JsonObject } from '../../../json.ts'
import {
  type AdmissionPlugin,
  type ChainContext,
  forbiddenRequest,
  type RequestAttributes,
} from '../../context.ts'
import { fieldAt, listAt, nameOf, objectsAt, stringAt } from '../../fields.ts'
import { generatedName } from '../../generated.ts'
import { plainError } from '../../status.ts'
import { annotationOf, containersOf, withSpec, written } from './requests.ts'
import { mirrorPodError, unlistedSecret } from './secret-references.ts'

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
  return annotationOf(pod, 'kubernetes.io/config.mirror') !== undefined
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
      `no service account specified for pod ${namespace}/${nameOf(object)}`,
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
function tokenFields(pod: JsonObject, context: ChainContext): JsonObject {
  if (containersOf(pod, ['initContainers', 'containers']).every(hasToken)) return {}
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
