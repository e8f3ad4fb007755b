import { afterAll, beforeAll, beforeEach } from 'vitest'
import { parse } from 'yaml'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { createController } from '#functions/controller.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { PinnedKeys } from '#shared/deployment/config.ts'
import { objectsAt, stringsAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchInit, FetchPort } from '#shared/ports.ts'
import { createDryRunReview } from '#shared/tools/fleet/inspect/dry-run/request.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { SETTLE_MS } from '#shared/tools/fleet/sync/run.ts'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { skipPauses, useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type KeyName, policyText, type World } from '#test/fakes/world.ts'

const SERVER = 'https://api.shop.test'
const RBAC = '/apis/rbac.authorization.k8s.io/v1'
export const ROLE = `${RBAC}/clusterroles/countersign-verified`
export const BINDING = `${RBAC}/clusterrolebindings/countersign-verified`
export const { signal } = new AbortController()

export let world: World

/** Registers the setup and cleanup for the tests of the calling file. */
export function useWorld(): void {
  beforeAll(async () => {
    world = await createWorld()
  })
  beforeEach(() => world.reset())
  afterAll(() => world.close())
  useHeldTimers((ms) => ms > 1000)
  // The API server in memory needs no time to learn of a write.
  beforeEach(() => skipPauses(SETTLE_MS))
}

export function passHours(hours: number): void {
  world.clock.now += hours * HOUR_MS
}

/** How a version of the files differs from the usual one. */
export interface Files {
  /** The cluster has no `replacements`. */
  isOff?: boolean
  key?: KeyName
  name?: string
  /** Further lines of the policy's spec. */
  spec?: string
  /** Further policies and exceptions. */
  documents?: object[]
  config?: object
  cluster?: object
  controller?: object
}

export function load({
  isOff,
  key = 'release',
  name = 'signed',
  spec: more = '',
  documents = [],
  config,
  cluster,
  controller,
}: Files = {}) {
  const { host } = world.registry
  const spec = `  matchImageReferences: [{glob: "${host}/*"}]\n${more}`
  const policy = parse(policyText(world.keys, { name, spec, attestors: [key] }))
  const login = { server: SERVER, tokenEnv: 'KUBE', replacements: true, ...controller }
  return deploymentOf(
    [policy, ...documents],
    { registries: { allow: [host], plainHttp: [host] }, ...config },
    isOff ? {} : { replacements: { validHours: 24 }, controller: login, ...cluster },
  )
}

export function refuse(code: number, message = 'refused'): Response {
  return Response.json({ kind: 'Status', message }, { status: code })
}

