import { expect } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { type Submission, toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createApp } from '#functions/app.ts'
import { openAudit } from '#functions/fleet/audit.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { MARK, MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { objectsAt, withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { FetchPort } from '#shared/ports.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import type { AdmissionChain } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { refreshList } from '#shared/tools/fleet/verified-list/refresh.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { DIGEST_MAP, DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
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

/** Earlier versions drop image volumes, or have no digest map. */
export async function createChain(objects: readonly JsonObject[]): Promise<AdmissionChain> {
  const inputs = objects.map((object) => ({ object }))
  const loaded = await loadChain({ objects: inputs, minor: DIGEST_MAP_MINOR })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.errors))
  return loaded.chain
}

function startFunctions(deployment: Deployment, platform: Platform) {
  const app = createApp(deployment, platform, ALL_PHASES)
  const post = async (url: string, body: string) => {
    const headers = { 'content-type': 'application/json' }
    const response = await ask(app, url, { method: 'POST', headers, body }, {})
    return { status: response.status, body: await response.text() }
  }
  const answer: WebhookClient = async (call) =>
    scriptedReply({ http: await post(call.url, stringifyJson(call.review!)) }, call)
  return { post, answer }
}

/** An outage gets past a webhook that fails open with or without the list, but not past a mutation's effect. */
export function dropOpenWebhooks(configurations: readonly JsonObject[]): JsonObject[] {
  const isKept = ({ name, failurePolicy }: JsonObject) =>
    failurePolicy === 'Fail' || String(name).includes('mpol')
  return configurations.map((each) => ({
    ...each,
    webhooks: objectsAt(each, 'webhooks').filter(isKept),
  }))
}

/** Draws a cluster's settings and Pods. Its list and its map are empty until `deploy` is called. */
export function drawCluster(
  random: Random,
  supply: Supply,
  { hasMap = false, mayAudit = true, config = {}, members = {}, draw = drawSpec } = {},
) {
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
    registries: { allow: [registry.host], plainHttp: [registry.host] },
    ...config,
  }
  const own = {
    replacements: { validHours: 24, ...(hasMap && { tags: true }) },
    ...(hasMap && { kubernetes: `1.${DIGEST_MAP_MINOR}`, pin: 'pods' }),
    ...(random.chance(0.1) && mayAudit && { mode: 'audit' }),
    ...members,
  }
  // The mark tells a refresh that a Pod's digests may have been tags.
  const annotations = hasMap ? { [MARK_ANNOTATION]: MARK.notNeeded } : {}
  const pods = Array.from({ length: hasMap ? 10 : 16 }, (_, at) =>
    toNewPod(`db-${at}`, draw(random, supply), random.pick(NAMESPACES), drawLabels(random)),
  ).map((pod) => withMetadata(pod, { annotations }))
  const drawZone = () => random.pick([{}, { zone: 'prod' }, { zone: 'prod' }])
  const namespaces = NAMESPACES.map((name) => storedNamespace(name, drawZone()))
  const list = toJson(Object.values(createList('prod'))) as [role: JsonObject, binding: JsonObject]
  const map = toJson(Object.values(createMap({ name: 'prod' }))) as [JsonObject, ...JsonObject[]]

  /** It holds both roles, and refuses the dry-run Pod, so that the refresh calls the functions itself. */
  const client = new KubeClient(async (path, { method = 'GET', body }) => {
    const objects = path.includes(DIGEST_MAP) ? map : list
    if (method === 'PUT') objects[0] = JSON.parse(String(body))
    if (path.includes('/clusterroles/')) return Response.json(objects[0])
    if (path.includes('/clusterrolebindings/')) return Response.json(list[1])
    if (method === 'GET') return Response.json({ items: namespaces })
    if (path.includes('reviews')) return Response.json({ status: { allowed: true } })
    return Response.json({ kind: 'Status', message: 'refused' }, { status: 403 })
  }, signal)

  /** Deploys the documents and refreshes the list. */
  async function refresh(documents: readonly object[]) {
    const deployment = await deploymentOf(documents, settings, own)
    const cluster = deployment.config.clusters[0]!
    const files = { deployment, cluster, hash: nodeHash }
    const target = { cluster, objects: [...namespaces, ...pods] }
    const { post, answer } = startFunctions(deployment, platform)
    const fetch: FetchPort = async (url, init) => {
      const { status, body } = await post(url, String(init.body))
      return new Response(body, { status })
    }
    const { functions } = await refreshList({
      ...{ ...files, client, fetch, signal, now, token: TOKEN, version: packageVersion() },
      verify: openAudit(deployment, target, { platform, signal }).verifyEntries,
    })
    expect(functions).toBe('current')
    return { files, target, answer }
  }

  /** Does the same, and returns the webhooks that a sync would write. */
  async function deploy(documents: readonly object[]) {
    const { files, target, answer } = await refresh(documents)
    const { deployment, cluster } = files
    const options = toWebhookOptions(deployment, cluster, nodeHash, {
      target: { kind: 'url', base: `https://admission.example.com/v1/prod/${TOKEN}` },
    })
    const policies = selectPolicies(deployment, cluster, nodeHash)
    const generated = await generateWebhooks(policies, options)
    expect(generated.errors).toEqual([])
    const { replacements: _, ...without } = options
    const text = JSON.stringify({ documents, settings, own })
    return {
      files,
      target,
      answer,
      /** Functions that remember nothing yet. */
      startCold: () => startFunctions(deployment, platform).answer,
      webhooks: toJson(generated.configurations),
      /** The webhooks of the same policies without `replacements`. */
      plain: toJson((await generateWebhooks(policies, without)).configurations),
      /** Those without `replacements.tags`. */
      async listUnmapped() {
        const { hasDigestMap: _, ...replacements } = options.replacements!
        const unmapped = await generateWebhooks(policies, { ...options, replacements })
        return toJson(unmapped.configurations)
      },
      description: text.replace(/-----BEGIN.*?END PUBLIC KEY-----/g, ''),
    }
  }

  function play(chain: AdmissionChain, submission: Submission, answer: WebhookClient) {
    const request = toChainRequest(submission, chain.cluster.catalog)
    return chain.admit(request, { answer, startedAt: now(), random: () => 0.5 })
  }

  return { pods, namespaces, list, map, platform, signal, refresh, deploy, play }
}
