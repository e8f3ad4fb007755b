// The fleet's clusters: their workloads, and the model of the API server with the webhooks of a sync.
import type { IncomingMessage, ServerResponse } from 'node:http'
import { json } from 'node:stream/consumers'
import { createChain } from '#cli/emulators/apiserver/server.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import type { App } from '#functions/middleware/http.ts'
import { withoutDigest } from '#shared/image/pin.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { storedRun, storedWorkload } from '#test/fakes/workloads.ts'
import { listen } from '../setup.ts'
import { digests, type ImageName, locked, world } from './registries.ts'

export interface Workload {
  name: string
  image: ImageName
  /** A `Deployment` has a Pod, and so has the `Database` of an operator. The other two have none. */
  kind?: 'Deployment' | 'Database' | 'CronJob' | 'at zero'
  namespace?: 'shop' | 'tools' | 'platform'
  isLocked?: boolean
  /** Another webhook adds this image to its Pods, before ours see them. */
  sidecar?: ImageName
  labels?: Record<string, string>
  /** More fields for the spec of its template, and unless `isRollingOut` for that of its Pod. */
  spec?: JsonObject
  isRollingOut?: boolean
  /** A CronJob in `shop` has a finished Pod. */
  hasRun?: boolean
  /** Its Pod names the tag, because nothing has pinned it. */
  isUnpinned?: boolean
}

export interface Cluster {
  workloads: Workload[]
  webhooks: JsonObject[]
  /** The folder that the images of its running Pods have, as admission has left them. */
  folder: string
  /** Its ValidatingAdmissionPolicies and their bindings. */
  native?: JsonObject[]
  isStatic?: boolean
  hasImagePolicyWebhook?: boolean
  /** The status with which it refuses a request for this path. */
  refuse?: ((path: string) => number | undefined) | undefined
}

export const getImage = ({ image, isLocked }: Workload, folder = 'shop') =>
  `${(isLocked ? locked : world.registry).host}/${folder}/${image}:1.0`

/** Its own image comes first. */
export const listImages = (workload: Workload): Workload[] => [
  workload,
  ...(workload.sidecar ? [{ name: 'sidecar', image: workload.sidecar }] : []),
]

export function listObjects({ workloads, folder }: Cluster): JsonObject[] {
  const addSpec = (object: JsonObject, { spec, isRollingOut }: Workload) => {
    const copy = structuredClone(object)
    if (object.kind !== 'Pod') Object.assign(objectAt(copy, 'spec', 'template', 'spec'), spec)
    else if (!isRollingOut) Object.assign(objectAt(copy, 'spec'), spec)
    return copy
  }
  const create = (workload: Workload): JsonObject[] => {
    const { name, kind = 'Deployment', namespace = 'shop', labels = {} } = workload
    const [images, options] = [[getImage(workload)], { namespace, labels }]
    const running = listImages(workload).map(
      (each) => `${getImage(each, folder)}@${digests.get(each.image)}`,
    )
    const toPod = (owner: [string, string, string]) =>
      withMetadata(
        runningPod(
          `${name}-x`,
          running.map((image) => [workload.isUnpinned ? withoutDigest(image) : image, image]),
          { ...options, owner },
        ),
        {
          annotations: { [OUTCOMES_ANNOTATION]: '{}' },
        },
      )
    if (workload.hasRun)
      return storedRun(
        name,
        images,
        listImages(workload).map((each) => getImage(each)),
      )
    if (kind === 'CronJob') return [storedWorkload(kind, name, images, options)]
    if (kind === 'Database') return [toPod(['example.com/v1', kind, name])]
    const deployment = storedWorkload('Deployment', name, images, options)
    if (kind === 'at zero')
      return [{ ...deployment, spec: { ...(deployment.spec as JsonObject), replicas: 0 } }]
    const owner = ['apps/v1', kind, name] as const
    const set = storedWorkload('ReplicaSet', `${name}-1`, images, { ...options, owner })
    return [deployment, set, toPod(['apps/v1', 'ReplicaSet', `${name}-1`])]
  }
  return workloads.flatMap((each) =>
    create(each).map((object) => (each.spec ? addSpec(object, each) : object)),
  )
}