/** The real functions, and an API server in memory with an empty list and a Pod for each image. */
export async function start(images: Record<string, string>) {
  const { role, binding } = JSON.parse(JSON.stringify(createList('prod')))
  const objects = new Map<string, JsonObject>()
  let version = 0
  const put = (path: string, object: JsonObject) => {
    objects.set(path, withMetadata(object, { resourceVersion: `${++version}` }))
    return Response.json(objects.get(path))
  }
  put(ROLE, role)
  put(BINDING, binding)
  const state = {
    images,
    isDown: false,
    mayUpdate: true,
    /** The answers of discovery, by path. */
    served: new Map<string, JsonObject>(),
    /** Method and path of each request to the API server. */
    requests: [] as string[],
    /** Runs before each of them, and may answer it. */
    interfere: (_request: string): Promise<Response | undefined> | Response | undefined =>
      undefined,
  }

  async function review(path: string, body: string) {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    return JSON.parse(await (await ask(app, path, init)).text())
  }

  /** The webhooks from Git call every policy, and those of a sync the routes that it wrote. */
  async function createPod(pod: string) {
    const webhooks = [...objects.values()].flatMap((each) => objectsAt(each, 'webhooks'))
    const urls = webhooks.map((each) => new URL(String(Object(each.clientConfig).url)).pathname)
    const paths = ['mutate', 'validate'].map((phase) => `/v1/prod/${TOKEN}/ivpol/${phase}`)
    if (state.isDown) {
      const [{ name } = { name: 'ivpol.mutate.countersign.dev' }] = webhooks
      const message = `failed calling webhook "${name}": Post "${paths[0]}": EOF`
      return Response.json({ kind: 'Status', message }, { status: 500 })
    }
    const headers = new Headers()
    for (const path of urls.length > 0 ? urls : paths) {
      const { response } = await review(path, createDryRunReview(JSON.parse(pod), DRY_RUN_POD).body)
      for (const each of response.warnings) headers.append('warning', `299 - "${each}"`)
    }
    return Response.json({}, { headers })
  }

  function list(path: string): JsonObject[] {
    if (path.endsWith('/namespaces'))
      return ['default', 'shop'].map((name) => storedNamespace(name))
    const stored = [...objects].flatMap(([at, each]) => (at.startsWith(`${path}/`) ? [each] : []))
    if (path !== '/api/v1/pods') return stored
    const ofImages = Object.entries(state.images).map(([name, image]) => {
      const owner = { apiVersion: 'shop.test/v1', kind: 'App', name, uid: name, controller: true }
      return {
        metadata: { name, namespace: 'shop', ownerReferences: [owner] },
        spec: { containers: [{ name: 'app', image }] },
        status: { phase: 'Running' },
      }
    })
    return [...stored, ...ofImages]
  }

  async function answer(path: string, { method = 'GET', body }: FetchInit): Promise<Response> {
    state.requests.push(`${method} ${path}`)
    const other = await state.interfere(`${method} ${path}`)
    if (other !== undefined) return other
    // No login of `countersign rbac` may ask about another user's rights.
    if (path.endsWith('/subjectaccessreviews')) return refuse(403)
    if (path.endsWith('reviews')) return Response.json({ status: { allowed: state.mayUpdate } })
    if (method === 'POST') return createPod(String(body))
    if (method === 'DELETE') return objects.delete(path) ? Response.json({}) : refuse(404)
    if (method === 'GET' && !path.startsWith(RBAC))
      return Response.json(state.served.get(path) ?? { items: list(path) })
    const stored = objects.get(path)
    if (method === 'GET') return stored ? Response.json(stored) : refuse(404)
    const sent = JSON.parse(String(body))
    const isCurrent = sent.metadata.resourceVersion === Object(stored?.metadata).resourceVersion
    return method === 'PATCH' || isCurrent ? put(path, sent) : refuse(409)
  }

  const fetch: FetchPort = async (address, init) => {
    const { origin, pathname } = new URL(address)
    if (origin === world.registry.url) return globalThis.fetch(address, init)
    if (origin === SERVER) return answer(pathname, init)
    if (state.isDown) throw new Error('ECONNREFUSED')
    return Response.json(await review(pathname, String(init.body)))
  }
  const logged: Record<string, unknown>[] = []
  const platform = {
    env: { ...ENV, KUBE: 'secret', HOOK: TOKEN, USER: 'shop', PASSWORD: 'password' },
    fetch,
    log: (record: object) => void logged.push({ ...record }),
    hash: nodeHash,
    maxBodyBytes: 1e6,
    now: () => world.clock.now,
    metrics: true,
  }
  let app = createApp(await load(), platform, ALL_PHASES)
  const getRules = () => objectsAt(objects.get(ROLE), 'rules')

  return Object.assign(state, {
    objects,
    put,
    platform,
    logged,
    getRules,
    client: new KubeClient((path, init) => fetch(SERVER + path, init), signal),
    async deploy(files?: Files) {
      app = createApp(await load(files), platform, ALL_PHASES)
    },
    /** Deploys the usual files with these pinned keys. */
    async pin(pinned: PinnedKeys) {
      const { config, ...rest } = await load()
      const kms = { ...config.kms, pinned }
      app = createApp({ ...rest, config: { ...config, kms } }, platform, ALL_PHASES)
    },
    editRole: (members: JsonObject) => void put(ROLE, { ...objects.get(ROLE), ...members }),
    /** One run of a new controller with these files. */
    refresh: async (files?: Files) => createController(await load(files), platform)('prod', signal),
    listWrites: () => state.requests.filter((each) => /^(PUT|PATCH|DELETE) /.test(each)),
    /** The repository of each entry, and the day and hour of its last verb: `web 02T11`. */
    listEntries: () =>
      getRules()
        .flatMap((rule) =>
          stringsAt(rule, 'resourceNames').map(
            (name) =>
              `${/\/([\w-]+):/.exec(name)?.[1]} ${stringsAt(rule, 'verbs').at(-1)?.slice(8)}`,
          ),
        )
        .sort(),
  })
}
