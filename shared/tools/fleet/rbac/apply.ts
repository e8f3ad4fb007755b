import pLimit from 'p-limit'
import { fromBase64 } from '../../../bytes.ts'
import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { Collection } from '../../../cluster/types.ts'
import { AdmissionError } from '../../../errors.ts'
import { getName, stringAt } from '../../../json/fields.ts'
import { canonicalJson, isRecord, type JsonObject } from '../../../json.ts'
import { wait } from '../../../timeout.ts'
import { ADMISSION_GROUP } from '../../apiserver/api-version.ts'
import { toPlural } from '../../plural.ts'
import { CLUSTER_LABEL } from '../../webhook/names.ts'
import { LOGIN_LABEL, MANAGED_BY, type Manifest, OWN_NAMESPACE, RBAC_GROUP } from './account.ts'

// These functions apply the objects of a login to a cluster, and read its token.

/** The kinds of a login's objects. Bindings come first, so that deleting them ends the rights at once. */
export const ACCOUNT_KINDS = [
  'ClusterRoleBinding',
  'RoleBinding',
  'ClusterRole',
  'Role',
  'Secret',
  'ServiceAccount',
]

/**
 * How long the controller manager gets to fill a token Secret, and how often that is polled, in
 * milliseconds.
 */
const TOKEN_TIMEOUT_MS = 30_000
const TOKEN_POLL_MS = 100

const CONCURRENT_READS = 8

export interface Write {
  action: 'create' | 'update' | 'delete'
  object: Manifest
}

export function describeManifest({ kind, metadata: { namespace, name } }: Manifest): string {
  return `${kind} ${namespace ? `${namespace}/` : ''}${name}`
}

export function describeWrite({ action, object }: Write): string {
  return `${action} ${describeManifest(object)}`
}

export function getCollection(kind: string, namespace = ''): Collection {
  return { apiVersion: getApiVersion(kind), resource: toPlural(kind), namespace }
}

function getApiVersion(kind: string): string {
  if (kind.includes('Admission')) return `${ADMISSION_GROUP}/v1`
  return kind.includes('Role') ? `${RBAC_GROUP}/v1` : 'v1'
}

/** The objects of a kind, by their metadata alone, so that no Secret's value is read. */
export function listMetadata(
  client: KubeClient,
  kind: string,
  options: { namespace?: string; labelSelector?: string; fieldSelector?: string },
): Promise<Manifest[]> {
  const collection = getCollection(kind, options.namespace)
  const toManifest = (item: JsonObject): Manifest => {
    const namespace = stringAt(item, 'metadata', 'namespace')
    const metadata = { name: getName(item), ...(namespace && { namespace }) }
    return { apiVersion: collection.apiVersion, kind, metadata }
  }
  return client.list(collection, toManifest, { ...options, metadataOnly: true })
}

/** The labelled objects of a cluster's logins, or of one of them. */
export async function listOwnObjects(
  client: KubeClient,
  { cluster, login }: { cluster: string; login?: string },
): Promise<Manifest[]> {
  const labelSelector = `${CLUSTER_LABEL}=${cluster},${LOGIN_LABEL}${login === undefined ? '' : `=${login}`}`
  return (
    await Promise.all(ACCOUNT_KINDS.map((kind) => listMetadata(client, kind, { labelSelector })))
  ).flat()
}

/**
 * The writes that give a login these objects, and no other roles. Throws `CLUSTER_REFUSED` if
 * somebody else has one of them, or a namespace is missing.
 */
