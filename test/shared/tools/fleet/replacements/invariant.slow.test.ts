import { afterAll, expect, test } from 'vitest'
import { type Submission, toChainRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { auditClusters, openAudit } from '#functions/fleet/audit.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { getName, objectAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import type { AdmissionChain, ChainResult } from '#shared/tools/apiserver/types.ts'
import { describeListed, NOT_LISTED } from '#shared/tools/apiserver/verified-list.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { createList } from '#shared/tools/fleet/rbac/replacements.ts'
import { countReplacements } from '#shared/tools/fleet/replacements/count.ts'
import { listImages } from '#shared/tools/fleet/replacements/pod-images.ts'
import { formatRules, getValidity } from '#shared/tools/fleet/replacements/role.ts'
import { updateEntries } from '#shared/tools/fleet/replacements/update.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { findReplacementLists } from '#shared/tools/webhook/replacements/cluster.ts'
import { toEntryName } from '#shared/tools/webhook/replacements/names.ts'
import { deploymentOf, ENV, TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld } from '#test/fakes/world.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds, scale } from '#test/runner/random.ts'
import {
  drawDocuments,
  drawLabels,
  drawRequests,
  drawSpec,
  listRareDocuments,
  NAMESPACES,
  toNewPod,
} from './invariant-draw.ts'

const world = await createWorld()
const supply = {
  world,
  signed: [await world.push('signed', ['release']), await world.push('both', ['release', 'other'])],
  unsigned: [await world.push('unsigned', []), await world.push('foreign', ['other'])],
}
const DOUBTS = [...supply.signed.toReversed(), ...supply.unsigned.toReversed()].flatMap(
  ({ pinned, tagged }) => [pinned, tagged],
)
const now = () => world.clock.now
const platform = {
  env: ENV,
  now,
  log: () => undefined,
  hash: nodeHash,
  maxBodyBytes: MAX_BODY_BYTES,
}
const { signal } = new AbortController()
const toJson = (value: unknown): JsonObject[] => JSON.parse(JSON.stringify(value))

useHeldTimers()
afterAll(() => world.close())

/** Draws a project and its Pods, and refreshes its list. */
async function drawCluster(random: Random, documents = drawDocuments(random, supply)) {
  const settings = {
    trialUntilDeny: random.chance(0.5),
    ...(random.chance(0.5) && { staleWebhooks: 'evaluate' }),
    registries: { plainHttp: [world.registry.host] },
  }
  const own = { replacements: { validHours: 24 }, ...(random.chance(0.1) && { mode: 'audit' }) }
  const deployment = await deploymentOf(documents, settings, own)
  const cluster = deployment.config.clusters[0]!
  const files = { deployment, cluster, hash: nodeHash }
  const pods = Array.from({ length: 16 }, (_, at) =>
    toNewPod(`db-${at}`, drawSpec(random, supply), random.pick(NAMESPACES), drawLabels(random)),
  )
  const drawZone = () => random.pick([{}, { zone: 'prod' }, { zone: 'prod' }])
  const namespaces = NAMESPACES.map((name) => storedNamespace(name, drawZone()))
  const target = { cluster, objects: [...namespaces, ...pods] }
  const { lists } = await findReplacementLists(files)
  const results = await openAudit(deployment, target, { platform, signal }).verifyEntries(lists)
  const validity = getValidity({ validHours: 24, now: now() })
  const { entries } = updateEntries([], { results, hashes: [], validity })
  // Only the creation of a Pod with an entry can be skipped. Those with the most doubtful images come first.
  const names = new Set(entries.map(({ name }) => name))
  const getEntry = (pod: JsonObject) =>
    toEntryName(stringAt(pod, 'metadata', 'namespace'), objectAt(pod, 'spec')) ?? ''
  const getDoubt = (pod: JsonObject) =>
    Math.max(...listImages(pod).map((image) => DOUBTS.indexOf(image)))
  const doubtful = pods.toSorted((a, b) => getDoubt(b) - getDoubt(a))
  const listed = doubtful.filter((pod) => names.has(getEntry(pod)))
  const unlisted = doubtful.filter((pod) => !listed.includes(pod))
  const { role, binding } = createList('prod')
  const options = toWebhookOptions(deployment, cluster, nodeHash, {
    target: { kind: 'url', base: `https://admission.example.com/v1/prod/${TOKEN}` },
  })
  const generated = await generateWebhooks(selectPolicies(deployment, cluster, nodeHash), options)
  expect(generated.errors).toEqual([])
  const webhooks = toJson(generated.configurations)
  const list = toJson([{ ...role, rules: formatRules(entries) }, binding])
  // The reference has the webhooks of the same policies without the key.
  const { replacements: _, ...without } = options
  const plain = await generateWebhooks(selectPolicies(deployment, cluster, nodeHash), without)
  const app = createApp(deployment, platform, ALL_PHASES)
  const answer: WebhookClient = async (call) => {
    const headers = { 'content-type': 'application/json' }
    const init = { method: 'POST', headers, body: stringifyJson(call.review!) }
    const response = await ask(app, call.url, init, {})
    return scriptedReply({ http: { status: response.status, body: await response.text() } }, call)
  }
  const description = JSON.stringify({ documents, settings, own }).replace(
    /-----BEGIN.*?END PUBLIC KEY-----/g,
    '',
  )
  return {
    files,
    target,
    namespaces,
    pods,
    listed,
    unlisted,
    webhooks,
    list,
    plain: toJson(plain.configurations),
    answer,
    description,
  }
}

/** Earlier versions drop image volumes. */
async function createChain(objects: readonly JsonObject[]): Promise<AdmissionChain> {
  const loaded = await loadChain({ objects: objects.map((object) => ({ object })), minor: 35 })
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.errors))
  return loaded.chain
}

