import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { createDeployment } from '#shared/deployment/create.ts'
import { getName, objectsAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchPort } from '#shared/ports.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { SyncOptions } from '#shared/tools/fleet/sync/types.ts'
import { toPlural } from '#shared/tools/plural.ts'
import { DIGEST_MAP } from '#shared/tools/webhook/digest-map/format.ts'
import { ask } from '#test/fakes/ask.ts'
import { hashOf } from '#test/fakes/review.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { SEAL, TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { compiled, type PolicyText } from '#test/shared/tools/webhook/policies.ts'

export interface Scene {
  policies?: PolicyText[]
  /** Members of the cluster's entry. The deployed functions have none of them. */
  cluster?: object
  /** The members that the stored webhooks were printed for. Without it, there are no webhooks. */
  applied?: object
  /** Changes each of those stored objects. */
  edit?: (object: JsonObject) => JsonObject
  /** Changes the text of each answer of the functions. */
  editAnswer?: (text: string) => string
  /** What the functions and the stored webhooks have in place of `policies` and `config`. */
  earlier?: Pick<Scene, 'policies' | 'config'>
  /** Members of the config. */
  config?: object
  /** Further objects of the cluster. */
  objects?: JsonObject[]
  version?: string
  groups?: string[]
  /** Why the API server refuses a Pod. Otherwise it admits the Pod, and calls no webhook. */
  refusal?: string
  /** Why the API server cannot call the first webhook. */
  failure?: string
  hasConflict?: true
  /** Whether the API server has MutatingAdmissionPolicies. */
  servesMap?: boolean
  /** Matches the method and the path of the requests that the login may not make. */
  forbidden?: RegExp
  options?: Partial<SyncOptions>
}

export async function createSubject(
  members: object = {},
  policies: PolicyText[] = [{}],
  rest: object = {},
) {
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.test',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: [hashOf(TOKEN)], ...members }],
    ...rest,
  })
  const deployment = await createDeployment(config, await compiled(...policies))
  return { deployment, cluster: config.clusters[0]!, hash: nodeHash }
}

const refuse = (status: number, message: string) =>
  Response.json({ kind: 'Status', message }, { status })

/** An API server that stores what it is sent. */
export function connect(scene: Scene) {
  const { objects = [], version = 'v1.34.0', groups = [], refusal, failure, hasConflict } = scene
  let stored = [
    storedNamespace('default', { 'kubernetes.io/metadata.name': 'default' }),
    ...objects,
  ]
  return new KubeClient(async (address, { method = 'GET', body }) => {
    const path = address.split('?')[0]!
    const toCollection = ({ kind }: JsonObject) => `/${toPlural(String(kind))}`
    const isNamed = (each: JsonObject) => path.endsWith(`${toCollection(each)}/${getName(each)}`)
    if (scene.forbidden?.test(`${method} ${path}`)) return refuse(403, 'forbidden')
    if (path === '/apis/admissionregistration.k8s.io/v1')
      return Response.json({
        resources: scene.servesMap ? [{ name: 'mutatingadmissionpolicies' }] : [],
      })
    if (path.endsWith(`/${DIGEST_MAP}`) && !stored.some(isNamed)) return refuse(404, 'not found')
    if (path === '/version') return Response.json({ gitVersion: version })
    if (path === '/apis') return Response.json({ groups: groups.map((name) => ({ name })) })
    if (method === 'POST' && failure) {
      const [first] = stored.flatMap((each) => objectsAt(each, 'webhooks'))
      return refuse(500, `failed calling webhook "${first?.name}": ${failure}`)
    }
    if (method === 'POST') return refusal ? refuse(400, refusal) : Response.json({})
    if (method === 'GET') {
      const items = stored.filter((each) => path.endsWith(toCollection(each)))
      return Response.json(stored.find(isNamed) ?? { items })
    }
    if (hasConflict) return refuse(409, 'conflict')
    if (address.includes('dryRun=All')) return Response.json({})
    const written = method === 'DELETE' ? [] : [JSON.parse(String(body))]
    stored = [...stored.filter((each) => !isNamed(each)), ...written]
    return Response.json(written[0] ?? {})
  }, new AbortController().signal)
}

/** Syncs a cluster, with real functions behind the endpoint. */
export async function sync(scene: Scene, step = syncCluster) {
  const { policies, applied, config, objects = [], edit = (object) => object } = scene
  const { deployment, cluster } = await createSubject(scene.cluster, policies, config)
  const before = { policies, config, ...scene.earlier }
  const platform = { env: { SEAL }, log() {}, hash: nodeHash, maxBodyBytes: 1e6 }
  const app = createApp(
    (await createSubject({}, before.policies, before.config)).deployment,
    platform,
    ALL_PHASES,
  )
  const { editAnswer = (text) => text } = scene
  const fetch: FetchPort = async (url, { method = 'POST', headers = {}, body = '' }) => {
    const response = await ask(app, url, { method, headers, body })
    return new Response(editAnswer(await response.text()), { status: response.status })
  }
  const printed =
    applied &&
    (await generateObjects(
      await createSubject(applied, before.policies, before.config),
      TOKEN,
      undefined,
    ))
  const client = connect({ ...scene, objects: [...objects, ...(printed?.wanted ?? []).map(edit)] })
  const { signal } = new AbortController()
  const options = { token: TOKEN, fetch, hash: nodeHash, signal, settleMs: 0, ...scene.options }
  return step(deployment, cluster, client, options)
}