const NAMESPACES = [
  ['default', {}],
  ['shop', {}],
  ['tools', { env: 'prod' }],
  ['platform', { 'control-plane': 'true' }],
].map(([name, labels]) =>
  storedNamespace(`${name}`, { 'kubernetes.io/metadata.name': name, ...Object(labels) }),
)

const ADMISSION_API = 'admissionregistration.k8s.io/v1'
const toResource = (kind: string) => `${kind.replace(/y$/, 'ie')}s`.toLowerCase()

/** What a cluster with admission policies answers to discovery. */
const DISCOVERY: Record<string, object> = {
  version: { gitVersion: 'v1.34.0' },
  apis: { groups: [{ versions: [{ groupVersion: ADMISSION_API }] }] },
  [`apis/${ADMISSION_API}`]: {
    resources: ['ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding'].map((kind) => ({
      kind,
      name: toResource(kind),
    })),
  },
}

const chains = new WeakMap<object, ReturnType<typeof createChain>>()

/** Creates a Pod through the cluster's webhooks. `isRefused` says that a function has refused a call. */
export async function admit(
  { webhooks, native = [] }: Cluster,
  app: App,
  object: JsonObject,
  dryRun = false,
) {
  chains.set(webhooks, chains.get(webhooks) ?? createChain([...NAMESPACES, ...native, ...webhooks]))
  const chain = await chains.get(webhooks)!
  let isRefused = false
  const answer: WebhookClient = async (call) => {
    const headers = new Map([['content-type', 'application/json']])
    const request = { method: 'POST', url: call.url, headers }
    const { status, body } = await app.fetch(request, { body: JSON.stringify(call.review) })
    isRefused ||= status !== 200
    return scriptedReply({ http: { status, body } }, call)
  }
  const request = toChainRequest({ operation: 'CREATE', object, dryRun }, chain.cluster.catalog)
  const result = await chain.admit(request, { answer, startedAt: Date.now(), random: Math.random })
  return { ...result, isRefused }
}

/** Starts one API server, which has each cluster under its name, and returns its URL. */
export function serveClusters(clusters: Record<string, Cluster>, createApp: () => App) {
  async function serve(request: IncomingMessage, response: ServerResponse) {
    const [, name = '', ...rest] = (request.url ?? '').split('?')[0]!.split('/')
    const [cluster, resource] = [clusters[name]!, rest.at(-1)]
    const send = (code: number, body: object, warnings: readonly string[] = []) => {
      const warning = warnings.map((text) => `299 - ${JSON.stringify(text)}`).join(', ')
      response.writeHead(code, { 'content-type': 'application/json', warning })
      response.end(JSON.stringify(body))
    }
    const fail = (code: number, message: string, warnings?: readonly string[]) => {
      const reason = { 401: 'Unauthorized', 403: 'Forbidden' }[code]
      send(code, { kind: 'Status', status: 'Failure', reason, message, code }, warnings)
    }
    const refusal = cluster.refuse?.(`${request.method} /${rest.join('/')}`)
    if (refusal !== undefined) return fail(refusal, 'refused')
    const discovered = cluster.native && DISCOVERY[rest.join('/')]
    if (discovered) return send(200, discovered)
    if (resource === 'metrics') {
      const plugin = cluster.hasImagePolicyWebhook ? 'ImagePolicyWebhook' : 'LimitRanger'
      return void response.end(`apiserver_admission_controller_count{name="${plugin}"} 1\n`)
    }
    if (request.method === 'POST') {
      const sent = (await json(request)) as JsonObject
      const { verdict, status, object, warnings } = await admit(cluster, createApp(), sent, true)
      return verdict === 'admitted'
        ? send(201, object!, warnings)
        : fail(400, status.message, warnings)
    }
    const all = [
      ...NAMESPACES,
      ...listObjects(cluster),
      ...(cluster.native ?? []),
      ...(cluster.isStatic ? [] : cluster.webhooks),
    ]
    send(200, {
      metadata: {},
      items: all.filter(({ kind }) => toResource(`${kind}`) === resource),
    })
  }

  return listen((request, response) => void serve(request, response))
}
