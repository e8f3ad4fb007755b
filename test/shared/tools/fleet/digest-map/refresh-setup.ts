import { packageVersion } from '#cli/common/package.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { pushManifest } from '#cli/signing/push.ts'
import { openAudit } from '#functions/fleet/audit.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { OCI_INDEX } from '#shared/registry/manifest.ts'
import { refreshCluster, syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { SyncOptions } from '#shared/tools/fleet/sync/types.ts'
import { isFallback, parseMap } from '#shared/tools/webhook/digest-map/format.ts'
import { createMapPolicy } from '#shared/tools/webhook/digest-map/policy.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { type Files, load, ROLE, signal, start, world } from '../verified-list/refresh-setup.ts'

export const MAP = ROLE.replace('verified', 'digests')
export const WITH_TAGS = { cluster: { replacements: { validHours: 24, tags: true } } }

const digests = new Map<string, string>()

/** Test files may share this module, but each has a world of its own. */
const signed = new WeakMap<object, Set<string>>()

/** Moves `NAME:TAG` to a build, which is named like `web:1@old`. A build `bad` has no signature. */
export async function push(image: string): Promise<void> {
  const [repository = '', tag = '', build] = image.split(/[:@]/)
  const target = { url: world.registry.url, repository }
  const descriptor = await pushImage(target, { text: image, tag })
  const reference = `${world.registry.host}/${repository}`
  const done = signed.get(world) ?? new Set()
  signed.set(world, done)
  if (build !== 'bad' && !done.has(image))
    await signImage(target, { descriptor, reference }, [world.signers.release], 'tag')
  done.add(image)
  digests.set(image, descriptor.digest)
}

/** Moves the image's tag to a signed index, which is named like `web:1@index` and has the image. */
export async function pushIndex(image: string): Promise<void> {
  const [repository = '', tag = ''] = image.split(/[:@]/)
  const target = { url: world.registry.url, repository }
  const manifests = [await pushImage(target, { text: image })]
  const index = { schemaVersion: 2, mediaType: OCI_INDEX, manifests }
  const descriptor = await pushManifest(target, index, { tag })
  const reference = `${world.registry.host}/${repository}`
  await signImage(target, { descriptor, reference }, [world.signers.release], 'tag')
  digests.set(`${repository}:${tag}@index`, descriptor.digest)
}

/** The reference for `web:1` or `web:1@old`. A name with a slash is of another registry. */
export function toReference(image: string): string {
  const [tag = '', build] = image.split('@')
  const named = tag.includes('/') ? tag : `${world.registry.host}/${tag}`
  return build ? `${named}@${digests.get(image)}` : named
}

function toShortName(tag: string, digest: string): string {
  const [build] = [...digests].find(([, each]) => each === digest) ?? []
  return build ?? `${tag}@${digest}`
}

export function spec(...images: string[]): JsonObject {
  return { containers: images.map((each, at) => ({ name: `c${at}`, image: toReference(each) })) }
}

const API_VERSIONS: Record<string, string> = {
  Pod: 'v1',
  Job: 'batch/v1',
  CronJob: 'batch/v1',
  App: 'shop.test/v1',
}

const getApiVersion = (kind: string) => API_VERSIONS[kind] ?? 'apps/v1'

/** An object in `shop`, written as `Kind/name`. Its uid is its name. */
export function object(id: string, owner: string, { metadata, ...rest }: JsonObject): JsonObject {
  const toReferenceOf = (text: string) => {
    const [kind = '', name = ''] = text.split('/')
    return { apiVersion: getApiVersion(kind), kind, name, uid: name }
  }
  const { apiVersion, kind, ...names } = toReferenceOf(id)
  const owners = owner && { ownerReferences: [{ ...toReferenceOf(owner), controller: true }] }
  const own = { ...names, namespace: 'shop', ...owners, ...objectAt(metadata) }
  return { apiVersion, kind, metadata: own, ...rest }
}

export function workload(id: string, owner: string, of: JsonObject, more = {}, status = {}) {
  const own = { template: { spec: of }, ...more }
  const whole = id.startsWith('CronJob/') ? { jobTemplate: { spec: own } } : own
  return object(id, owner, { spec: whole, status })
}

export const MUTATED = { 'kyverno.io/image-verification-outcomes': '{}' }

interface PodOptions {
  /** A later hour makes a newer Pod. */
  hour?: number
  revision?: string
  annotations?: JsonObject
  status?: JsonObject
}

export function pod(owner: string, of: JsonObject, options: PodOptions = {}): JsonObject {
  const { hour = 1, revision, annotations = MUTATED, status = { phase: 'Running' } } = options
  const labels = revision ? { 'controller-revision-hash': revision } : {}
  const metadata = { creationTimestamp: `2026-03-01T0${hour}:00:00Z`, labels, annotations }
  return object(`Pod/${owner.split('/')[1]}-${hour}`, owner, { metadata, spec: of, status })
}

const ADMISSION = 'admissionregistration.k8s.io/v1'

const toResource = (kind: string) => `${kind.toLowerCase()}s`.replace(/ys$/, 'ies')

const DISCOVERY = {
  '/version': { gitVersion: 'v1.37.0' },
  '/apis': { groups: [{ preferredVersion: { groupVersion: ADMISSION } }] },
  [`/apis/${ADMISSION}`]: {
    resources: ['MutatingAdmissionPolicy', 'MutatingAdmissionPolicyBinding'].map((kind) => ({
      kind,
      name: toResource(kind),
      verbs: ['list'],
    })),
  },
}

/** A MutatingAdmissionPolicy that moves the first container's image into the covered registry. */
export function rewritingNatively(): JsonObject[] {
  const value = `object.spec.containers[0].image.replace('other.test', '${world.registry.host}')`
  const expression = `[JSONPatch{op: 'replace', path: '/spec/containers/0/image', value: ${value}}]`
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const common = { apiVersion: ADMISSION, metadata: { name: 'cache' } }
  const policy = {
    failurePolicy: 'Fail',
    reinvocationPolicy: 'Never',
    matchConstraints: { resourceRules: [rule] },
    mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression } }],
  }
  return [
    { ...common, kind: 'MutatingAdmissionPolicy', spec: policy },
    { ...common, kind: 'MutatingAdmissionPolicyBinding', spec: { policyName: 'cache' } },
  ]
}