function play(chain: AdmissionChain, submission: Submission, answer: WebhookClient) {
  const request = toChainRequest(submission, chain.cluster.catalog)
  return chain.admit(request, { answer, startedAt: now(), random: () => 0.5 })
}

const LIMIT = { timeout: scale(120_000) }

const DOWN: WebhookClient = async (call) => scriptedReply({ http: { status: 503, body: '' } }, call)

/** True if a validating webhook was not called because of the list. */
function isSkipped({ steps }: ChainResult, { operation }: Submission): boolean {
  return steps.some(
    ({ stage, reason }) =>
      stage === 'validating-webhook' && reason.includes(describeListed(operation).reason),
  )
}

test(
  'whatever the API server admits by itself, the functions would have admitted',
  LIMIT,
  async () => {
    const seen = { skipped: new Map<string, number>(), denied: 0 }
    const unguarded = await createChain([])
    const rare = listRareDocuments(supply)
    for (const [at, seed] of listSeeds(rare.length + 16).entries()) {
      const random = new Random(seed)
      const drawn = await drawCluster(random, rare[at])
      const { webhooks, list, plain, answer, description } = drawn
      if (!JSON.stringify(webhooks).includes(NOT_LISTED)) continue
      // Namespaces are labelled anew after the refresh.
      const namespaces = NAMESPACES.map((name) => storedNamespace(name, { zone: 'prod' }))
      const listing = await createChain([...namespaces, ...webhooks, ...list])
      const asking = await createChain([...namespaces, ...plain])
      const unlabelled = drawn.unlisted.slice(0, 1).map((pod) => withMetadata(pod, { labels: {} }))
      for (const pod of [...drawn.listed.slice(0, 3), ...unlabelled]) {
        const { object: stored } = await play(unguarded, { operation: 'CREATE', object: pod }, DOWN)
        const { creations, updates } = drawRequests(random, supply, pod, stored!)
        const requests = unlabelled.includes(pod) ? updates : [...creations, random.pick(updates)]
        for (const [what, submission] of requests) {
          const listed = await play(listing, submission, answer)
          if (listed.verdict !== 'admitted') seen.denied++
          if (listed.verdict !== 'admitted' || !isSkipped(listed, submission)) continue
          seen.skipped.set(what, (seen.skipped.get(what) ?? 0) + 1)
          const asked = await play(asking, submission, answer)
          const about = `seed ${seed}, ${what}: ${JSON.stringify(submission)} under ${description}`
          expect(asked.status.message, about).toBe('')
          expect(listImages(listed.object!), about).toEqual(listImages(asked.object!))
        }
      }
    }
    for (const what of ['strict', 'other', 'released'])
      expect(seen.skipped.get(what) ?? 0, what).toBeGreaterThan(5)
    expect(seen.denied).toBeGreaterThan(10)
  },
)

test(
  'a workload that the audit counts comes back while the functions are down',
  LIMIT,
  async () => {
    const seen = { counted: 0, blocked: 0 }
    for (const seed of listSeeds(10)) {
      const drawn = await drawCluster(new Random(seed))
      const { files, target, namespaces, pods, webhooks, list, description } = drawn
      const report = await auditClusters(files.deployment, [target], {
        platform,
        signal,
        countReplacements: (_, ...rest) => countReplacements(files, ...rest),
      })
      const [{ replacements, error } = {}] = report.clusters as Partial<
        (typeof report.clusters)[0]
      >[]
      if (error?.startsWith('none of its policies can be audited')) continue
      const blocked = replacements!.blocked.flatMap(({ workloads }) =>
        workloads.map(({ name }) => name),
      )
      const chain = await createChain([...namespaces, ...webhooks, ...list])
      for (const object of pods.slice(0, 4)) {
        const isCounted = !blocked.includes(getName(object))
        seen[isCounted ? 'counted' : 'blocked']++
        if (!isCounted) continue
        const { status } = await play(chain, { operation: 'CREATE', object }, DOWN)
        expect(status.message, `seed ${seed}: ${JSON.stringify(object)} under ${description}`).toBe(
          '',
        )
      }
    }
    expect(Math.min(seen.counted, seen.blocked)).toBeGreaterThan(2)
  },
)
