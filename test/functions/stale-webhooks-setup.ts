import { createChain } from '#cli/emulators/apiserver/server.ts'
import { toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import type { Bindings } from '#functions/middleware/http.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import type { KeyName, World } from '#test/fakes/world.ts'
import { keyAttestor, POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'

const NAMESPACES = [
  { name: 'shop', labels: { env: 'prod' } },
  { name: 'lab', labels: { env: 'dev' } },
].map((metadata) => ({ apiVersion: 'v1', kind: 'Namespace', metadata }))

export const PODS = { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] }

/** The part of a spec that limits a policy to namespaces with this `env` label. */
export function inEnv(env: string) {
  return { matchConstraints: { ...PODS, namespaceSelector: { matchLabels: { env } } } }
}

/** A policy that wants a signature by this key. A name like `shop/signed` makes it a namespaced one. */
export function signedBy(world: World, key: KeyName, policyKey: string, spec: object = {}): object {
  const [name, namespace] = policyKey.split('/').reverse()
  const expression = 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)'
  const document = policyDocument({
    matchConstraints: PODS,
    attestors: [keyAttestor('a', { data: world.keys[key] })],
    validations: [{ expression, message: `not signed by ${key}` }],
    ...spec,
  })
  const kind = `${namespace === undefined ? '' : 'Namespaced'}ImageValidatingPolicy`
  return { ...document, kind, metadata: { name, namespace } }
}

export interface ReleaseOptions {
  /** The URLs have only names, as some that clusters have stored. */
  withoutHashes?: true
  /** Whether the functions can look namespaces up. */
  api?: 'up' | 'down'
  /** Members of the cluster in the config. */
  cluster?: object
}

export type Release = Awaited<ReturnType<typeof createRelease>>

/** The functions for these documents, and the webhook configurations generated from them. */
export async function createRelease(
  world: World,
  documents: readonly object[],
  { withoutHashes, api, cluster }: ReleaseOptions = {},
) {
  const server = 'https://kubernetes.example'
  const deployment = await deploymentOf(
    documents,
    { registries: { plainHttp: [world.registry.host] } },
    { ...cluster, ...(api && { api: { server, tokenEnv: 'KUBERNETES' } }) },
  )
  const fetchAny: typeof fetch = async (input, init) => {
    const url = input instanceof Request ? input.url : String(input)
    if (!url.startsWith(server)) return fetch(input, init)
    const found = NAMESPACES.find(({ metadata }) => url.endsWith(`/${metadata.name}`))
    return api === 'up' ? Response.json(found) : new Response('', { status: 403 })
  }
  const lines: Record<string, unknown>[] = []
  const platform = {
    env: { ...ENV, KUBERNETES: 'token' },
    now: () => world.clock.now,
    log: (line: Record<string, unknown>) => lines.push(line),
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
    metrics: true,
    fetch: fetchAny,
  }
  const generated = await generateWebhooks(deployment.policies, {
    target: { kind: 'url', base: `https://admission.example.com/v1/prod/${TOKEN}` },
    policySet: withoutHashes ? undefined : getClusterPolicies(deployment, {}, nodeHash).policySet,
  })
  const { mutating, validating }: Record<'mutating' | 'validating', JsonObject> = JSON.parse(
    JSON.stringify(generated),
  )
  const { config } = deployment
  const app = createApp(deployment, platform, ALL_PHASES)
  return { app, deployment, config, mutating, validating, lines }
}

/** The release that each of the four parts is from. */
export type Rollout = Record<'mutate' | 'validate' | 'mutating' | 'validating', Release>

/** Both functions are from one release, and both webhook configurations from another. */
export function pair(functions: Release, webhooks: Release): Rollout {
  return { mutate: functions, validate: functions, mutating: webhooks, validating: webhooks }
}

/** Starts the model of an API server, and gives the function that creates an object in it, or updates one. */
export async function startApiServer(
  world: World,
  rollout: Rollout,
  bindings: Partial<Bindings> | 'down' = {},
) {
  const chain = await createChain([
    ...NAMESPACES,
    rollout.mutating.mutating,
    rollout.validating.validating,
  ])
  const answer: WebhookClient = async (call) => {
    if (bindings === 'down') return scriptedReply({ http: { status: 502, body: '' } }, call)
    const headers = { 'content-type': 'application/json' }
    const init = { method: 'POST', headers, body: stringifyJson(call.review!) }
    const response = await ask(rollout[call.phase].app, call.url, init, { ...bindings })
    return scriptedReply({ http: { status: response.status, body: await response.text() } }, call)
  }
  return (object: JsonObject, oldObject?: JsonObject, dryRun = false) => {
    const sent = oldObject
      ? { operation: 'UPDATE' as const, object, oldObject }
      : { operation: 'CREATE' as const, object }
    const request = toChainRequest({ ...sent, dryRun }, chain.cluster.catalog)
    return chain.admit(request, { answer, startedAt: world.clock.now, random: () => 0 })
  }
}

/** Gives the function that creates a Pod in such an API server. */
export async function startCluster(world: World, rollout: Rollout) {
  const admit = await startApiServer(world, rollout)
  return (image: string, namespace = 'shop') =>
    admit({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'web', namespace },
      spec: { containers: [{ name: 'app', image }] },
    })
}
