// A fleet for `countersign deploy --target terraform`. The functions and the registries are real, Lambda
// and its tools are fakes, and each cluster is the model of the API server with the webhooks of a sync.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { json } from 'node:stream/consumers'
import { afterAll, beforeAll, onTestFinished } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import { createChain } from '#cli/emulators/apiserver/server.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { describeVersion } from '#functions/check/describe.ts'
import { checkDirectly } from '#functions/check/direct.ts'
import type { App } from '#functions/middleware/http.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { createValidateApp } from '#functions/validate.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { startLambdaAccount } from '#test/fakes/lambda/account.ts'
import type { FakeBuild } from '#test/fakes/lambda/service.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { hashOf } from '#test/fakes/review.ts'
import { runningPod, storedNamespace, writePolicies } from '#test/fakes/running.ts'
import { ownedPod, storedWorkload, toSpec } from '#test/fakes/workloads.ts'
import { createWorld, type KeyName, policyText, type World } from '#test/fakes/world.ts'
import { countersign } from '../harness.ts'
import { listen } from './deploy-setup.ts'

/** By image: the keys that have signed it. */
const SIGNERS = {
  old: ['release'],
  new: ['other'],
  both: ['release', 'other'],
  unsigned: [],
} satisfies Record<string, KeyName[]>
export type ImageName = keyof typeof SIGNERS

export const PASSWORD = 'right'

export let world: World
/** It has the same images as the open registry, and wants a password. */
export let locked: LocalRegistry
const digests = new Map<string, string>()

/** Each test file calls this once. Both registries have each image under `shop/` and under `cache/`. */
export function useRegistries(): void {
  beforeAll(async () => {
    world = await createWorld()
    locked = await startRegistry({ auth: { kind: 'basic', username: 'robot', password: PASSWORD } })
    for (const [name, by] of Object.entries(SIGNERS)) {
      digests.set(name, (await world.push(`shop/${name}`, by)).digest)
      const stored = world.registry.repositories.get(`shop/${name}`)!
      for (const { repositories } of [world.registry, locked])
        for (const folder of ['shop', 'cache']) repositories.set(`${folder}/${name}`, stored)
    }
  })
  afterAll(() => Promise.all([world.close(), locked.close()]))
}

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
}

export interface ClusterFiles {
  /** The tokens themselves. By default it has `first`. */
  tokens?: string[]
  [key: string]: unknown
}

/** What a project's files say, and what its functions run with. */
export interface Files {
  clusters?: Record<string, ClusterFiles>
  keys?: KeyName[]
  action?: 'Deny' | 'Audit'
  /** The images that an exception exempts, each with when that ends. */
  exempt?: Partial<Record<ImageName, string | true>>
  /** The folder to which a MutatingPolicy moves the images of `shop/`. */
  rewrite?: string | undefined
  /** Lines for the spec of the image policy. */
  spec?: string
  more?: object[]
  config?: object
  env?: Record<string, string>
  /** The version of Countersign that the functions claim to be. */
  version?: string
}

export interface Cluster {
  workloads: Workload[]
  webhooks: JsonObject[]
  /** The folder that the images of its running Pods have, as admission has left them. */
  folder: string
  isStatic?: boolean
  hasImagePolicyWebhook?: boolean
  /** The status with which it refuses a request for this path. */
  refuse?: ((path: string) => number | undefined) | undefined
}

interface Build extends FakeBuild {
  deployment: Deployment
  /** An instance that has cached nothing. */
  createApp(): App
}

export const toToken = (cluster: string, name: string) => `${cluster}-${name}`.padEnd(32, 'x')

function toPolicies({ keys = ['release', 'other'], action = 'Deny', ...files }: Files) {
  const spec = `  validationActions: [${action}]\n${files.spec ?? ''}`
  const exceptions = Object.entries(files.exempt ?? {}).map(([name, expiresAt]) => ({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace: 'shop' },
    spec: {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }],
      matchConditions: [
        { name: 'image', expression: `object.spec.containers[0].image.contains('/${name}:')` },
      ],
      ...(expiresAt !== true && { expiresAt }),
    },
  }))
  const rewrite = files.rewrite ? [rewriting('/shop/', `/${files.rewrite}/`)] : []
  const documents = [...exceptions, ...rewrite, ...(files.more ?? [])]
  return [
    policyText(world.keys, { attestors: keys, spec }),
    ...documents.map((each) => JSON.stringify(each)),
  ]
}