export async function planAccount(
  client: KubeClient,
  wanted: readonly Manifest[],
  own: readonly Manifest[],
): Promise<Write[]> {
  const writes = await pLimit(CONCURRENT_READS).map(wanted, async (object): Promise<Write[]> => {
    const {
      kind,
      metadata: { name, namespace },
    } = object
    const stored = await client.get(getCollection(kind, namespace), name)
    if (stored !== undefined) checkOwner(object, stored)
    else if (
      namespace &&
      namespace !== OWN_NAMESPACE &&
      !(await client.get(getCollection('Namespace'), namespace))
    )
      throw new AdmissionError(
        'CLUSTER_REFUSED',
        `namespace ${namespace} does not exist, so it cannot get ${kind} ${name}: create it first`,
      )
    return stored && contains(stored, object)
      ? []
      : [{ action: stored ? 'update' : 'create', object }]
  })
  // Only namespaced roles are deleted. The deployment may still use another binding of a
  // ClusterRole.
  const roles = wanted.filter(({ kind }) => kind === 'Role').map(getRoleKey)
  const stale = own.filter(
    (each) => each.kind.startsWith('Role') && !roles.includes(getRoleKey(each)),
  )
  return [...writes.flat(), ...stale.map((object) => ({ action: 'delete' as const, object }))]
}

/** Returns the same key for a role and its bindings. */
function getRoleKey({ kind, metadata: { namespace, name } }: Manifest): string {
  return `${namespace}/${kind === 'RoleBinding' ? name.replace(/-system$/, '') : name}`
}

function checkOwner(object: Manifest, stored: JsonObject): void {
  const label = (key: string) => stringAt(stored, 'metadata', 'labels', key)
  const refuse = (why: string) => {
    throw new AdmissionError('CLUSTER_REFUSED', `${describeManifest(object)} ${why}`)
  }
  if (stringAt(stored, 'metadata', 'deletionTimestamp') !== '')
    refuse('is being deleted: wait until it is gone')
  if (object.kind === 'Namespace') {
    if (Object.entries(MANAGED_BY).some(([key, value]) => label(key) !== value))
      refuse(
        'was not made by Countersign, and whoever can read Secrets there would get the tokens: delete it, or apply `countersign rbac` yourself',
      )
  } else if (![object.metadata.labels?.[CLUSTER_LABEL], ''].includes(label(CLUSTER_LABEL)))
    refuse(
      `belongs to cluster ${label(CLUSTER_LABEL)} of another config: remove that cluster there, or give this one its own accounts with \`countersign rbac --name\``,
    )
}

/**
 * True if the stored value has every field of the wanted one. Lists must be equal, and a missing
 * list counts as empty, because the API server does not store empty ones.
 */
function contains(stored: unknown, wanted: unknown): boolean {
  if (isRecord(wanted))
    return (
      isRecord(stored) &&
      Object.entries(wanted).every(([key, value]) => contains(stored[key], value))
    )
  const toText = (value: unknown) => canonicalJson(JSON.parse(JSON.stringify(value ?? [])))
  return toText(stored) === toText(wanted)
}

export async function applyAccount(client: KubeClient, writes: readonly Write[]): Promise<void> {
  for (const { action, object } of writes) {
    const collection = getCollection(object.kind, object.metadata.namespace)
    if (action === 'delete') await client.delete(collection, object.metadata.name)
    else await client.apply(collection, object, { force: true })
  }
}

interface SecretName {
  namespace: string
  name: string
}

export async function readToken(
  client: KubeClient,
  { namespace, name }: SecretName,
): Promise<string | undefined> {
  const secret = await client.get(getCollection('Secret', namespace), name)
  return new TextDecoder().decode(fromBase64(stringAt(secret, 'data', 'token'))) || undefined
}

export async function waitForToken(
  client: KubeClient,
  secret: SecretName,
  signal: AbortSignal,
): Promise<string> {
  for (let waited = 0; waited < TOKEN_TIMEOUT_MS; waited += TOKEN_POLL_MS) {
    const token = await readToken(client, secret)
    if (token !== undefined) return token
    // An abort ends the next read.
    await wait(TOKEN_POLL_MS, signal).catch(() => undefined)
  }
  throw new AdmissionError(
    'CLUSTER_UNAVAILABLE',
    `Secret ${secret.namespace}/${secret.name} got no token: check that kube-controller-manager runs, and try again`,
  )
}
