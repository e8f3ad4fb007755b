import type { JsonObject } from '../../../json.ts'
import { nameOf, objectsAt, stringAt } from '../../fields.ts'
import { annotationOf, CONTAINER_NOUNS } from './requests.ts'

/** What Go's `ParseBool` reads as true. */
const TRUE = ['1', 't', 'T', 'true', 'True', 'TRUE']

/** A Pod's use of a Secret that its ServiceAccount does not list, if the account asks for that check. */
export function unlistedSecret(pod: JsonObject, account: JsonObject): string | undefined {
  if (!TRUE.includes(annotationOf(account, 'kubernetes.io/enforce-mountable-secrets') ?? ''))
    return undefined
  const refusal = `is not allowed because service account ${nameOf(account)} does not reference that`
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
export function mirrorPodError(pod: JsonObject): string | undefined {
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