function toConfig({ clusters = { east: {} }, config }: Files) {
  const login = { host: locked.host, usernameEnv: 'ROBOT', passwordEnv: 'PASSWORD' }
  return {
    policies: 'policies',
    ...{ deployCheck: 'stop', staleWebhooks: 'evaluate', trialUntilDeny: true, pin: 'pods' },
    mutatingPolicies: true,
    endpoint: 'https://admission.shop.test',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [world.registry.host, locked.host], credentials: [login] },
    clusters: Object.entries(clusters).map(([name, { tokens = ['first'], ...more }]) => ({
      name,
      tokens: tokens.map((each) => hashOf(toToken(name, each))),
      ...more,
    })),
    ...config,
  }
}

const getImage = ({ image, isLocked }: Workload, folder = 'shop') =>
  `${(isLocked ? locked : world.registry).host}/${folder}/${image}:1.0`

/** Its own image comes first. */
const listImages = (workload: Workload): Workload[] => [
  workload,
  ...(workload.sidecar ? [{ name: 'sidecar', image: workload.sidecar }] : []),
]

function listObjects({ workloads, folder }: Cluster): JsonObject[] {
  return workloads.flatMap((workload): JsonObject[] => {
    const { name, kind = 'Deployment', namespace = 'shop', labels = {} } = workload
    const [images, options] = [[getImage(workload)], { namespace, labels }]
    const running = listImages(workload).map(
      (each) => `${getImage(each, folder)}@${digests.get(each.image)}`,
    )
    const toPod = (owner: [string, string, string]) =>
      withMetadata(
        runningPod(
          `${name}-x`,
          running.map((image) => [image, image]),
          { ...options, owner },
        ),
        {
          annotations: { [OUTCOMES_ANNOTATION]: '{}' },
        },
      )
    if (kind === 'CronJob') return [storedWorkload(kind, name, images, options)]
    if (kind === 'Database') return [toPod(['example.com/v1', kind, name])]
    const deployment = storedWorkload('Deployment', name, images, options)
    if (kind === 'at zero')
      return [{ ...deployment, spec: { ...(deployment.spec as JsonObject), replicas: 0 } }]
    const owner = ['apps/v1', kind, name] as const
    const set = storedWorkload('ReplicaSet', `${name}-1`, images, { ...options, owner })
    return [deployment, set, toPod(['apps/v1', 'ReplicaSet', `${name}-1`])]
  })
}

const NAMESPACES = [
  ['default', {}],
  ['shop', {}],
  ['tools', { env: 'prod' }],
  ['platform', { 'control-plane': 'true' }],
].map(([name, labels]) =>
  storedNamespace(`${name}`, { 'kubernetes.io/metadata.name': name, ...Object(labels) }),
)

const chains = new WeakMap<object, ReturnType<typeof createChain>>()