/** Makes the registry answer these paths with an error. */
export function fail(on: RegExp, status: number) {
  const body = JSON.stringify({
    errors: [{ code: status === 404 ? 'MANIFEST_UNKNOWN' : 'DENIED' }],
  })
  const headers = { 'content-type': 'application/json', 'retry-after': '0' }
  return world.registry.failures.add({ kind: 'status', status, body, headers }, { on })
}

/** Takes the signatures of a repository away. */
export const revoke = (name: string) =>
  fail(new RegExp(`/v2/${name}/.*(\\.sig|referrers/.*)$`), 404)

interface Options extends Pick<SyncOptions, 'mode'> {
  isSync?: boolean
  /** Ends the time for verifying. */
  limit?: AbortSignal
}

/** The in-memory cluster with an empty map and these objects, whose functions run these files. */
export async function startWithMap(given: readonly JsonObject[], deployed: Files = WITH_TAGS) {
  const cluster = await start({})
  const { client, platform, objects, put } = cluster
  function add(each: JsonObject) {
    const { apiVersion, kind } = each
    const root = apiVersion === 'v1' ? '/api' : '/apis'
    const { name } = objectAt(each, 'metadata')
    put(`${root}/${apiVersion}/${toResource(String(kind))}/${name}`, each)
  }
  put(MAP, { kind: 'ClusterRole', metadata: { name: 'countersign-digests' } })
  cluster.served = new Map(Object.entries(DISCOVERY))
  const own = JSON.parse(JSON.stringify(Object.values(createMapPolicy({}, {}))))
  for (const each of [...own, ...given]) add(each)
  await cluster.deploy(deployed)
  /** Runs as `countersign sync` does, with `--refresh-only` unless `isSync` is set. */
  async function run(files = deployed, { isSync = false, mode, limit = signal }: Options = {}) {
    const deployment = await load(files)
    const config = deployment.config.clusters[0]!
    const target = { cluster: config, connect: async () => client }
    const { verifyEntries: verify } = openAudit(deployment, target, { platform, signal: limit })
    const refresher = { version: packageVersion(), now: platform.now, isOptional: isSync, verify }
    const options = { ...platform, token: TOKEN, signal, settleMs: 0, refresher }
    const step = isSync ? syncCluster : refreshCluster
    return step(deployment, config, client, { ...options, ...(mode && { mode }) })
  }
  /** The owners' tags or the fallbacks, each as `KEY web:1@old`. */
  const listLines = (ofFallbacks: boolean) => () =>
    parseMap(objects.get(MAP) ?? {})
      .filter((line) => isFallback(line) === ofFallbacks)
      .map(({ owner, tag, digest }) => `${owner} ${toShortName(tag, digest)}`)
      .sort()
  return Object.assign(cluster, {
    add,
    run,
    listMapped: listLines(false),
    listFallbacks: listLines(true),
  })
}
