import { mkdir, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { toBase64Url } from '#shared/bytes.ts'
import { objectAt, objectsAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { encodeBody } from '#shared/seal/body.ts'

export interface PodOptions {
  namespace?: string
  labels?: Record<string, string>
  /** `apiVersion`, kind and name of its controller. */
  owner?: readonly [string, string, string]
}

/** The metadata of a stored object, whose uid follows from its name. */
export function storedMetadata(
  name: string,
  { namespace = 'shop', labels, owner }: PodOptions = {},
) {
  const [apiVersion = '', kind = '', by = ''] = owner ?? []
  const reference = { apiVersion, kind, name: by, uid: `uid-${by}`, controller: true }
  const ownerReferences = owner ? [reference] : []
  return { name, namespace, uid: `uid-${name}`, labels: labels ?? {}, ownerReferences }
}

/** A running Pod with a container for each pair of image and `imageID`. */
export function runningPod(
  name: string,
  images: readonly (readonly [image: string, imageID: string])[],
  options: PodOptions = {},
): JsonObject {
  // A kubelet sorts the statuses by name, so their order need not be that of the spec.
  const statuses = images.map(([, imageID], at) => ({ name: `c${at}`, image: 'other:1', imageID }))
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: storedMetadata(name, options),
    spec: { containers: images.map(([image], at) => ({ name: `c${at}`, image })) },
    status: { phase: 'Running', containerStatuses: statuses.toReversed() },
  }
}

export const minutesAgo = (minutes: number) => new Date(Date.now() - minutes * 60_000).toISOString()

/** That Pod after it has run from `startTime` to `finishedAt`. */
export function finishedPod(pod: JsonObject, startTime: string, finishedAt: string): JsonObject {
  const containerStatuses = objectsAt(pod, 'status', 'containerStatuses').map((each) => ({
    state: { terminated: { finishedAt } },
    ...each,
  }))
  return { ...pod, status: { phase: 'Succeeded', startTime, containerStatuses } }
}

export function storedNamespace(name: string, labels: Record<string, string> = {}): JsonObject {
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } }
}

/** Replaces the policy files of a folder. */
export async function writePolicies(folder: string, texts: readonly string[]): Promise<void> {
  await rm(folder, { recursive: true, force: true })
  await mkdir(folder, { recursive: true })
  for (const [at, text] of texts.entries()) await writeFile(path.join(folder, `${at}.yaml`), text)
}

/** Writes a project for a registry without TLS, and returns its config file. */
export async function writeAuditProject(
  folder: string,
  registryHost: string,
  policies: readonly string[],
  clusters: readonly object[] = [{ name: 'prod' }],
  registries: object = {},
  more: object = {},
): Promise<string> {
  await writePolicies(path.join(folder, 'policies'), policies)
  const config = {
    policies: 'policies',
    endpoint: 'https://admission.shop.test',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [registryHost], ...registries },
    ...more,
    clusters: clusters.map((each, at) => ({
      tokens: [`${at + 1}`.padStart(4, '0').padEnd(64, 'a')],
      ...each,
    })),
  }
  const file = path.join(folder, 'countersign.yaml')
  await writeFile(file, JSON.stringify(config))
  return file
}

/** Adds mutate's annotations. The seal lists `added`, or else is one of a release that did not record that. */
export function withRecord(pod: JsonObject, added?: string[]): JsonObject {
  const outcomes = { policies: [], facts: [], ...(added && { added }) }
  const body = toBase64Url(encodeBody({ outcomes, issuedAt: 1, expiresAt: 2 }))
  const annotations = {
    ...objectAt(pod, 'metadata', 'annotations'),
    [OUTCOMES_ANNOTATION]: '{}',
    [SEAL_ANNOTATION]: `v1.a.${body}.${toBase64Url(new Uint8Array(32))}`,
  }
  return withMetadata(pod, { annotations })
}