/** Creates a Pod through the cluster's webhooks. `isRefused` says that a function has refused a call. */
async function admit({ webhooks }: Cluster, app: App, object: JsonObject, dryRun = false) {
  chains.set(webhooks, chains.get(webhooks) ?? createChain([...NAMESPACES, ...webhooks]))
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

async function generateWebhooks({ deployment }: Build, name: string, token: string) {
  const cluster = deployment.config.clusters.find((each) => each.name === name)!
  const subject = { deployment, cluster, hash: nodeHash }
  return (await generateObjects(subject, toToken(name, token), undefined)).wanted
}

/** Deploys the first files without a check, and syncs each of their clusters. */
export async function openFleet(first: Files, workloads: Record<string, Workload[]>) {
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const configFile = path.join(folder, 'countersign.yaml')
  const clusters: Record<string, Cluster> = Object.fromEntries(
    Object.entries(workloads).map(([name, own]) => [
      name,
      { workloads: own, webhooks: [], folder: first.rewrite ?? 'shop' },
    ]),
  )
  let built: Build
  const account = await startLambdaAccount(async () => built)
  onTestFinished(account.close)
  const getServing = () => account.lambda.getServing('validate') as Build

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
    if (resource === 'metrics') {
      const plugin = cluster.hasImagePolicyWebhook ? 'ImagePolicyWebhook' : 'LimitRanger'
      return void response.end(`apiserver_admission_controller_count{name="${plugin}"} 1\n`)
    }
    if (request.method === 'POST') {
      const sent = (await json(request)) as JsonObject
      const { verdict, status, object, warnings } = await admit(
        cluster,
        getServing().createApp(),
        sent,
        true,
      )
      return verdict === 'admitted'
        ? send(201, object!, warnings)
        : fail(400, status.message, warnings)
    }
    const all = [
      ...NAMESPACES,
      ...listObjects(cluster),
      ...(cluster.isStatic ? [] : cluster.webhooks),
    ]
    send(200, {
      metadata: {},
      items: all.filter(({ kind }) => `${kind}s`.toLowerCase() === resource),
    })
  }

  const server = await listen((request, response) => void serve(request, response))
  const bin = path.join(folder, 'bin')
  await mkdir(bin)
  account.install(bin)
  const views = Object.keys(clusters).map((name) => {
    const view = JSON.stringify({ clusters: [{ cluster: { server: `${server}/${name}` } }] })
    return `*--context=${name}) echo '${view}';;`
  })
  const kubectl = `#!/bin/sh\ncase "$*" in ${views.join(' ')} *) echo 'no such context' >&2; exit 1;; esac\n`
  await writeFile(path.join(bin, 'kubectl'), kubectl, { mode: 0o700 })

  async function edit(files: Files): Promise<Build> {
    await writePolicies(path.join(folder, 'policies'), toPolicies(files))
    await writeFile(configFile, JSON.stringify(toConfig(files)))
    const { deployment } = await loadDeployment(configFile, () => undefined)
    const env = { SEAL: btoa('s'.repeat(32)), ROBOT: 'robot', PASSWORD, ...files.env }
    const platform = { env, log: () => undefined, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES }
    const apps = {
      mutate: createApp(deployment, platform, { mutate: createMutateApp }),
      validate: createApp(deployment, platform, { validate: createValidateApp }),
    }
    const describe = async () => {
      const { trusted, description } = await describeVersion(deployment, platform)
      return {
        trusted,
        description: { ...description, version: files.version ?? description.version },
      }
    }
    built = {
      id: `${deployment.hash} ${JSON.stringify(env)} ${files.version}`,
      deployment,
      createApp: () => createApp(deployment, platform, ALL_PHASES),
      invoke: (kind, { countersign: question, cluster, pod }) =>
        question === 'trusted'
          ? describe()
          : checkDirectly(apps[kind], { cluster: `${cluster}`, pod: pod as JsonObject }),
    }
    return built
  }

  /** Gives a cluster the webhooks of the serving version. */
  async function sync(name: string, token = 'first'): Promise<void> {
    clusters[name]!.webhooks = await generateWebhooks(getServing(), name, token)
  }

  /**
   * Creates the Pod of each workload as its controller would, and lists those that are admitted and the
   * clusters whose calls are answered. It shares no code with the check of `deploy`. The clusters in
   * `synced` call through the webhooks that a sync of this build would write.
   */
  async function replay(build = getServing(), synced: Files['clusters'] = {}): Promise<string[]> {
    const app = build.createApp()
    const lists = Object.entries(clusters).map(async ([name, stored]) => {
      const webhooks =
        synced[name] && (await generateWebhooks(build, name, synced[name].tokens?.[0] ?? 'first'))
      const cluster = { ...stored, ...(webhooks && { webhooks }) }
      const results = await Promise.all(
        cluster.workloads.map((each) => {
          const pod = ownedPod(
            `${each.name}-y`,
            toSpec(listImages(each).map((own) => getImage(own))),
            {
              ...{ namespace: each.namespace ?? 'shop', labels: each.labels ?? {} },
              ...(each.kind !== 'Database' && { owner: ['apps/v1', 'ReplicaSet', each.name] }),
            },
          )
          const { uid: _, ...metadata } = pod.metadata as JsonObject
          return admit(cluster, app, { ...pod, metadata })
        }),
      )
      const admitted = cluster.workloads.filter((_, at) => results[at]!.verdict === 'admitted')
      const calls = results.some(({ isRefused }) => isRefused) ? [] : [`${name} calls`]
      return [...calls, ...admitted.map((each) => `${name}/${each.name}`)]
    })
    return (await Promise.all(lists)).flat()
  }

  /** Only with `hasPassword` can the deploying machine read the locked registry. */
  async function deploy({ isForced = false, hasPassword = false } = {}) {
    const line = ['deploy', `--config=${configFile}`, '--target=terraform', '--', '-auto-approve']
    const login = hasPassword && { ROBOT: 'robot', PASSWORD }
    const env = { PATH: bin, HOME: folder, ...account.env, ...login }
    const before = getServing()
    const { code, out, err } = await countersign(isForced ? [...line, '--force'] : line, { env })
    return { code, hasMoved: getServing() !== before, said: err + out }
  }

  await edit(first)
  await account.tools.build(folder)
  account.tools.apply(folder)
  for (const [name, { tokens = ['first'] }] of Object.entries(first.clusters ?? { east: {} }))
    if (name in clusters) await sync(name, tokens[0])
  return { account, folder, clusters, edit, sync, replay, deploy, getServing }
}

export type Fleet = Awaited<ReturnType<typeof openFleet>>
