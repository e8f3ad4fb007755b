import { expect } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { type Submission, toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { openAudit } from '#functions/fleet/audit.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FetchPort } from '#shared/ports.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import type { AdmissionChain } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { refreshList } from '#shared/tools/fleet/verified-list/refresh.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import type { Random } from '#test/generator/random.ts'
import { drawLabels, drawSpec, NAMESPACES, type Supply, toNewPod } from './invariant-draw.ts'

// A drawn cluster for the seeded tests: the real functions and refresh, and the model of the API server.

const { signal } = new AbortController()
const toJson = (value: unknown): JsonObject[] => JSON.parse(JSON.stringify(value))

export const DOWN: WebhookClient = async (call) =>
  scriptedReply({ http: { status: 503, body: '' } }, call)

/** Earlier versions drop image volumes. */
export async function createChain(objects: readonly JsonObject[]): Promise<AdmissionChain> {
  const loaded = await loadChain({ objects: objects.map((object) => ({ object })), minor: 35 })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.errors))
  return loaded.chain
}

/** Draws a cluster's settings and Pods. Its list is empty until `deploy` is called. */
export function drawCluster(random: Random, supply: Supply) {
  const { clock, registry } = supply.world
  const now = () => clock.now
  const platform = {
    env: ENV,
    now,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
  }
  const settings = {
    trialUntilDeny: random.chance(0.5),
    ...(random.chance(0.5) && { staleWebhooks: 'evaluate' }),
    registries: { allow: [registry.host], plainHttp: [registry.host] },
  }
  const own = { replacements: { validHours: 24 }, ...(random.chance(0.1) && { mode: 'audit' }) }
  const pods = Array.from({ length: 16 }, (_, at) =>
    toNewPod(`db-${at}`, drawSpec(random, supply), random.pick(NAMESPACES), drawLabels(random)),
  )
  const drawZone = () => random.pick([{}, { zone: 'prod' }, { zone: 'prod' }])
  const namespaces = NAMESPACES.map((name) => storedNamespace(name, drawZone()))
  const list = toJson(Object.values(createList('prod'))) as [role: JsonObject, binding: JsonObject]

  /** It holds the list, and refuses the dry-run Pod, so that the refresh calls the functions itself. */
  const client = new KubeClient(async (path, { method = 'GET', body }) => {
    if (method === 'PUT') list[0] = JSON.parse(String(body))
    if (path.includes('/clusterroles/')) return Response.json(list[0])
    if (path.includes('/clusterrolebindings/')) return Response.json(list[1])
    if (method === 'GET') return Response.json({ items: namespaces })
    if (path.includes('reviews')) return Response.json({ status: { allowed: true } })
    return Response.json({ kind: 'Status', message: 'refused' }, { status: 403 })
  }, signal)

  /** Deploys the documents and refreshes the list. Returns the webhooks that a sync would write. */
  async function deploy(documents: readonly object[]) {
    const deployment = await deploymentOf(documents, settings, own)
    const cluster = deployment.config.clusters[0]!
    const files = { deployment, cluster, hash: nodeHash }
    const target = { cluster, objects: [...namespaces, ...pods] }
    const app = createApp(deployment, platform, ALL_PHASES)
    const post = async (url: string, body: string) => {
      const headers = { 'content-type': 'application/json' }
      const response = await ask(app, url, { method: 'POST', headers, body }, {})
      return { status: response.status, body: await response.text() }
    }
    const fetch: FetchPort = async (url, init) => {
      const { status, body } = await post(url, String(init.body))
      return new Response(body, { status })
    }
    const { functions } = await refreshList({
      ...{ ...files, client, fetch, signal, now, token: TOKEN, version: packageVersion() },
      verify: openAudit(deployment, target, { platform, signal }).verifyEntries,
    })
    expect(functions).toBe('current')
    const options = toWebhookOptions(deployment, cluster, nodeHash, {
      target: { kind: 'url', base: `https://admission.example.com/v1/prod/${TOKEN}` },
    })
    const policies = selectPolicies(deployment, cluster, nodeHash)
    const generated = await generateWebhooks(policies, options)
    expect(generated.errors).toEqual([])
    const { replacements: _, ...without } = options
    const answer: WebhookClient = async (call) =>
      scriptedReply({ http: await post(call.url, stringifyJson(call.review!)) }, call)
    const text = JSON.stringify({ documents, settings, own })
    return {
      files,
      target,
      answer,
      webhooks: toJson(generated.configurations),
      /** The webhooks of the same policies without `replacements`. */
      plain: toJson((await generateWebhooks(policies, without)).configurations),
      description: text.replace(/-----BEGIN.*?END PUBLIC KEY-----/g, ''),
    }
  }

  function play(chain: AdmissionChain, submission: Submission, answer: WebhookClient) {
    const request = toChainRequest(submission, chain.cluster.catalog)
    return chain.admit(request, { answer, startedAt: now(), random: () => 0.5 })
  }

  return { pods, namespaces, list, platform, signal, deploy, play }
}
